#include "services/mirror/status_text.hpp"

#include "schema/base/joined.hpp"
#include "services/program/table.hpp"
#include "services/program/values.hpp"

namespace pessoa::mirror {

std::vector<std::string> state_lines(const std::vector<reports::mirrored_partition>& partitions) {
  std::map<std::pair<std::string, std::string>, std::vector<int32_t>> alike;
  for (const auto& one : partitions) {
    const auto& verdict = one.verdict;
    const bool is_silent = verdict.is_stale && verdict.reason.empty();
    const auto reason = is_silent ? "no mirror has reported it for a minute" : verdict.reason;
    alike[{one.at.topic, joined(shown_state(verdict), reason.empty() ? "" : ": ", reason)}].push_back(
        one.at.partition);
  }
  std::vector<std::string> out;
  out.reserve(alike.size());
  for (const auto& [said, indexes] : alike)
    out.push_back(joined(said.first, "[", program::join(indexes, ","), "] is ", said.second));
  return out;
}

std::vector<std::string> problem_lines(const reports::mirror_status& status) {
  auto troubled = status.partitions;
  std::erase_if(troubled, [](const reports::mirrored_partition& one) { return one.verdict.is_healthy(); });
  auto out = state_lines(troubled);
  for (const auto& text : status.left_out)
    out.push_back("not copied: " + text);
  return out;
}

void print_mirror_status(program::console& term, const reports::mirror_status& status, bool as_json) {
  if (as_json) return term.data_line(program::print(reports::mirror_status_as_json(status)));
  program::table out{
      {"topic", ">partition", "source", "state", ">position", ">source end", ">lag", ">seconds"}};
  for (const auto& one : status.partitions) {
    const auto known = [&](int64_t number) { return one.report ? std::to_string(number) : "-"; };
    const auto report = one.report.value_or(mirror_report{.copy_id = {}, .source = "-"});
    out.row({one.at.topic, std::to_string(one.at.partition), report.source,
             std::string{shown_state(one.verdict)}, known(one.position), known(report.source_end),
             known(one.verdict.lag_records), known(one.verdict.lag_seconds)});
  }
  if (!status.partitions.empty()) term.write(out.text());
  for (const auto& line : problem_lines(status))
    term.line(line);
}

} // namespace pessoa::mirror
