// Decides whether an id in a topic's records is this store's, without I/O. docs/internals/protocols/schemas.md
#pragma once

#include "services/registry/store/store_state.hpp"

#include "pessoa/cluster.hpp"

namespace pessoa::registry {

// The first records of each partition.
class record_prefix {
public:
  // Without ends: all records.
  void extend_to(const std::vector<int64_t>& ends);
  [[nodiscard]] bool contains(int32_t partition, int64_t offset) const;
  [[nodiscard]] bool empty() const { return !is_all_ && ends_.empty(); }

private:
  bool is_all_ = false;
  std::vector<int64_t> ends_;
};

// The same for all mirrors of one source; 0 for other topics.
uint32_t mirrored_cluster(const client::topic_info& topic);

// The records in which this id may mean another schema. `store_topic` matters only if the topic has origins. Requires: the
// state has the id.
record_prefix find_foreign_records(const store_state& state, int32_t id, const client::topic_info& topic,
                                   const client::topic_info& store_topic);

// Whether the id is a version of TOPIC-value or TOPIC-key.
bool is_of_topic(const store_state& state, int32_t id, const std::string& topic);
// One of the id's subjects, if all of them are named after other topics.
std::optional<std::string> subject_of_other_topic(const store_state& state, int32_t id,
                                                  const std::string& topic);

// Whether both read the same bytes as the same JSON, as far as their outlines tell.
bool are_alike(const parsed_schema& one, const parsed_schema& other);
// For records that were written with `other`. Its ends are left empty.
foreign_range compare_ids(const store_state& own, const store_state& other);

// Adds to what the state knows: the ranges and the foreign ids of each note.
std::vector<step> steps_to_add(const store_state& state, const std::vector<set_provenance>& notes);

} // namespace pessoa::registry
