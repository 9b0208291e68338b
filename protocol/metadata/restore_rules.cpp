#include "protocol/metadata/restore_rules.hpp"

#include "protocol/metadata/feature_rules.hpp"
#include "protocol/metadata/placement.hpp"
#include "schema/base/joined.hpp"
#include "schema/feature_level.hpp"
#include "schema/internal_topics.hpp"
#include "schema/limits.hpp"

#include <algorithm>

namespace pessoa::protocol {

namespace {

result<void> check_source(const topic_state& topic, uint64_t source) {
  if (topic.restore.source == source) return {};
  return error{ec::topic_exists,
               joined("topic ", quoted(topic.name), " exists, and is not from this backup")};
}

result<void> check_origins(const create_topic_request& request, const metadata_image& image) {
  if (request.origins.empty()) return {};
  PESSOA_CHECK(check_level(feature_level_3, "a restored topic can keep its former id", image));
  for (const auto& [topic, cut, ends, stable_ends] : request.origins)
    if (topic.is_nil() || cut.is_nil() || std::ssize(ends) > request.partitions
        || !std::ranges::equal(stable_ends, ends, [](offset stable, offset end) {
             return offset{0} <= stable && stable <= end;
           }))
      return error{
          ec::invalid_argument,
          "an origin needs a topic id, a cut, and a stable end up to the end for each of its partitions"};
  return {};
}

} // namespace

result<metadata_records> begin_restore(const create_topic_request& request, const metadata_image& image,
                                       random_source& random) {
  PESSOA_CHECK(check_level(feature_level_2, "a backup can be restored", image));
  if (is_internal_topic(request.name))
    return error{ec::denied, joined("the internal topic ", quoted(request.name), " cannot be restored")};
  if (request.mirror) PESSOA_CHECK(check_level(feature_level_3, "a topic can be mirrored", image));
  if (const auto* topic = image.find(request.name)) {
    if (request.mirror && (!topic->restore.mirror || topic->restore.source != request.restore_source))
      return error{ec::topic_exists,
                   joined("topic ", quoted(request.name), " exists, and is no mirror of this source")};
    PESSOA_CHECK(check_source(*topic, request.restore_source));
    return metadata_records{};
  }
  PESSOA_CHECK(check_origins(request, image));
  const auto wanted = std::min(request.replicas, static_cast<int32_t>(replicas_per_partition_max));
  auto fitting = request;
  fitting.replicas = std::min(wanted, static_cast<int32_t>(staying_nodes(image)));
  PESSOA_TRY(auto out, create_topic(fitting, image, random));
  auto& created = std::get<topic_created>(out.front());
  if (wanted > 0) created.wanted_replicas = static_cast<int16_t>(wanted);
  created.restore = {request.restore_source, true, request.origins, request.mirror};
  return out;
}

result<metadata_records> finish_restore(const alter_topic_request& request, const metadata_image& image) {
  const auto* topic = image.find(request.name);
  if (topic == nullptr)
    return error{ec::unknown_topic, joined("topic ", quoted(request.name), " does not exist")};
  PESSOA_CHECK(check_source(*topic, request.restore_source));
  if (!topic->restore.running) return metadata_records{};
  return metadata_records{topic_restored{topic->id}};
}

} // namespace pessoa::protocol
