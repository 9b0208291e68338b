// The index of one replica: an entry for each committed record with a key or a due time, up to a position in its log.
//
// The log stays the truth. An entry only says where to look, and the record there decides. An index that does not fit its log is
// built again. Thread-safe; every function blocks. docs/internals/protocols/index.md
#pragma once

#include "persistence/index/index_entries.hpp"
#include "persistence/index/record_finder.hpp"
#include "persistence/table/table.hpp"
#include "schema/records/index_requests.hpp"

#include <mutex>

namespace pessoa::persistence {

class index_store;

// The moment of a lookup.
struct lookup_context {
  undecided_transactions undecided = {};
  offset awaited_below{0}; // a lookup waits for the undecided records below it, and passes over the others
  timestamp now = no_timestamp;
  timestamp expiry_cutoff = no_timestamp; // records that were appended before it are beyond the retention
};

class partition_index {
public:
  struct fold_outcome {
    offset position{0};
    int64_t records = 0;
    std::optional<std::string> rebuilt = {}; // why the former entries were given up
  };

  partition_index(index_store& store, const partition_key& key) : store_(store), key_(key) {}

  // Adds the next piece of the log below `end`. `is_new_log`: the last call may have had another log. Requires: those records
  // are committed.
  result<fold_outcome> fold(const indexed_log& log, const index_kinds& kinds, offset end, bool is_new_log);

  // Both require: the last fold() has succeeded, with this log.
  result<index_answer> answer(const indexed_log& log, const index_request& request,
                              const lookup_context& context);
  // Removes some entries of records that the log no longer has. Returns whether there is more to do.
  result<bool> sweep(const indexed_log& log);

private:
  struct log_bounds {
    offset start{0}, compacted_end{0}, purged_end{0};
  };
  struct key_sweep {
    log_bounds bounds;
    std::string next;                // the entry to go on at
    std::optional<uint64_t> covered; // the last hash that had an entry in the compacted part
  };

  struct visible_record {
    offset at;
    record_finder::found_record found;
  };
  // The state of one lookup.
  struct key_search {
    const indexed_log& log;
    const lookup_context& context;
    offset start;
    bool wants_content = true;
    record_finder records{log};
    bool is_expiry_held = false; // nothing can expire, whatever its age
    std::optional<index_answer> instead = {};
  };

  static result<log_bounds> bounds_of(const indexed_log& log);
  result<void> write(table_batch& batch, const index_source& next);
  [[nodiscard]] std::string prefix_of(entry_kind kind) const { return kind_prefix(source_.instance, kind); }

  // -- partition_index.cpp ---
  result<void> load();
  // Why the entries do not fit the log; nullopt: they do.
  result<std::optional<std::string>> find_doubt(const partition_log& log) const;
  result<int64_t> add_entries(byte_view batches, index_source& next, table_batch& out) const;

  // -- partition_index_keys.cpp ---
  result<index_answer> look_up(const indexed_log& log, const find_newest& asked,
                               const lookup_context& context);
  result<index_answer> look_up(const indexed_log& log, const find_history& asked,
                               const lookup_context& context);
  result<index_answer> look_up(const indexed_log& log, const find_misplaced& asked,
                               const lookup_context& context);
  // The offsets of the key's newest entries below `below`, descending.
  result<std::vector<offset>> entries_below(const std::string& key, offset below, size_t wanted);
  // The key's newest record, unless `search` gets another answer. `offsets` has its newest entry, if any.
  result<std::optional<visible_record>> newest_of(const std::string& key, std::vector<offset> offsets,
                                                  key_search& search);
  // Whether the record can be a part of an answer. If not, `search` has the answer to give instead.
  result<bool> admit(const visible_record& record, key_search& search);
  result<bool> sweep_keys(const indexed_log& log, const log_bounds& bounds);
  result<bool> sweep_misplaced(offset start);

  // -- partition_index_due.cpp ---
  result<index_answer> look_up(const indexed_log& log, const list_due_jobs& asked,
                               const lookup_context& context);
  result<index_answer> look_up(const indexed_log& log, const count_jobs& asked,
                               const lookup_context& context);
  result<index_answer> look_up(const indexed_log& log, const find_retained& asked,
                               const lookup_context& context);
  // Each run that has an entry from `from` on, in the order of offsets, until `visit` returns false.
  result<void> visit_runs(offset from,
                          const std::function<result<bool>(const std::vector<due_entry>&)>& visit);
  result<bool> sweep_due(offset start);

  index_store& store_;
  const partition_key key_;

  std::mutex mutex_;
  uint64_t generation_ = 0;             // of the store, from which `source_` is
  index_source source_;                 // instance 0: there is none
  std::optional<uint64_t> verified_in_; // the generation of the log that the entries are known to fit
  std::optional<key_sweep> sweep_;
};

} // namespace pessoa::persistence
