#include "simulations/check/archived_objects.hpp"

#include "schema/batch/stored_batches.hpp"

#include <algorithm>

namespace pessoa::sim {

result<archived_object> parse_object(const std::string& key, const bytes& content) {
  PESSOA_TRY(auto header, protocol::decode_object_header(content));
  if (protocol::object_key(header.archive, header.key, header.number) != key)
    return error{ec::corrupt_data, "its header names another key"};
  if (content.size() != header.encoded_size() + header.blocks_bytes())
    return error{ec::corrupt_data, "its header gives another size"};
  return archived_object{std::move(header), content};
}

std::map<partition_key, archived_partition> archived_partitions(const sim_bucket& bucket) {
  std::map<partition_key, archived_partition> all;
  for (const auto& [key, content] : bucket.objects())
    if (const auto object = parse_object(key, content))
      all[object->header.key][object->header.number] = *object;
  return all;
}

std::optional<std::vector<batch_header>> batches_of(const archived_object& object) {
  const auto& header = object.header;
  std::vector<batch_header> all;
  for (size_t i = 0; i < header.blocks.size(); ++i) {
    const auto& entry = header.blocks[i];
    const auto block = protocol::decode_block(
        object.content.slice(header.encoded_size() + entry.position, entry.size), entry);
    if (!block) return std::nullopt;
    const auto batches = split_stored_batches(block->batches);
    if (!batches || batches->empty() || batches->front().header.base_offset > header.begin(i)
        || batches->back().header.next_offset() != entry.end)
      return std::nullopt;
    for (const auto& batch : *batches)
      all.push_back(batch.header);
  }
  if (header.begin(header.blocks.size()) != header.end) return std::nullopt;
  return all;
}

bool is_abandoned(const protocol::object_header& newest, protocol::object_number number) {
  return std::ranges::any_of(newest.abandoned, [number](const auto& range) {
    return range.first <= number && number <= range.last;
  });
}

bool is_on_path(const protocol::object_header& newest, protocol::object_number number) {
  return newest.first <= number && number <= newest.number && !is_abandoned(newest, number);
}

} // namespace pessoa::sim
