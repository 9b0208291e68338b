// Reads the offsets that the bucket has for one coordinator. After a restore from a cluster with another number of
// coordinators, some of them are in other objects than its own.
#pragma once

#include "actors/archive/bucket_context.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace pessoa::actors {

struct stored_groups {
  std::optional<protocol::saved_groups> own;      // nullopt: the object is missing or damaged
  bool is_damaged = false;                        // that object
  std::vector<protocol::saved_offset> moved = {}; // of groups that only other objects have
};

class stored_groups_reader {
public:
  using handler = std::function<void(result<stored_groups>)>;

  stored_groups_reader(const bucket_context& context, const archive_id& archive, partition_id partition)
      : context_(&context), callbacks_(context), archive_(archive), partition_(partition) {}

  // One at a time. `current`: the coordinator's offsets. `size`: of their encoding.
  void read(const std::vector<protocol::saved_offset>& current, uint64_t size, handler done);

private:
  void read_object(const std::string& key, uint64_t size, std::function<void(const result<bytes>&)> done);
  void on_own(const result<bytes>& data);
  void read_next_other();
  void take_moved(const protocol::saved_groups& other);
  void finish(const result<void>& outcome);

  const bucket_context* context_;
  bucket_callbacks callbacks_;
  archive_id archive_;
  partition_id partition_;
  handler done_;
  stored_groups found_;
  std::map<std::string, protocol::saved_groups> sought_; // by group, from the newest object that has it
  std::vector<listed_object> others_;
};

} // namespace pessoa::actors
