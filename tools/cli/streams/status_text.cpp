#include "tools/cli/streams/status_text.hpp"

#include "schema/base/printable.hpp"
#include "services/program/values.hpp"
#include "services/reports/application_conditions.hpp"

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace pessoa::cli {

namespace {

constexpr size_t label_width = 12;

std::string labelled_lines(std::string label, std::string_view text) {
  label.resize(label_width, ' ');
  for (const char c : printable_text(text.substr(0, text.find_last_not_of(" \r\n") + 1)))
    label += c == '\n' ? '\n' + std::string(label_width, ' ') : std::string(1, c);
  return label + '\n';
}

std::string counted_noun(uint64_t count, const char* noun) {
  return program::format_count(count) + ' ' + noun + (count == 1 ? "" : "s");
}

std::string error_as_lines(const streams::reported_error& error) {
  auto out = labelled_lines(error.is_past ? "past error:" : "error:", error.message);
  if (!error.remedy.empty() && !error.is_past) out += labelled_lines("try:", error.remedy);
  out += labelled_lines("at:", program::format_time(timestamp{error.time_ms})
                                   + (error.at_start       ? ", when a worker started"
                                      : error.ended_worker ? ", and it ended a worker"
                                                           : ""));
  return error.statement.empty() ? out : out + labelled_lines("it ran:", error.statement);
}

std::string counts_as_lines(const streams::problem_counts& counts, const streams::missing_causes& causes) {
  const auto latest = [](const std::string& cause) {
    return cause.empty() ? "" : "; the latest case, which may have been resolved since: " + cause;
  };
  auto out = labelled_lines("counts:", counted_noun(counts.late_records, "late record") + ", "
                                           + counted_noun(counts.bad_records, "bad record") + ", "
                                           + counted_noun(counts.bad_rows, "row") + " turned bad, "
                                           + counted_noun(counts.withdrawn_results, "withdrawn result"));
  if (counts.unmatched_records > 0)
    out += labelled_lines("unmatched:", counted_noun(counts.unmatched_records, "record")
                                            + " found no row in a joined table");
  if (counts.missing_rows > 0)
    out += labelled_lines("missing:", counted_noun(counts.missing_rows, "row") + ", left out as bad"
                                          + latest(causes.row));
  if (counts.missing_results > 0)
    out += labelled_lines("missing:", counted_noun(counts.missing_results, "result")
                                          + " that cannot be computed" + latest(causes.result));
  return out;
}

bool has_no_worker(streams::condition condition) {
  using enum streams::condition;
  return condition == failed || condition == lost || condition == stopped || condition == inactive;
}

} // namespace

std::string status_as_text(const streams::application_status& status) {
  auto out = labelled_lines("condition:", reports::explain_condition(status));
  if (status.since_ms) out += labelled_lines("since:", program::format_time(timestamp{*status.since_ms}));
  if (!status.problem.empty()) out += labelled_lines("note:", status.problem);
  if (!status.statement.empty()) out += labelled_lines("statement:", status.statement);
  if (status.last_error) out += error_as_lines(*status.last_error);
  if (has_no_worker(status.condition))
    out +=
        labelled_lines("to resume:", status.statement.empty()
                                         ? "start its program again"
                                         : "give the statement to 'pessoa sql' again, with the same flags");
  return status.counts ? out + counts_as_lines(*status.counts, status.causes) : out;
}

std::string summarize_error(const std::string& application, const streams::application_status& status) {
  if (!status.last_error || status.last_error->is_past) return {};
  const std::string_view message = status.last_error->message;
  return application + ": " + printable(message.substr(0, message.find('\n'))) + '\n';
}

} // namespace pessoa::cli
