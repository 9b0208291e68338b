// The transaction tables of a log's segments, and the last markers of the segments that were removed.
//
// BASE.txn has the table at the end of a sealed segment, with the aborted ranges whose markers lie in it. It is derived:
// a missing, damaged or outdated one is rebuilt from the table before and the segment's frames. The file `markers` cannot
// be rebuilt, so it is durable before segments go. A log without transactions has neither. docs/internals/formats/transactions.md
//
// Any thread; everything blocks. Requires: the given segments are not replaced or removed during the call.
#pragma once

#include "persistence/log/log_directory.hpp"
#include "schema/base/mutex.hpp"

#include <deque>
#include <memory>

namespace pessoa::persistence {

// The last markers below the first segment. Errors: corrupt_data (missing or damaged), storage_failed.
result<transaction_table> load_last_markers(const log_directory& directory, const log_state& state,
                                            offset first_base);
// Durable when it returns.
result<void> save_last_markers(const log_directory& directory, const transaction_table& table);

class transaction_index {
public:
  using table_ptr = std::shared_ptr<const transaction_table>;

  explicit transaction_index(const log_directory& directory) : directory_(directory) {}

  // The table at the end of segments[index]. Errors: corrupt_data, storage_failed.
  result<table_ptr> at_end_of(const segment_list& segments, size_t index, const log_state& state);
  // The last markers below `end`, which lies in one of the segments or at their end.
  result<transaction_table> last_markers_below(const segment_list& segments, offset end,
                                               const log_state& state);
  // Appends the ranges that overlap [from, end) and whose markers lie below `markers_end`.
  result<void> find_aborted(const segment_list& segments, const log_state& state, offset from, offset end,
                            offset markers_end, std::vector<aborted_range>& out);

  // Durable when it returns.
  result<void> save(const segment_entry& sealed, const transaction_table& table);
  // Both are durable after a sync of the directory.
  result<void> remove(offset base);
  result<void> remove_orphans(const segment_list& segments);

private:
  struct cached_table {
    std::weak_ptr<segment> file;
    segment_facts facts;
    table_ptr table;
  };

  [[nodiscard]] std::string path_of(offset base) const;
  // Null if it has to be rebuilt.
  table_ptr find(const segment_entry& entry, const log_state& state) PESSOA_REQUIRES(mutex_);
  table_ptr remember(const segment_entry& entry, transaction_table table) PESSOA_REQUIRES(mutex_);
  result<void> write_file(const segment_entry& sealed, const transaction_table& table)
      PESSOA_REQUIRES(mutex_);
  [[nodiscard]] result<transaction_table> fold(transaction_table table, const segment_entry& entry,
                                               offset end) const;

  const log_directory& directory_;
  checked_mutex mutex_; // held over I/O, so that one thread at a time rebuilds and writes
  std::deque<cached_table> cache_ PESSOA_GUARDED_BY(mutex_);
};

} // namespace pessoa::persistence
