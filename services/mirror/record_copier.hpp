// The threads that copy a mirror's records: those that check partitions, one for each broker of the source, and the reporter.
#pragma once

#include "services/mirror/log_comparison.hpp"
#include "services/mirror/mirror_context.hpp"

#include <thread>

namespace pessoa::mirror {

// Stops the mirror when it ends. Then its threads end with the calls that they are making.
class record_copier {
public:
  explicit record_copier(mirror_context& mirror);
  record_copier(const record_copier&) = delete;
  record_copier& operator=(const record_copier&) = delete;
  ~record_copier();

private:
  void keep_checking(bucket_wait wait);
  std::vector<partition_copy_ptr> take_unchecked();
  std::vector<partition_copy_ptr> take_deferred();

  mirror_context& mirror_;
  std::map<int32_t, std::jthread> brokers_; // under the mirror's mutex
  std::vector<std::jthread> threads_;       // they add to that map, and so end before it
};

} // namespace pessoa::mirror
