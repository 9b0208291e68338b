// The one table in which a node keeps the indexes of all its replicas. Thread-safe; every function blocks.
//
// Nothing is opened or created until an index needs it. After a failure it is opened anew, and may then have less: that begins
// another *generation*, and calls that name an earlier one fail.
#pragma once

#include "persistence/table/table.hpp"
#include "schema/ids.hpp"

#include <map>
#include <mutex>

namespace pessoa::persistence {

class partition_index;

class index_store {
public:
  struct options {
    size_t memory_bytes = 96U << 20U;                             // for the cache and two write buffers
    std::function<void(const std::string&)> on_rebuilt = nullptr; // with the reason
  };

  index_store(storage_env& env, std::string path, options chosen)
      : env_(env), path_(std::move(path)), options_(std::move(chosen)) {}

  // There is one for each partition at a time. Never waits for the table.
  std::shared_ptr<partition_index> index_of(const partition_key& partition);

  // Returns the generation.
  result<uint64_t> open();
  // No entry has it, also after a restart.
  result<uint64_t> new_instance(uint64_t generation);
  result<std::optional<std::string>> get(uint64_t generation, std::string_view key);
  // As in table.
  result<void> scan(uint64_t generation, std::string_view prefix, const table::visitor& visit,
                    std::string_view from = {});
  result<void> scan_back(uint64_t generation, std::string_view prefix, const table::visitor& visit,
                         std::string_view below);
  result<void> write(uint64_t generation, const table_batch& batch);

  // Drops the indexes that are neither in use nor `is_wanted`, and removes some entries that no index has any more. Returns
  // whether more of those are left. One caller at a time.
  result<bool> collect_garbage(const std::function<bool(const partition_key&)>& is_wanted);

  // All later calls fail.
  void close();

private:
  // All require: mutex_ held.
  result<void> open_table();
  [[nodiscard]] result<void> check(uint64_t generation) const;
  result<void> write_table(const table_batch& batch);
  template <class T>
  result<T> drop_if_failed(result<T> outcome);
  [[nodiscard]] bool is_in_use(const partition_key& partition);

  storage_env& env_;
  const std::string path_;
  const options options_;

  std::mutex mutex_;
  std::unique_ptr<table> table_;
  uint64_t generation_ = 0, last_instance_ = 0;
  bool must_discard_ = false, is_closed_ = false;

  std::mutex indexes_mutex_; // taken after mutex_
  std::map<partition_key, std::weak_ptr<partition_index>> indexes_;
};

} // namespace pessoa::persistence
