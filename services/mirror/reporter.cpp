#include "services/mirror/reporter.hpp"

#include "schema/base/joined.hpp"
#include "services/mirror/status_text.hpp"

#include <charconv>

namespace pessoa::mirror {

namespace {

struct due_report {
  partition_copy_ptr copy;
  mirror_state state = mirror_state::copying;
  client::group_offset offset;
};

std::string left_out_of(const mirror_context& mirror) {
  const bool has_both = !mirror.topics_left_out.empty() && !mirror.groups_left_out.empty();
  return mirror.topics_left_out + (has_both ? "; " : "") + mirror.groups_left_out;
}

// Only mirrors read this field. A topic that is no longer compacted keeps its holes, which differ between the clusters.
constexpr std::string_view compacted_field = " delete_retention=";

std::optional<int64_t> reported_delete_retention(std::string_view metadata) {
  const auto at = metadata.find(compacted_field);
  if (at == std::string_view::npos) return std::nullopt;
  metadata.remove_prefix(at + compacted_field.size());
  int64_t out = 0;
  std::from_chars(metadata.begin(), metadata.end(), out);
  return out;
}

using stored_reports = std::map<client::topic_partition, std::string>;

client::result<stored_reports> read_reports(const mirror_context& mirror, std::string_view group) {
  stored_reports out;
  auto found = client::admin{mirror.destination}.describe_group(group);
  if (!found && found.error().code == ec::not_found) return out;
  PESSOA_CHECK(found);
  for (auto& offset : found->offsets)
    out[offset.at] = std::move(offset.metadata);
  return out;
}

client::result<std::vector<due_report>> adopt_reports(mirror_context& mirror,
                                                      const std::vector<partition_copy_ptr>& partitions) {
  PESSOA_TRY(auto stored, read_reports(mirror, mirror_group));
  PESSOA_TRY(auto faults, read_reports(mirror, mirror_fault_group));
  std::vector<due_report> out;
  const std::lock_guard lock{mirror.mutex};
  const auto now_ms = mirror_time_ms();
  for (const auto& copy : partitions) {
    if (copy->topic->is_retired) continue;
    const client::topic_partition at{copy->topic->info.name, copy->index};
    const auto earlier = parse_mirror_report(stored[at], copy->topic->info.id);
    if (const auto fault = parse_mirror_report(faults[at], copy->topic->info.id))
      copy->progress.adopt_fault(*fault);
    copy->progress.adopt(earlier);
    auto& retention_ms = copy->topic->delete_retention_ms;
    if (earlier && !retention_ms) retention_ms = reported_delete_retention(stored[at]);
    auto report = copy->progress.report(now_ms);
    if (copy->index == 0) report.left_out = left_out_of(mirror);
    // A promotion tells its own problems to its user, and must not hide those of `mirror run`.
    if (mirror.options.is_promotion && earlier) report.left_out = earlier->left_out;
    const auto metadata =
        encode_mirror_report(report) + (retention_ms ? joined(compacted_field, *retention_ms) : "");
    out.push_back({copy, report.state, {at, copy->progress.position().value_or(0), metadata}});
  }
  return out;
}

client::result<void> commit_reports(mirror_context& mirror, std::span<const due_report> reports) {
  std::vector<client::group_offset> offsets, faults;
  for (const auto& report : reports) {
    offsets.push_back(report.offset);
    if (report.state != mirror_state::copying) faults.push_back(report.offset);
  }
  const client::backup_access access{mirror.destination};
  if (!faults.empty()) PESSOA_CHECK(access.restore_group(std::string{mirror_fault_group}, faults));
  PESSOA_CHECK(access.restore_group(std::string{mirror_group}, offsets));
  const std::lock_guard lock{mirror.mutex};
  for (const auto& report : reports)
    report.copy->progress.reported(report.state);
  mirror.changed.notify_all();
  return {};
}

// One topic that the user may not read must not hold up the others.
client::result<void> commit_by_topic(mirror_context& mirror, std::span<const due_report> reports) {
  client::result<void> outcome;
  while (!reports.empty()) {
    const auto count = static_cast<size_t>(std::ranges::count(
        reports, reports.front().copy->topic, [](const auto& one) { return one.copy->topic; }));
    if (auto done = commit_reports(mirror, reports.first(count)); !done) outcome = std::move(done);
    reports = reports.subspan(count);
  }
  return outcome;
}

// Reports of few partitions are cheap enough to be fresher.
std::chrono::milliseconds report_interval(size_t partitions) {
  constexpr size_t ms_per_partition = 10, ms_min = 1000, ms_max = 10'000;
  return std::chrono::milliseconds{std::clamp(partitions * ms_per_partition, ms_min, ms_max)};
}

// Keeps those whose state is news.
void keep_changed(std::vector<reports::mirrored_partition>& partitions,
                  std::map<client::topic_partition, mirror_state>& told) {
  std::erase_if(partitions, [&](const reports::mirrored_partition& one) {
    return !one.report || std::exchange(told[one.at], one.verdict.state) == one.verdict.state;
  });
}

} // namespace

client::result<void> publish_reports(mirror_context& mirror) {
  constexpr size_t reports_per_commit = 500;
  const std::lock_guard turn{mirror.report_mutex};
  PESSOA_CHECK(mirror.look_at_destination());
  std::unique_lock lock{mirror.mutex};
  auto partitions = mirror.all_partitions();
  std::erase_if(partitions, [](const auto& copy) { return !copy->progress.position(); });
  lock.unlock();
  if (partitions.empty()) return {};
  PESSOA_TRY(const auto due, adopt_reports(mirror, partitions));
  client::result<void> outcome;
  for (size_t at = 0; at < due.size(); at += reports_per_commit) {
    const auto some = std::span{due}.subspan(at, std::min(reports_per_commit, due.size() - at));
    auto done = commit_reports(mirror, some);
    if (!done && done.error().code == ec::topic_denied) done = commit_by_topic(mirror, some);
    if (!done) outcome = std::move(done);
  }
  return outcome;
}

reports::mirror_status own_status(const mirror_context& mirror) {
  const auto now_ms = mirror_time_ms();
  reports::mirror_status out;
  for (const auto& copy : mirror.all_partitions()) {
    const auto position = copy->progress.position();
    auto one = reports::unreported_partition({copy->topic->info.name, copy->index});
    if (position) {
      const auto report = copy->progress.report(now_ms);
      one = {one.at, *position, report, judge_mirror(report, *position, now_ms)};
    }
    out.partitions.push_back(std::move(one));
  }
  if (auto left_out = left_out_of(mirror); !left_out.empty()) out.left_out.push_back(std::move(left_out));
  return out;
}

void keep_reporting(mirror_context& mirror) {
  constexpr std::chrono::milliseconds pause{100};
  std::map<client::topic_partition, mirror_state> told;
  auto due_at = std::chrono::steady_clock::now();
  uint32_t failures = 0;
  std::unique_lock lock{mirror.mutex};
  while (mirror.wait(lock, failures == 0 ? pause : 5 * pause, [] { return false; })) {
    const auto partitions = mirror.all_partitions();
    const auto awaits = [](const auto& copy) { return copy->progress.awaits_report(); };
    if (std::chrono::steady_clock::now() < due_at && std::ranges::none_of(partitions, awaits)) continue;
    lock.unlock();
    const auto done = publish_reports(mirror);
    due_at = std::chrono::steady_clock::now() + report_interval(partitions.size());
    lock.lock();
    if (mirror.is_stopping) return;
    auto status = own_status(mirror);
    lock.unlock();
    failures = done ? 0 : failures + 1;
    // The first may be that of a topic which the group's coordinator does not know yet.
    if (failures == 2) mirror.warn("the mirror cannot report its state: " + reason_of(done.error()));
    keep_changed(status.partitions, told);
    for (const auto& line : state_lines(status.partitions))
      mirror.say(line);
    lock.lock();
  }
}

} // namespace pessoa::mirror
