// The joined tables of a continuous query, whole and in memory, and the thread that follows their topics.
//
// It works in rounds: it notes the stable ends of the query's first source, reads each table to its high watermarks, and only
// then admits the source's records below those ends. So a record sees every row that was committed before it or with it.
// A record without a match can be held back until a round that began `row_wait` after the one that admitted it.
//
// For a query that revises its results, each round ends by reporting the join keys whose rows have changed.
#pragma once

#include "pessoa/streams/join_changes.hpp"
#include "services/query/query.hpp"
#include "services/query/topic_reader.hpp"
#include "services/sql/execution/row_table.hpp"

#include <chrono>
#include <condition_variable>
#include <deque>
#include <mutex>
#include <thread>

namespace pessoa::query {

// Whether it has the headers of the PostgreSQL source.
bool is_captured_row(const client::received& record);

class followed_tables {
public:
  struct options {
    size_t memory_bytes = 0;
    bool skips_bad_records = false;
    // It then also loads a table again whose deletions it has missed, and does not fail.
    bool reports_changes = false;
    std::chrono::milliseconds row_wait{0};
  };

  // Requires: the query joins tables.
  static client::result<std::unique_ptr<followed_tables>> start(const client::cluster& cluster,
                                                                planned_query query, options given);

  // Whether the first round has ended, or following has failed.
  [[nodiscard]] bool is_loaded() const;
  // The gate of the first source. A record that it holds back starts a round.
  bool admits(const client::received& record);
  // Whether an admitted record may still wait for a matching row. Requires: the lock.
  [[nodiscard]] bool may_wait(const client::received& record) const;
  // The record has gone on without a row of this source. False: the statement expects such records. Requires: the lock.
  bool note_unmatched(size_t source, const client::received& record);

  // For the sources behind the first. They may be read only with the lock.
  [[nodiscard]] std::vector<const sql::row_table*> tables() const;
  [[nodiscard]] std::unique_lock<std::mutex> lock() const { return std::unique_lock{mutex_}; }

  // Null unless it reports changes.
  [[nodiscard]] std::shared_ptr<streams::detail::join_changes> changes() const { return changes_; }

  // To be called regularly, because the thread itself may be the one that waits.
  void report_long_wait();

  std::vector<std::string> take_warnings();
  // A table that has had a captured row; empty if none has.
  [[nodiscard]] std::string captured_topic() const;
  // After it, no further record is admitted.
  [[nodiscard]] std::optional<client::error> failure() const;

private:
  struct table {
    topic_reader reader;
    std::unique_ptr<sql::row_table> rows;
    size_t source = 0;
    uint64_t reloads = 0;
    bool watches_starts = false; // its records can be deleted, and no warning has said so
    std::vector<client::offset_range> first_ranges = {};
  };

  using partition_ends = std::map<int32_t, int64_t>;
  struct waiting_ends {
    std::chrono::steady_clock::time_point until;
    partition_ends ends = {};
  };

  followed_tables(client::cluster cluster, planned_query query, client::consumer source, options given);
  client::result<topic_reader> open_reader(size_t source);
  void request_round();
  void follow(const std::stop_token& stop);
  client::result<void> run_round(const std::stop_token& stop);
  client::result<void> catch_up(table& behind, const std::stop_token& stop);
  client::result<void> reload(table& stale, const client::error& cause);
  void advance_waits(std::chrono::steady_clock::time_point round_began);
  void watch_starts();
  void note_change(size_t source, const std::string& join_key);
  void report_changes();
  void report_bad_rows();
  void note_warning(const std::string& text);
  void reject(const std::string& place, const std::string& reason);

  client::cluster cluster_;
  planned_query query_;
  client::consumer source_; // for its last stable offsets: an open transaction may still write rows
  bool skips_bad_records_;
  std::chrono::milliseconds row_wait_;
  sql::memory_budget memory_;
  schemas::record_decoding decoding_;
  std::vector<table> tables_;
  bool is_retrying_ = false;
  std::chrono::steady_clock::time_point starts_due_;
  std::shared_ptr<streams::detail::join_changes> changes_;
  std::vector<uint64_t> changed_keys_; // not reported yet

  mutable std::mutex mutex_; // for the tables' rows, and all that follows
  std::condition_variable_any wake_;
  partition_ends admitted_, wanted_, waited_;
  std::deque<waiting_ends> waiting_;
  uint64_t unmatched_ = 0, reported_unmatched_ = 0;
  size_t unmatched_source_ = 0; // of the last
  sql::record_origin last_unmatched_;
  std::chrono::steady_clock::time_point unmatched_report_due_;
  bool is_loaded_ = false, is_round_wanted_ = false;
  uint64_t bad_records_ = 0, reported_bad_records_ = 0;
  std::string wait_reason_; // empty after a round has ended
  std::chrono::steady_clock::time_point round_ended_at_;
  std::string last_bad_record_, captured_topic_;
  std::vector<std::string> warnings_;
  std::optional<client::error> failure_;

  std::jthread thread_;
};

} // namespace pessoa::query
