// The transactions of a run, and what their producers and readers have learned about each.
//
// Every observation says "committed" or "aborted", and all about one transaction must agree. A transactional id also keeps
// a counter in a group's offset: a transaction reads it and commits the next number.
#pragma once

#include "simulations/workload/history.hpp"

#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace pessoa::sim {

// Keeps all records; is compacted; loses its old segments.
inline const std::string kept_topic = "x1", compacted_transactions_topic = "x2", trimmed_topic = "x3";
// The partition whose offset is the counter, in a group named like the transactional id.
inline const place counter_place{kept_topic, 0};

struct planned_record {
  place at;
  std::string key, value;
  int64_t offset = -1; // once acknowledged or read
};

struct planned_transaction {
  enum class ending { commit, abort, abandon };
  size_t number = 0;
  std::string id;
  std::vector<planned_record> records;
  std::optional<int64_t> counter;
  ending ends = ending::commit;
  world_time pause = 0; // before its end
  bool commit_sent = false;
  bool commit_in_doubt = false; // an attempt has had no certain answer
  std::optional<std::string> committed_because, aborted_because;
};

// A committed record, as a reader got it.
struct read_record {
  int64_t offset = 0;
  std::string value;
};

class transaction_history {
public:
  static constexpr const char* atomicity = "transactions_are_atomic";
  static constexpr const char* atomicity_about =
      "all records and offsets of a transaction count once, or none, as its producer was told";
  static constexpr const char* isolation = "transactions_are_isolated";
  static constexpr const char* isolation_about =
      "a committed read shows nothing of an open or aborted transaction, and no outdated offset";
  static constexpr const char* progress = "transactions_end";
  static constexpr const char* progress_about =
      "after the faults stop, every transaction ends within its timeout and 15 seconds";

  transaction_history(world& of, const history& past) : world_(of), history_(past) {}

  planned_transaction& add(const std::string& id);
  void add_record(planned_transaction& to, place at, std::string key, size_t padding);
  void stored(planned_transaction& of, size_t record, int64_t offset);
  void committed(planned_transaction& which, const std::string& because);
  void aborted(planned_transaction& which, const std::string& because);
  [[nodiscard]] uint64_t committed_records() const { return committed_records_; }

  [[nodiscard]] const std::deque<planned_transaction>& all() const { return all_; }
  // A reader has got this record. Null if nobody has written it.
  const planned_transaction* read_one(const place& at, const read_record& record);
  // A reader has moved over [from, end) and got exactly these records.
  void read(const place& at, int64_t from, int64_t end, const std::vector<read_record>& records);
  // The highest counter that is known to be committed.
  [[nodiscard]] int64_t counter_of(const std::string& id) const;
  // A stable fetch, which began when counter_of() was `at_least`.
  void read_counter(const std::string& id, int64_t value, int64_t at_least);

  // When nothing is open, and all was read once more. `newest`: the offset of each key of the compacted topic.
  void check_end(const std::map<std::string, int64_t>& counters,
                 const std::map<std::pair<place, std::string>, int64_t>& newest);

private:
  struct record_ref {
    planned_transaction* of;
    size_t index;
  };
  [[nodiscard]] std::optional<record_ref> find(const std::string& value);
  void fail(const char* check, const planned_transaction& about, const std::string& what);
  void check_counter(const std::string& id, int64_t value);

  world& world_;
  const history& history_;
  std::deque<planned_transaction> all_;
  uint64_t committed_records_ = 0;
  std::map<place, std::map<int64_t, record_ref>> stored_;
  std::map<std::string, std::map<int64_t, size_t>> counters_; // committed ones, with their transaction
};

} // namespace pessoa::sim
