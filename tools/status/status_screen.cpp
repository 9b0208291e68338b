#include "tools/status/status_screen.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/utf8.hpp"
#include "services/program/values.hpp"

#include <algorithm>
#include <cstdint>
#include <numeric>
#include <set>
#include <string_view>
#include <vector>

namespace pessoa::status {

namespace {

constexpr size_t margin_columns = 9;

// `line` begins `text`. If it ends inside a cited command, which could then not be pasted, it ends before or behind that instead.
std::string_view with_whole_command(std::string_view text, std::string_view line) {
  const auto begin = text.rfind("'pessoa ", line.size());
  const auto end = begin == std::string_view::npos ? begin : text.find('\'', begin + 1);
  if (end == std::string_view::npos || end < line.size()) return line;
  return text.substr(0, begin > 0 ? text.find_last_not_of(' ', begin - 1) + 1 : text.find(' ', end));
}

// No character takes more columns than bytes, so widths are counted in bytes.
class status_page {
public:
  status_page(const status_report& report, const status_screen& screen)
      : report_(report), screen_(screen), columns_(std::max<size_t>(screen.columns, 40)) {}

  // `shown` has indexes of findings. A message gets at most `message_lines`. The first `remedies` of them have their remedies.
  [[nodiscard]] std::string text(const std::set<size_t>& shown, size_t message_lines,
                                 size_t remedies = SIZE_MAX) const {
    auto out = headline();
    bool is_cut = false;
    size_t number = 0;
    for (auto at = shown.begin(); at != shown.end();) {
      const auto& finding = report_.findings[*at];
      const bool shares_remedy =
          std::next(at) != shown.end() && report_.findings[*std::next(at)].remedy == finding.remedy;
      const bool lacks_room = !shares_remedy && !finding.remedy.empty() && number++ >= remedies;
      is_cut = is_cut || lacks_room;
      const auto described = [&](size_t lines) {
        return labelled(severity_name(finding.severity), finding.message, lines)
               + labelled("remedy", shares_remedy || lacks_room ? "" : finding.remedy, lines);
      };
      const auto message = described(message_lines);
      is_cut = is_cut || message != described(message_lines + 1);
      out += message;
      const bool shares_command = ++at != shown.end() && report_.findings[*at].command == finding.command;
      if (!finding.command.empty() && !shares_command) out += advice(finding.command);
    }
    if (const auto rest = report_.findings.size() - shown.size(); rest > 0 || is_cut)
      out += labelled("more", rest > 0 ? joined(program::format_count(rest), " not shown")
                                       : "some messages are shortened")
             + advice(screen_.command_for_all);
    return out + summary();
  }

  [[nodiscard]] bool fits(std::string_view page) const {
    size_t lines = 0;
    for (size_t end = 0; (end = page.find('\n')) != std::string_view::npos; page.remove_prefix(end + 1))
      lines += std::max<size_t>(1, (end + columns_ - 1) / columns_);
    return lines <= screen_.lines.value_or(SIZE_MAX);
  }

private:
  // Only these lines begin within the margin without a label, so no message can pass for a command.
  static std::string advice(const std::string& command) { return "    try: " + command + "\n"; }

  [[nodiscard]] std::string labelled(std::string_view label, std::string_view rest,
                                     size_t lines_max = SIZE_MAX) const {
    const auto width = columns_ - margin_columns;
    std::string out, margin{label};
    for (size_t line = 1; !rest.empty(); ++line, margin.clear()) {
      margin.resize(margin_columns, ' ');
      if (rest.size() <= width) return out + margin + std::string{rest} + "\n";
      if (line == lines_max) return out + margin + abbreviated(rest, width - 3) + "\n";
      const auto space = rest.rfind(' ', width);
      const bool breaks_at_space = space != std::string_view::npos && space > width / 2;
      const auto part =
          with_whole_command(rest, breaks_at_space ? rest.substr(0, space) : whole_characters(rest, width));
      out += margin + std::string{part} + "\n";
      rest.remove_prefix(part.size());
      if (rest.starts_with(' ')) rest.remove_prefix(1);
    }
    return out;
  }

  [[nodiscard]] std::string headline() const {
    return report_.cluster_id.empty()
               ? ""
               : labelled("cluster", report_.cluster_id + " (" + report_.address + ")");
  }

  [[nodiscard]] std::string summary() const {
    std::vector<std::string> counts;
    for (const auto severity : status_severities) {
      const auto count = std::count_if(report_.findings.begin(), report_.findings.end(),
                                       [severity](const auto& each) { return each.severity == severity; });
      const bool is_plural = severity == status_severity::warning && count > 1;
      if (count > 0)
        counts.push_back(joined(program::format_count(static_cast<uint64_t>(count)), " ",
                                severity_name(severity), is_plural ? "s" : ""));
    }
    if (counts.empty()) return labelled("ok", "nothing needs attention");
    if (report_.is_ok()) return labelled("ok", "nothing has failed; " + counts.front());
    return labelled("not ok", program::join(counts, ", "));
  }

  const status_report& report_;
  const status_screen& screen_;
  const size_t columns_;
};

// The first finding of each severity and part, and then the others. Warnings come after all of those, in the same way.
std::vector<size_t> in_order_of_showing(const std::vector<status_finding>& findings) {
  std::vector<size_t> order(findings.size());
  std::iota(order.begin(), order.end(), size_t{0});
  std::stable_partition(order.begin(), order.end(), [&findings](size_t i) {
    return i == 0 || findings[i].severity != findings[i - 1].severity
           || findings[i].part != findings[i - 1].part;
  });
  std::stable_partition(order.begin(), order.end(),
                        [&findings](size_t i) { return findings[i].severity != status_severity::warning; });
  return order;
}

} // namespace

std::string status_as_text(const status_report& report, const status_screen& screen) {
  constexpr size_t whole = SIZE_MAX - 1, shortened = 2;
  const status_page page{report, screen};
  const auto order = in_order_of_showing(report.findings);
  if (const auto text = page.text({order.begin(), order.end()}, whole); page.fits(text)) return text;
  std::set<size_t> shown;
  for (const auto index : order) {
    shown.insert(index);
    if (shown.size() == 1 || page.fits(page.text(shown, shortened, 1))) continue;
    shown.erase(index);
    break;
  }
  // A further finding counts for more than a further remedy.
  size_t remedies = 1;
  while (remedies < shown.size() && page.fits(page.text(shown, shortened, remedies + 1)))
    ++remedies;
  return page.text(shown, shortened, remedies);
}

} // namespace pessoa::status
