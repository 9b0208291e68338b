// Fetches below the local start. Each is parked until its block is in memory, and answered empty at its deadline, so an
// outage of the bucket looks like a partition without new records.
#pragma once

#include "actors/archive/block_loader.hpp"

#include <map>

namespace pessoa::actors {

class evicted_fetches {
public:
  explicit evicted_fetches(const environment& env) : env_(env) {}

  void add(ptr<evicted_fetch> fetch);
  void abandon(const ptr<fetch_command>& command);
  // Answers those that can be answered, and has the blocks of the others loaded.
  void serve(const archive_context& context, object_reader& objects, block_loader& loader);
  // Answers the remaining ones that may wait no longer.
  void expire();

  [[nodiscard]] bool empty() const { return parked_.empty(); }
  [[nodiscard]] std::optional<instant> next_deadline() const;

private:
  const environment& env_;
  std::map<protocol::request_id, ptr<evicted_fetch>> parked_;
};

} // namespace pessoa::actors
