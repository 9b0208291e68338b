#include "tools/status/status_formats.hpp"

#include "schema/base/joined.hpp"

#include <algorithm>
#include <utility>

namespace pessoa::status {

program::json status_as_json(const status_report& report) {
  const auto text_or_null = [](const std::string& text) {
    return text.empty() ? program::json{} : program::json(text);
  };
  auto parts = program::json::object(), findings = program::json::array();
  for (const auto part : status_parts) {
    const auto worst = report.worst_in(part);
    parts[std::string{part_name(part)}] = worst ? severity_name(*worst) : "ok";
  }
  for (const auto& each : report.findings)
    findings.push_back({{"severity", severity_name(each.severity)},
                        {"part", part_name(each.part)},
                        {"name", each.name ? program::json(*each.name) : program::json{}},
                        {"message", each.message},
                        {"command", text_or_null(each.command)},
                        {"remedy", text_or_null(each.remedy)}});
  return {{"ok", report.is_ok()},
          {"clusterId", text_or_null(report.cluster_id)},
          {"parts", std::move(parts)},
          {"findings", std::move(findings)}};
}

std::string status_as_metrics(const status_report& report) {
  auto out = joined("# HELP pessoa_status_ok 1 if everything was examined and nothing has failed, else 0.\n"
                    "# TYPE pessoa_status_ok gauge\n"
                    "pessoa_status_ok ",
                    report.is_ok() ? 1 : 0,
                    "\n"
                    "# HELP pessoa_status_findings The findings of the status report.\n"
                    "# TYPE pessoa_status_findings gauge\n");
  for (const auto part : status_parts)
    for (const auto severity : status_severities) {
      const auto count = std::count_if(report.findings.begin(), report.findings.end(), [&](const auto& each) {
        return each.part == part && each.severity == severity;
      });
      out += joined("pessoa_status_findings{part=\"", part_name(part), "\",severity=\"",
                    severity_name(severity), "\"} ", count, "\n");
    }
  return out;
}

} // namespace pessoa::status
