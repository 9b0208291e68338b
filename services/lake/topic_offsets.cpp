#include "services/lake/topic_offsets.hpp"

#include "client/worker/reader_position.hpp"
#include "schema/base/joined.hpp"
#include "services/connect/runtime/restored_topics.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace pessoa::lake {

namespace {

constexpr const char* former_prefix = "former:";

bool is_foreign_id(const client::topic_info& topic, const std::string& id) {
  return !id.starts_with(former_prefix) && !descends_from(topic, id);
}

} // namespace

result<std::optional<int64_t>> find_offset(const table_offsets& offsets,
                                           const connect::sink_partition& partition) {
  const auto& topic = partition.topic;
  const auto remedy =
      joined("write to a new table; or roll the table back to a snapshot whose ", offsets_property,
             " are within the restored topic, and remove the table's property of that name");
  if (std::ranges::any_of(offsets, [&topic](const auto& entry) { return descends_from(topic, entry.first); })
      && std::ranges::any_of(offsets,
                             [&topic](const auto& entry) { return is_foreign_id(topic, entry.first); }))
    return connect::blocked("the table has records from another restore or mirror of topic " + topic.name,
                            remedy);
  const auto stored_for = [&](const std::string& id) -> result<std::optional<int64_t>> {
    for (const auto& name : {id, former_prefix + id})
      if (const auto found = offsets.find(name);
          found != offsets.end() && found->second.contains(partition.index))
        return std::optional{found->second.at(partition.index)};
    return std::optional<int64_t>{};
  };
  if (auto own = stored_for(topic.id); *own) return own;
  return connect::find_origin_offset(partition, stored_for,
                                     [&remedy](const std::string&, int64_t) { return remedy; });
}

result<int64_t> find_next_offset(const table_offsets& offsets, const table_offsets& starts,
                                 const connect::sink_partition& partition) {
  PESSOA_TRY(const auto stored, find_offset(offsets, partition));
  if (stored) return *stored;
  const auto start = find_offset(starts, partition);
  return start ? start->value_or(0) : 0;
}

result<void> check_missing_partitions(const table_offsets& offsets, const client::topic_info& topic) {
  for (const auto& [id, partitions] : offsets)
    for (const auto& [index, next] : partitions)
      if (index >= std::ssize(topic.partitions)) PESSOA_CHECK(find_offset(offsets, {topic, index}));
  return {};
}

void advance_offset(table_offsets& offsets, const connect::sink_batch& batch) {
  offsets[batch.of.topic_id_at(batch.from)][batch.of.index] = batch.next;
  table_offsets marked;
  for (auto& [id, partitions] : offsets)
    if (is_foreign_id(batch.of.topic, id)) marked[former_prefix + id] = std::move(partitions);
  std::erase_if(offsets, [&batch](const auto& entry) { return is_foreign_id(batch.of.topic, entry.first); });
  for (auto& [id, partitions] : marked)
    offsets[id] = std::move(partitions);
}

bool has_former_topic(const table_offsets& offsets, const client::topic_info& topic) {
  return std::ranges::any_of(offsets,
                             [&topic](const auto& entry) { return !descends_from(topic, entry.first); });
}

std::string find_foreign_id(const table_offsets& offsets, const client::topic_info& topic) {
  const auto found = std::ranges::find_if(
      offsets, [&topic](const auto& entry) { return is_foreign_id(topic, entry.first); });
  return found == offsets.end() ? std::string{} : found->first;
}

} // namespace pessoa::lake
