#include "services/formats/input_format.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"
#include "schema/remedies.hpp"
#include "schema/topic_config.hpp"
#include "services/formats/csv_parser.hpp"
#include "services/formats/input_option_table.hpp"
#include "services/formats/record_format.hpp"

#include <algorithm>
#include <cctype>

namespace pessoa::formats {

namespace {

error bad_spec(std::string_view spec, size_t position, std::string why) {
  return {ec::invalid_argument, "format '" + show_literal(spec) + "', position "
                                    + std::to_string(position + 1) + ": " + std::move(why)};
}

} // namespace

bool is_valid_delimiter(char c) {
  auto byte = static_cast<unsigned char>(c);
  return byte > 0 && byte < 0x80 && std::isalnum(byte) == 0 && c != '"' && c != '\r' && c != '\n';
}

result<char> parse_delimiter(std::string_view text) {
  if (text == "\\t" || text == "tab") return '\t';
  if (text.size() == 1 && is_valid_delimiter(text.front())) return text.front();
  return error{ec::invalid_argument,
               pessoa::quoted(text) + " is not a delimiter: give one character such as ';' or '|', or tab"};
}

result<std::vector<std::string>> parse_column_names(std::string_view text) {
  csv_parser parser{',', 1};
  auto rest = text;
  const auto parsed = parser.parse_row(rest, true);
  if (!parsed || !*parsed || !rest.empty() || parser.row().width() == 0 || !is_utf8(text))
    return error{ec::invalid_argument,
                 pessoa::quoted(text) + " is not a list of names such as id,customer,amount"};
  std::vector<std::string> out;
  for (const auto& cell : parser.row().cells) {
    const auto name = trim_blanks(cell.text);
    if (!name.empty() && std::ranges::count(out, name) > 0)
      return error{ec::invalid_argument, "two columns would be named " + pessoa::quoted(name)};
    out.emplace_back(name);
  }
  return out;
}

result<totals_policy> parse_totals_policy(std::string_view text) {
  if (text == "keep") return totals_policy::keep;
  if (text == "skip") return totals_policy::skip;
  if (text == "refuse") return totals_policy::refuse;
  return error{ec::invalid_argument, pessoa::quoted(text) + " is not one of keep, skip, refuse"};
}

result<input_format> input_format::parse(std::string_view spec) {
  input_format out;
  if (spec == "json" || spec == "jsonl" || spec == "csv") {
    out.syntax_ = spec == "json" ? syntax::json : spec == "jsonl" ? syntax::jsonl : syntax::csv;
    return out;
  }
  PESSOA_TRY(auto pieces, parse_format(spec));
  for (size_t i = 0; i < pieces.size(); ++i) {
    auto& piece = pieces[i];
    if (piece.verb == 0) {
      (out.fields_.empty() ? out.lead_ : out.fields_.back().end) = piece.literal;
      continue;
    }
    if (piece.verb == 't')
      return bad_spec(spec, piece.position, "the topic is named on the command line, not in the input");
    if (piece.verb == 'o')
      return bad_spec(spec, piece.position, "offsets are given by the node, not by the input");
    if (out.reads(piece.verb))
      return bad_spec(spec, piece.position, std::string{"%"} + piece.verb + " is there already");
    if (!out.fields_.empty() && out.fields_.back().end.empty())
      return bad_spec(spec, piece.position,
                      std::string{"%"} + out.fields_.back().verb + " and %" + piece.verb
                          + " need text between them, such as \\t");
    out.fields_.push_back({piece.verb, {}});
  }
  if (out.fields_.empty())
    return bad_spec(spec, 0,
                    "there is no field; try '%v\\n', '%k\\t%v\\n', json, jsonl or csv (also for tabs)");
  if (out.fields_.back().end.empty())
    return bad_spec(spec, spec.size(), "a record must end with text; add \\n");
  auto& last = out.fields_.back().end;
  for (size_t i = 0; i + 1 < out.fields_.size(); ++i)
    out.in_order_ = out.in_order_ || out.fields_[i].end.find(last) != std::string::npos;
  out.in_order_ = out.in_order_ || out.lead_.find(last) != std::string::npos;
  return out;
}

bool input_format::reads(char verb) const {
  for (auto& f : fields_)
    if (f.verb == verb) return true;
  return false;
}

result<input_format> input_format::choose(const std::optional<input_format>& given,
                                          const input_options& options) {
  const auto text = [&](remedy_code code) { return remedy_text(code, options.wording); };
  if ((options.delimiter || options.header_line) && !(given && given->is(syntax::csv)))
    return error{ec::invalid_argument,
                 joined(text(remedy_code::delimiter), " and ", text(remedy_code::header_line), " need ",
                        text(remedy_code::format_csv))};
  const bool has_numbers =
      options.numbers
      || std::ranges::count(options.declared, column_type::number, &declared_column::type) > 0;
  if (has_numbers && !(given && given->is(syntax::csv)))
    return error{ec::invalid_argument,
                 joined(text(remedy_code::numbers_need), ' ', text(remedy_code::format_csv))};
  const auto option = [&](std::string_view flag) { return option_text(flag, options.wording); };
  for (const auto& [flag, is_given] : std::initializer_list<std::pair<std::string_view, bool>>{
           {"--columns", !options.column_names.empty()},
           {"--date-column", !options.declared.empty()},
           {"--decimal-mark", options.style.decimal_mark.has_value()},
           {"--currency", !options.style.currencies.empty()},
           {"--totals", options.totals.has_value()},
           {"--notes", options.notes.has_value()},
           {"--exact-cells", options.has_exact_cells}})
    if (is_given && !(given && given->is(syntax::csv)))
      return error{ec::invalid_argument, joined(option(flag), " needs ", text(remedy_code::format_csv))};
  if (!options.style.currencies.empty() && !has_numbers)
    return error{ec::invalid_argument, joined(option("--currency"), " needs ", option("--number-column"),
                                              " or ", option("--numbers"))};
  if (options.has_no_header && options.column_names.empty())
    return error{ec::invalid_argument, "a table without a header needs " + option("--columns")};
  if (!options.key_field) return given ? *given : parse("%v\\n");
  if (!given || given->is(syntax::json)) return parse("jsonl");
  if (given->is(syntax::text))
    return error{ec::invalid_argument,
                 text(remedy_code::key_field) + " needs JSON or CSV; a text format reads its key with %k"};
  return *given;
}

} // namespace pessoa::formats
