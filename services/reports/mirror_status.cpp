#include "services/reports/mirror_status.hpp"

#include "schema/base/result.hpp"

#include <algorithm>

namespace pessoa::reports {

namespace {

mirrored_partition judged_partition(const client::topic_info& topic, int32_t index,
                                    const client::group_offset* offset, int64_t now_ms) {
  auto out = unreported_partition({topic.name, index});
  if (offset != nullptr) out.report = parse_mirror_report(offset->metadata, topic.id);
  if (offset == nullptr || !out.report) return out;
  out.position = offset->committed;
  out.verdict = judge_mirror(*out.report, out.position, now_ms);
  return out;
}

program::json mirrored_partition_as_json(const mirrored_partition& one) {
  const auto known = [&](const auto& value) {
    return one.report ? program::json(value) : program::json(nullptr);
  };
  const auto report = one.report.value_or(mirror_report{});
  return {{"topic", one.at.topic},
          {"partition", one.at.partition},
          {"source", known(report.source)},
          {"state", shown_state(one.verdict)},
          {"stale", one.verdict.is_stale},
          {"reason", one.verdict.reason},
          {"position", known(one.position)},
          {"sourceEnd", known(report.source_end)},
          {"lag", known(one.verdict.lag_records)},
          {"lagSeconds", known(one.verdict.lag_seconds)},
          {"reportedMs", known(report.reported_ms)}};
}

// A second mirror's late report may have replaced a graver one.
void adopt_faults(mirror_status& status, const mirror_status& faults) {
  for (size_t i = 0; i < status.partitions.size(); ++i) {
    auto& shown = status.partitions[i];
    const auto& fault = faults.partitions[i];
    if (fault.report && (!shown.report || fault.report->state > shown.report->state)) shown = fault;
  }
}

} // namespace

mirrored_partition unreported_partition(client::topic_partition at) {
  return {std::move(at), 0, std::nullopt, {.reason = "no mirror has reported it", .is_stale = true}};
}

bool mirror_status::is_healthy() const {
  return left_out.empty()
         && std::ranges::all_of(partitions, &mirror_verdict::is_healthy, &mirrored_partition::verdict);
}

mirror_status mirror_status_of(const std::vector<client::topic_info>& topics,
                               const std::vector<client::group_offset>& reports, int64_t now_ms) {
  std::map<client::topic_partition, const client::group_offset*> offsets;
  for (const auto& offset : reports)
    offsets[offset.at] = &offset;
  mirror_status out;
  for (const auto& topic : topics) {
    if (!is_unpromoted_mirror(topic)) continue;
    for (const auto& partition : topic.partitions)
      out.partitions.push_back(
          judged_partition(topic, partition.index, offsets[{topic.name, partition.index}], now_ms));
  }
  for (const auto& one : out.partitions)
    if (one.report && !one.report->left_out.empty()
        && std::ranges::count(out.left_out, one.report->left_out) == 0)
      out.left_out.push_back(one.report->left_out);
  return out;
}

client::result<mirror_status> read_mirror_status(const client::cluster& cluster,
                                                 const std::vector<client::topic_info>& topics) {
  if (std::ranges::none_of(topics, is_unpromoted_mirror)) return mirror_status{};
  const auto read = [&](std::string_view name) -> client::result<mirror_status> {
    const auto group = client::admin{cluster}.describe_group(name);
    if (!group && group.error().code != ec::not_found) return group.error();
    const auto now = std::chrono::duration_cast<std::chrono::milliseconds>(
        std::chrono::system_clock::now().time_since_epoch());
    return mirror_status_of(topics, group ? group->offsets : std::vector<client::group_offset>{},
                            now.count());
  };
  PESSOA_TRY(auto status, read(mirror_group));
  PESSOA_TRY(const auto faults, read(mirror_fault_group));
  adopt_faults(status, faults);
  return status;
}

program::json mirror_status_as_json(const mirror_status& status) {
  auto partitions = program::json::array();
  for (const auto& one : status.partitions)
    partitions.push_back(mirrored_partition_as_json(one));
  return {{"healthy", status.is_healthy()}, {"leftOut", status.left_out}, {"partitions", partitions}};
}

} // namespace pessoa::reports
