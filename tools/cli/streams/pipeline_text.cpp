#include "tools/cli/streams/pipeline_text.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/printable.hpp"
#include "schema/base/shell_word.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

namespace pessoa::cli {

namespace {

// Expressions are full of single quotes, so double ones are used where a shell takes them literally.
std::string as_shell_word(const std::string& text) {
  const bool fits_double_quotes =
      is_printable_line(text) && text.find_first_of("\"$`\\!") == std::string::npos;
  return fits_double_quotes && text.find('\'') != std::string::npos ? '"' + text + '"' : shell_word(text);
}

// Days differ from 24 hours in a time zone.
std::string as_duration_word(std::chrono::milliseconds span, bool in_days) {
  constexpr std::pair<int64_t, const char*> units[] = {
      {86'400'000, "d"}, {3'600'000, "h"}, {60'000, "m"}, {1000, "s"}};
  if (span.count() == 0) return "0s";
  for (const auto& [size, unit] : units)
    if (span.count() % size == 0 && (in_days || size < units[0].first))
      return joined(span.count() / size, unit);
  return joined(span.count(), "ms");
}

} // namespace

std::string pipeline_as_command(const pipeline_options& options, const std::string& to) {
  constexpr const char* aggregate_flags[] = {"--count", "--sum", "--min", "--max", "--mean"};
  constexpr const char* time_units[] = {"s", "ms", "us", "ns"};
  std::string out;
  const auto add = [&out](const char* flag, const std::optional<std::string>& value) {
    if (value) out += joined(' ', flag, ' ', as_shell_word(*value));
  };
  const auto add_span = [&](const char* flag, const pipeline_options::span& span) {
    if (span) add(flag, as_duration_word(*span, options.counts_days));
  };
  for (const auto& topic : options.from)
    add("--from", topic);
  add("--to", to);
  add("--where", options.where);
  if (options.deletes_unmatched) out += " --delete-unmatched";
  add("--key", options.key);
  if (options.trusts_partitions) out += " --no-repartition";
  add("--time", options.time);
  if (!options.time_zone.name().empty()) add("--time-zone", options.time_zone.name());
  if (options.time_unit) add("--time-unit", time_units[static_cast<size_t>(*options.time_unit)]);
  add("--value", options.value);
  for (const auto& [name, text] : options.select)
    add("--select", joined(name, '=', text));
  add_span("--window", options.window);
  add_span("--advance", options.advance);
  add_span("--session", options.session);
  add_span("--grace", options.grace);
  for (const auto& column : options.aggregates)
    add(aggregate_flags[static_cast<size_t>(column.of)], column.of == aggregate_column::function::count
                                                             ? column.name
                                                             : joined(column.name, '=', column.expression));
  add("--emit", options.emit);
  return command_for("streams run", options.application, out.erase(0, 1).c_str());
}

} // namespace pessoa::cli
