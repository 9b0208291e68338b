#include "services/reports/bucket_json.hpp"

#include "schema/base/joined.hpp"

#include <algorithm>
#include <array>

namespace pessoa::reports {

namespace {

// A state of a later release is the gravest.
ptrdiff_t bucket_gravity(std::string_view state) {
  constexpr std::array<std::string_view, 11> mildest_first{
      "local_only", "rehearsing",  "current", "waiting", "uploading", "listing",
      "no_permit",  "unconfirmed", "unknown", "failing", "stuck"};
  return std::ranges::find(mildest_first, state) - mildest_first.begin();
}

program::json bucket_text(const std::string& text) {
  return text.empty() ? program::json{} : program::json(text);
}
program::json bucket_offset(int64_t value) { return value < 0 ? program::json{} : program::json(value); }
program::json bucket_wait(std::optional<std::chrono::milliseconds> wait) {
  return wait ? program::json(wait->count()) : program::json{};
}
program::json bucket_error(const std::optional<client::error>& why) {
  return why ? program::json(why->message) : program::json{};
}

program::json bucket_node_as_json(const client::bucket_node& node) {
  return {{"id", node.id},
          {"state", node.state},
          {"bucket", bucket_text(node.bucket)},
          {"mayUpload", node.may_upload},
          {"hasPermit", node.has_permit},
          {"foreignCatalogs", node.foreign_catalogs},
          {"problem", bucket_text(node.problem)},
          {"memoryBytes", node.memory_bytes},
          {"error", bucket_error(node.error)},
          {"errorReason", node.error ? program::json(node.error->reason_name()) : program::json{}},
          {"mayEvict", node.may_evict},
          {"evictionProblems", node.eviction_problems}};
}

program::json bucket_lacks_as_json(const std::vector<client::bucket_lack>& lacks) {
  auto out = program::json::array();
  for (const auto& lack : lacks)
    out.push_back(program::json{{"kind", lack.kind},
                                {"name", bucket_text(lack.name)},
                                {"reason", lack.reason},
                                {"node", lack.node < 0 ? program::json{} : program::json(lack.node)},
                                {"waitingMs", bucket_wait(lack.waiting_for)}});
  return out;
}

program::json bucket_topic_as_json(const bucket_topic& topic) {
  const auto known = [&topic](auto figure) {
    return topic.unknown == 0 ? program::json(figure) : program::json{};
  };
  return {{"topic", topic.name},
          {"state", topic.state},
          {"reason", bucket_text(topic.reason)},
          {"partitions", topic.partitions},
          {"objects", known(topic.objects)},
          {"bucketBytes", known(topic.bucket_bytes)},
          {"evictedRecords", known(topic.evicted_records)},
          {"waitingBytes", known(topic.waiting_bytes)},
          {"waitingMs", bucket_wait(topic.waiting_for)}};
}

program::json bucket_partition_as_json(const client::bucket_partition& partition) {
  const auto known = [&partition](uint64_t figure) {
    return partition.state == "unknown" ? program::json{} : program::json(figure);
  };
  return {{"topic", partition.at.topic},
          {"partition", partition.at.partition},
          {"leader", partition.leader},
          {"state", partition.state},
          {"reason", bucket_text(partition.reason)},
          {"logStart", bucket_offset(partition.log_start)},
          {"localStart", bucket_offset(partition.local_start)},
          {"uploadedEnd", bucket_offset(partition.uploaded_end)},
          {"objects", known(partition.objects)},
          {"bucketBytes", known(partition.bucket_bytes)},
          {"abandonedObjects", known(partition.abandoned_objects)},
          {"waitingBytes", known(partition.waiting_bytes)},
          {"waitingMs", bucket_wait(partition.waiting_for)},
          {"damage", bucket_text(partition.damage)},
          {"savedStart", bucket_offset(partition.saved_start)}};
}

} // namespace

std::vector<bucket_topic> bucket_topics(const client::bucket_status& status) {
  std::vector<bucket_topic> out;
  for (const auto& partition : status.partitions) {
    if (out.empty() || out.back().name != partition.at.topic)
      out.push_back({partition.at.topic, partition.state, partition.reason});
    auto& topic = out.back();
    if (bucket_gravity(partition.state) > bucket_gravity(topic.state)) {
      topic.state = partition.state;
      topic.reason = partition.reason;
    }
    ++topic.partitions;
    if (partition.state == "unknown") ++topic.unknown;
    topic.objects += partition.objects;
    topic.bucket_bytes += partition.bucket_bytes;
    topic.abandoned_objects += partition.abandoned_objects;
    topic.waiting_bytes += partition.waiting_bytes;
    topic.evicted_records += std::max<int64_t>(partition.local_start - partition.log_start, 0);
    topic.waiting_for = std::max(topic.waiting_for, partition.waiting_for);
  }
  return out;
}

void keep_bucket_topic(client::bucket_status& status, const std::string& topic) {
  std::erase_if(status.partitions, [&topic](const auto& partition) { return partition.at.topic != topic; });
  std::erase_if(status.left_out,
                [&topic](const auto& lack) { return !lack.name.empty() && lack.name != topic; });
}

std::vector<std::string> bucket_problems(const client::bucket_status& status) {
  constexpr size_t waiting_named_max = 10;
  std::vector<std::string> out;
  for (const auto& node : status.nodes) {
    if (node.error) out.push_back(joined("node ", node.id, " does not answer: ", node.error->message));
    out.insert(out.end(), node.eviction_problems.begin(), node.eviction_problems.end());
    if (node.problem.empty()) continue;
    const auto name = joined("node ", node.id);
    out.push_back(node.problem.starts_with(name + " has ") ? node.problem : name + ": " + node.problem);
  }
  size_t waiting = 0;
  for (const auto& partition : status.partitions) {
    const auto name = [&partition] { return joined(partition.at.topic, "[", partition.at.partition, "]: "); };
    const bool waits = partition.state == "unknown" || partition.state == "failing";
    if (partition.state == "stuck" || (waits && ++waiting <= waiting_named_max))
      out.push_back(name() + partition.reason);
    if (!partition.damage.empty() && partition.state != "stuck") out.push_back(name() + partition.damage);
  }
  if (waiting > waiting_named_max)
    out.push_back(
        joined("and ", waiting - waiting_named_max, " more partitions that fail or have not reported"));
  return out;
}

program::json bucket_as_json(const client::bucket_status& status) {
  auto nodes = program::json::array(), topics = program::json::array(), partitions = program::json::array();
  for (const auto& node : status.nodes)
    nodes.push_back(bucket_node_as_json(node));
  for (const auto& topic : bucket_topics(status))
    topics.push_back(bucket_topic_as_json(topic));
  for (const auto& partition : status.partitions)
    partitions.push_back(bucket_partition_as_json(partition));
  return {{"bucket", bucket_text(status.bucket)},
          {"archive", bucket_text(status.archive)},
          {"complete", status.complete()},
          {"problems", bucket_problems(status)},
          {"nodes", std::move(nodes)},
          {"topics", std::move(topics)},
          {"partitions", std::move(partitions)},
          {"folders", status.folders},
          {"otherArchives", status.other_archives},
          {"surveyError", bucket_error(status.survey_error)},
          {"rehearsal", status.rehearsal},
          {"waiting", bucket_lacks_as_json(status.waiting)},
          {"leftOut", bucket_lacks_as_json(status.left_out)}};
}

} // namespace pessoa::reports
