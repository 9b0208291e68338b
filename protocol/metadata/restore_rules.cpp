#include "protocol/metadata/restore_rules.hpp"

#include "protocol/metadata/placement.hpp"
#include "schema/apply_topic.hpp"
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
               joined("topic ", pessoa::quoted(topic.name), " exists, and is not from this backup")};
}

result<void> check_origins(const create_topic_request& request) {
  if (request.origins.empty()) return {};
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

// Where a mirror ends is known only at its promotion.
bool tells_mirror_ends(const create_topic_request& request) {
  return request.mirror && !request.origins.empty() && !request.origins.front().ends.empty();
}

// The topic keeps its id. The archive that the new cluster has begun with tells this restore from any other.
topic_origin origin_in_bucket(const create_topic_request& request, const metadata_image& image) {
  topic_origin out{request.id, cut_id{image.bucket().archive.raw()}, {}, {}};
  for (const auto& partition : request.archived.partitions)
    out.ends.push_back(partition.end);
  out.stable_ends = out.ends;
  return out;
}

result<void> check_only_topics_from(const archive_id& archive, const metadata_image& image) {
  for (const auto& [id, topic] : image.topics())
    if (!is_internal_topic(topic.name) && topic.name != apply_topic
        && topic.restore.archived.archive != archive)
      return error{ec::topic_exists, joined("topic ", pessoa::quoted(topic.name),
                                            " exists, and is not from archive ", archive)};
  return {};
}

result<void> check_no_rehearsal(const metadata_image& image) {
  if (!image.bucket().rehearsal) return {};
  return error{ec::invalid_argument, joined("this cluster has rehearsed a restore of archive ",
                                            image.bucket().archive, ": start a new cluster for another one")};
}

bool is_valid_origin(const partition_origin& origin) {
  constexpr leader_epoch highest{INT32_MAX / 2};
  return offset{0} <= origin.start && origin.start <= origin.end && origin.end.value() <= INT64_MAX / 2
         && origin.last_epoch <= origin.writer_epoch && origin.writer_epoch <= highest
         && (origin.start == origin.end ? no_epoch : leader_epoch{0}) <= origin.last_epoch;
}

result<void> check_archived(const create_topic_request& request, const metadata_image& image) {
  if (request.id.is_nil() && request.archived == archive_origin{}) return {};
  const auto& [archive, partitions] = request.archived;
  if (request.id.is_nil() || archive.is_nil() || request.mirror
      || std::ssize(partitions) != request.partitions || !std::ranges::all_of(partitions, is_valid_origin))
    return error{ec::invalid_argument,
                 "a topic from a bucket needs its id, its archive, and a valid origin for each partition"};
  if (image.bucket().archive.is_nil())
    return error{ec::not_found, "the cluster has no archive in a bucket yet"};
  if (const auto* topic = image.find(request.name)) {
    if (topic->id == request.id && topic->restore.archived == request.archived) return {};
    return error{ec::topic_exists, joined("topic ", pessoa::quoted(request.name),
                                          " exists, and differs from the one in archive ", archive)};
  }
  PESSOA_CHECK(check_no_rehearsal(image));
  if (archive == image.bucket().archive)
    return error{ec::invalid_argument, joined("archive ", archive, " is this cluster's own")};
  if (image.find(request.id) != nullptr)
    return error{ec::topic_exists, joined("a topic with the id ", request.id, " exists")};
  return check_only_topics_from(archive, image);
}

} // namespace

result<metadata_records> begin_restore(const create_topic_request& request, const metadata_image& image,
                                       random_source& random) {
  if (is_internal_topic(request.name))
    return error{ec::denied,
                 joined("the internal topic ", pessoa::quoted(request.name), " cannot be restored")};
  PESSOA_CHECK(check_archived(request, image));
  if (const auto* topic = image.find(request.name)) {
    if (request.mirror && (!topic->restore.mirror || topic->restore.source != request.restore_source))
      return error{ec::topic_exists, joined("topic ", pessoa::quoted(request.name),
                                            " exists, and is no mirror of this source")};
    PESSOA_CHECK(check_source(*topic, request.restore_source));
    if (!tells_mirror_ends(request) || !topic->restore.running) return metadata_records{};
    PESSOA_CHECK(check_origins(request));
    return metadata_records{origins_changed{topic->id, request.origins}};
  }
  if (tells_mirror_ends(request))
    return error{ec::unknown_topic, joined("topic ", pessoa::quoted(request.name), " does not exist")};
  PESSOA_CHECK(check_origins(request));
  const auto wanted = std::min(request.replicas, static_cast<int32_t>(replicas_per_partition_max));
  auto fitting = request;
  fitting.replicas = std::min(wanted, static_cast<int32_t>(staying_nodes(image)));
  PESSOA_TRY(auto out, create_topic(fitting, image, random));
  auto& created = std::get<topic_created>(out.front());
  if (wanted > 0) created.wanted_replicas = static_cast<int16_t>(wanted);
  created.restore = {request.restore_source, true, request.origins, request.mirror, request.archived};
  if (!request.archived.archive.is_nil()) created.restore.origins = {origin_in_bucket(request, image)};
  return out;
}

result<metadata_records> finish_restore(const alter_topic_request& request, const metadata_image& image) {
  const auto* topic = image.find(request.name);
  if (topic == nullptr)
    return error{ec::unknown_topic, joined("topic ", pessoa::quoted(request.name), " does not exist")};
  PESSOA_CHECK(check_source(*topic, request.restore_source));
  if (!topic->restore.running) return metadata_records{};
  if (topic->restore.awaits_archive())
    return error{ec::denied,
                 joined("topic ", pessoa::quoted(request.name), " is restored with its whole archive")};
  return metadata_records{topic_restored{topic->id}};
}

result<metadata_records> adopt_archive(const adopt_archive_request& request, const metadata_image& image,
                                       timestamp now) {
  const auto& own = image.bucket();
  if (request.archive == own.archive && request.rehearsal == own.rehearsal) return metadata_records{};
  PESSOA_CHECK(check_no_rehearsal(image));
  if (request.archive == own.archive)
    return error{ec::invalid_argument, joined("archive ", own.archive, " is this cluster's own")};
  PESSOA_CHECK(check_only_topics_from(request.archive, image));
  metadata_records out;
  for (const auto& [id, topic] : image.topics())
    if (topic.restore.awaits_archive()) out.emplace_back(topic_restored{id});
  if (out.empty() || out.size() != request.topics)
    return error{ec::unknown_topic, joined("the cluster has ", out.size(), " topics from archive ",
                                           request.archive, ", and not ", request.topics)};
  const bool inherits = !request.rehearsal && image.feature_level() >= level_with_safe_defaults;
  out.emplace(out.begin(), bucket_chosen{request.archive, own.bucket, own.archive, !request.rehearsal,
                                         request.rehearsal, inherits});
  // The lost cluster's ids are in its batches, and its producers may still run. No cluster gives out so many in a millisecond.
  constexpr int64_t ids_per_ms = 1000;
  const producer_id unused{std::max(now.value() * ids_per_ms, image.next_producer_id().value() + 1)};
  out.emplace_back(producer_ids_allocated{image.nodes().begin()->first, unused});
  return out;
}

} // namespace pessoa::protocol
