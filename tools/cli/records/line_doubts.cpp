#include "tools/cli/records/line_doubts.hpp"

#include "schema/base/json_io.hpp"
#include "schema/base/text.hpp"
#include "services/formats/document_sniffer.hpp"
#include "services/formats/json_members.hpp"

#include <fmt/format.h>

namespace pessoa::cli {

namespace {

using formats::document_kind;
using line_end = formats::record_input::line_end;

std::optional<document_kind> find_kind(const std::filesystem::path& file, std::string_view first_line,
                                       std::string_view rest) {
  const auto extension = lower_case(file.extension().string());
  if (extension == ".csv" || extension == ".tsv") return document_kind::table;
  if (extension == ".json" && !formats::validate_json_object(first_line)) return document_kind::json;
  formats::document_sniffer sniffer;
  auto kind = sniffer.add_line(first_line);
  while (!kind && !sniffer.is_decided() && !rest.empty()) {
    const auto line = rest.substr(0, rest.find('\n'));
    rest.remove_prefix(std::min(line.size() + 1, rest.size()));
    kind = sniffer.add_line(line);
  }
  return kind;
}

error two_readings(std::string_view finding) {
  return {ec::invalid_argument, fmt::format("{}, and -f '%v\\n' takes each line as it is", finding)};
}

} // namespace

result<void> check_lines_are_meant(const std::filesystem::path& file, const formats::record_input& input,
                                   std::string_view first_line, bool keeps_bytes) {
  if (!keeps_bytes && json_io::is_valid(first_line)) return {}; // the schema decides
  if (const auto kind = find_kind(file, first_line, input.unread_text()))
    return two_readings(kind == document_kind::json
                            ? "this looks like a JSON document; -f jsonl stores each of its objects"
                            : "this looks like a table; -f csv stores each row as a JSON object");
  if (!keeps_bytes) return {};
  if (const auto mark = input.kept_mark(); !mark.empty())
    return two_readings(
        fmt::format("it begins with the byte-order mark of {0}; --encoding {0} reads it as text", mark));
  if (const auto end = input.kept_line_end().is; end != line_end::as_told)
    return two_readings(fmt::format("its lines end in {0}; -f '%v{0}' leaves that out", formats::show(end)));
  return {};
}

std::string describe_kept_bytes(const std::string& name, const formats::record_input& input) {
  const auto lines = input.kept_line_end();
  if (const auto mark = input.kept_mark(); !mark.empty())
    return fmt::format("{0} begins with the byte-order mark of {1}, and its bytes are kept as they are: "
                       "--encoding {1} reads it as text",
                       name, mark);
  if (lines.everywhere)
    return fmt::format(
        "{0} has no {1}, and is one record; its lines end in {2}: -f '%v{2}' makes a record of each", name,
        formats::show_literal(input.told_end()), formats::show(lines.is));
  if (lines.is == line_end::windows)
    return fmt::format("{} has lines that end in \\r\\n, and their records keep the {}: end the format "
                       "with \\r\\n (-f '%v\\r\\n') to leave it out",
                       name, input.told_end() == "\r" ? "\\n" : "\\r");
  return name
         + " has records with \\n inside: if those are lines that end without \\r, \"sed 's/\\r$//'\" "
           "makes all lines alike, for -f '%v\\n'";
}

} // namespace pessoa::cli
