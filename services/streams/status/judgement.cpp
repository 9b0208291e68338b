#include "services/streams/status/judgement.hpp"

#include "services/streams/status/count_series.hpp"

#include <map>
#include <set>
#include <string>
#include <utility>

namespace pessoa::streams {

namespace {

std::set<std::string> member_ids(const client::group_description& group) {
  std::set<std::string> ids;
  for (const auto& member : group.members)
    ids.insert(member.id);
  return ids;
}

bool is_read(const application_reports& reports, const std::string& topic) {
  return !reports.statement || reports.statement->inputs.empty() || reports.statement->inputs.contains(topic);
}

// A task with several inputs has its series in each of their offsets. Nothing is missing from a former input.
std::map<std::string, problem_counts> committed_series(const application_reports& reports,
                                                       const client::group_description& group) {
  std::map<std::string, problem_counts> out;
  for (const auto& offset : group.offsets)
    if (const auto series = count_series::from_metadata(offset.metadata))
      if (auto& known = out[series->id]; !is_newer(known, series->counts))
        known = is_read(reports, offset.at.topic) ? series->counts : events_of(series->counts);
  return out;
}

// Without offsets the application begins again, and so do its counts.
std::optional<problem_counts> total_counts(const application_reports& reports,
                                           const client::group_description& group) {
  auto series = committed_series(reports, group);
  if (reports.is_empty && series.empty()) return std::nullopt;
  if (group.offsets.empty()) return problem_counts{};
  for (const auto& [id, copy] : reports.series)
    if (!reports.retired.series.contains(id)) series.try_emplace(id, copy);
  auto total = reports.retired.counts;
  for (const auto& [id, counts] : series)
    total += counts;
  return total;
}

struct verdict {
  condition found;
  const worker_report* cause = nullptr;
};

// None if each member has reported its end.
std::optional<verdict> judge_members(const application_reports& reports,
                                     const client::group_description& group) {
  std::optional<verdict> out;
  for (const auto& member : group.members) {
    const auto report = reports.workers.find(member.id);
    const auto* own = report == reports.workers.end() ? nullptr : &report->second;
    if (own != nullptr && own->has_ended()) continue;
    const auto state = own != nullptr ? own->state : condition::running;
    if (state == condition::stalled) return verdict{state, own};
    if (!out || state == condition::restarting) out = verdict{state};
  }
  return out;
}

// A worker that had vanished before the last one ended does not matter, since that one has done its work.
verdict judge_ends(const application_reports& reports) {
  const worker_report* last = nullptr;
  for (const auto& [member, report] : reports.workers)
    if (last == nullptr || report.offset > last->offset) last = &report;
  if (last == nullptr) return {condition::inactive};
  if (!last->has_ended()) return {condition::lost, last};
  verdict out{last->state, last};
  for (const auto& peer : last->peers) {
    const auto report = reports.workers.find(peer);
    if (report == reports.workers.end())
      out = {condition::inactive};
    else if (!report->second.has_ended())
      return {condition::lost, last};
  }
  return out;
}

} // namespace

application_status judge(const application_reports& reports, const client::group_description& group) {
  const auto [found, cause] = judge_members(reports, group).value_or(judge_ends(reports));
  application_status out{.condition = found,
                         .statement = reports.statement ? reports.statement->text : "",
                         .last_error = reports.last_error,
                         .counts = total_counts(reports, group),
                         .latest = reports.latest};
  if (out.counts && out.counts->missing_rows > 0) out.causes.row = reports.causes.row;
  if (out.counts && out.counts->missing_results > 0) out.causes.result = reports.causes.result;
  if (cause != nullptr && found != condition::lost) out.since_ms = cause->since_ms;
  if (cause != nullptr && cause->error) {
    out.last_error = cause->error;
  } else if (out.last_error) {
    const bool follows_loss = found == condition::lost && reports.last_error_offset > cause->offset;
    out.last_error->is_past = found != condition::restarting && !follows_loss;
  }
  if (out.last_error && out.last_error->statement == out.statement) out.last_error->statement.clear();
  return out;
}

application_status judge_without_reports(size_t workers, const client::error& why) {
  return {.condition = workers > 0 ? condition::running : condition::unknown,
          .problem = "its workers' reports cannot be read: " + why.message};
}

std::vector<client::record> tidy_reports(const application_reports& reports,
                                         const client::group_description& group) {
  std::vector<client::record> out;
  const auto members = member_ids(group);
  auto former = reports.foreign_workers;
  for (const auto& [member, report] : reports.workers)
    former.insert(member);
  for (const auto& member : former)
    if (!members.contains(member)) out.push_back(application_reports::worker_deletion(member));
  if (!members.empty()) return out;

  // The sum names its parts, so that a reader does not count them twice before they are deleted.
  const bool keeps_counts = !group.offsets.empty();
  const auto continued = committed_series(reports, group);
  retired_counts retired{keeps_counts ? reports.retired.counts : problem_counts{}, {}};
  for (const auto& [id, counts] : reports.series) {
    if (continued.contains(id)) continue;
    retired.series.insert(id);
    if (keeps_counts && !reports.retired.series.contains(id)) retired.counts += counts;
  }
  if (!retired.series.empty() || retired.counts != reports.retired.counts)
    out.push_back(application_reports::retired_record(retired));
  for (const auto& id : retired.series)
    out.push_back(application_reports::series_deletion(id));
  return out;
}

} // namespace pessoa::streams
