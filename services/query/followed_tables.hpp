// The joined tables of a continuous query, whole and in memory, and the thread that follows their topics.
//
// It works in rounds: it notes the stable ends of the query's first source, reads each table to its high watermarks, and only
// then admits the source's records below those ends. So a record sees every row that was committed before it or with it.
// A record without a match can be held back until a round that began `row_wait` after the one that admitted it.
#pragma once

#include "services/query/query.hpp"
#include "services/query/topic_reader.hpp"
#include "services/sql/execution/row_table.hpp"

#include <chrono>
#include <condition_variable>
#include <deque>
#include <mutex>
#include <thread>

namespace pessoa::query {

class followed_tables {
public:
  struct options {
    size_t memory_bytes = 0;
    bool skips_bad_records = false;
    bool keeps_unmatched = false; // as dead letters
    std::chrono::milliseconds row_wait{0};
    // Called on the thread of the tables at the first record of one that awaits its sample. Following then fails. May be empty.
    std::function<void()> on_first_record = {};
  };

  // Requires: the query joins tables.
  static client::result<std::unique_ptr<followed_tables>> start(const client::cluster& cluster,
                                                                planned_query query, const options& given);

  // Whether the first round has ended, or following has failed.
  [[nodiscard]] bool is_loaded() const;
  // The gate of the first source. A record that it holds back starts a round.
  bool admits(const client::received& record);
  // Whether an admitted record may still wait for a matching row. Requires: the lock.
  [[nodiscard]] bool may_wait(const client::received& record) const;
  // The record has gone on without a row of this source. False: the statement expects such records. Requires: the lock.
  bool note_unmatched(size_t source, const client::received& record);

  [[nodiscard]] bool keeps_unmatched() const { return keeps_unmatched_; }

  // For the sources behind the first. They may be read only with the lock.
  [[nodiscard]] std::vector<const sql::row_table*> tables() const;
  [[nodiscard]] std::unique_lock<std::mutex> lock() const { return std::unique_lock{mutex_}; }

  std::vector<std::string> take_warnings();
  // After it, no further record is admitted.
  [[nodiscard]] std::optional<client::error> failure() const;

private:
  struct table {
    topic_reader reader;
    std::unique_ptr<sql::row_table> rows;
    std::function<void()> on_first_record; // may be empty
  };

  using partition_ends = std::map<int32_t, int64_t>;
  struct waiting_ends {
    std::chrono::steady_clock::time_point until;
    partition_ends ends = {};
  };

  followed_tables(client::cluster cluster, planned_query query, client::consumer source,
                  const options& given);
  client::result<topic_reader> open_reader(size_t source);
  void follow(const std::stop_token& stop);
  client::result<void> run_round(const std::stop_token& stop);
  client::result<void> catch_up(table& behind, const std::stop_token& stop);
  void advance_waits(std::chrono::steady_clock::time_point round_began);
  void note_warning(const std::string& text);
  void reject(const std::string& place, const std::string& reason);

  client::cluster cluster_;
  planned_query query_;
  client::consumer source_; // for its last stable offsets: an open transaction may still write rows
  bool skips_bad_records_, keeps_unmatched_;
  std::chrono::milliseconds row_wait_;
  sql::memory_budget memory_;
  schemas::record_decoding decoding_;
  std::vector<table> tables_;
  bool is_retrying_ = false;

  mutable std::mutex mutex_; // for the tables' rows, and all that follows
  std::condition_variable_any wake_;
  partition_ends admitted_, wanted_, waited_;
  std::deque<waiting_ends> waiting_;
  uint64_t unmatched_ = 0, reported_unmatched_ = 0;
  size_t unmatched_source_ = 0; // of the last
  sql::record_origin last_unmatched_;
  std::chrono::steady_clock::time_point unmatched_report_due_;
  bool is_loaded_ = false;
  uint64_t bad_records_ = 0, reported_bad_records_ = 0;
  std::string last_bad_record_;
  std::vector<std::string> warnings_;
  std::optional<client::error> failure_;

  std::jthread thread_;
};

} // namespace pessoa::query
