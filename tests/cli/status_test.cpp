#include "tools/status/next_command.hpp"
#include "tools/status/status_formats.hpp"
#include "tools/status/status_screen.hpp"

#include <catch2/catch.hpp>

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>

using namespace pessoa::status;
using Catch::Contains;
using pessoa::shell_word;

namespace {

size_t screen_lines(std::string_view text, size_t columns) {
  size_t lines = 0, column = 0;
  for (const char c : text) {
    if (c == '\n' || column == columns) {
      ++lines;
      column = 0;
    }
    if (c != '\n') ++column;
  }
  return lines;
}

void add_findings(status_report& report, status_severity severity, status_part part, int count,
                  size_t bytes) {
  for (int number = 0; number < count; ++number) {
    const auto name = std::string{part_name(part)} + "-" + std::to_string(number);
    report.findings.push_back({severity, part, name + " " + std::string(bytes, 'x'), "pessoa show " + name});
  }
}

} // namespace

TEST_CASE("status: no name is taken for a flag") {
  CHECK(pessoa_command({"group", "describe"}, "--help", {"-b", "h:1"})
        == "pessoa group describe -b h:1 -- --help");
}

TEST_CASE("status: thousands of findings fit every screen, and hide no other kind of failure") {
  status_report report{"id", "host:1", {}};
  add_findings(report, status_severity::failed, status_part::connectors, 1000, 700);
  add_findings(report, status_severity::failed, status_part::queues, 1, 10);
  add_findings(report, status_severity::warning, status_part::groups, 1000, 10);
  for (const size_t columns : {40U, 80U, 200U})
    for (const size_t lines : {15U, 23U, 60U}) {
      const auto text = status_as_text(report, {columns, lines, "pessoa status --all"});
      CHECK(screen_lines(text, columns) <= lines);
      CHECK_THAT(text, Contains("try: pessoa show connectors-0\n") && Contains("try: pessoa show queues-0\n")
                           && !Contains("groups-0") && Contains("try: pessoa status --all\n")
                           && Contains("1,001 failed, 1,000 warnings"));
    }
  const auto all = status_as_text(report, {80, std::nullopt, "pessoa status --all"});
  CHECK(std::count(all.begin(), all.end(), 'x') == 1000 * 700 + 1001 * 10);
  CHECK_THAT(all, !Contains("--all"));
}

TEST_CASE("status: no command in a remedy is broken over lines") {
  const std::string command = "'pessoa topic alter a-topic-with-a-long-name -c retention.ms=7d'";
  for (size_t before = 0; before < 100; ++before) {
    status_report report;
    report.findings = {
        {.message = "text", .remedy = std::string(before, 'x') + " run " + command + ", or add disks"}};
    for (const size_t columns : {40U, 80U})
      CHECK_THAT(status_as_text(report, {columns, std::nullopt, ""}), Contains(command) && Contains("disks"));
  }
}

TEST_CASE("status: only warnings leave it ok, and a part that was not seen is not ok") {
  status_report report;
  CHECK(report.is_ok());
  for (const auto severity : status_severities) {
    report.findings = {{severity, status_part::groups, "text"}};
    CHECK(report.is_ok() == (severity == status_severity::warning));
  }
  report.findings = {{status_severity::failed, status_part::cluster, "text"}};
  report.findings.front().unseen = {status_part::queues};
  const auto parts = status_as_json(report)["parts"];
  CHECK(parts["cluster"] == "failed");
  CHECK(parts["queues"] == "unknown");
  CHECK(parts["groups"] == "ok");
}
