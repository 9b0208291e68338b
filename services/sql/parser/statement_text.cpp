#include "services/sql/parser/statement_text.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/printable.hpp"
#include "schema/base/text.hpp"
#include "schema/base/utf8.hpp"

#include <algorithm>

namespace pessoa::sql {

namespace {

// The parser cuts a name after the last character that fits 63 bytes.
constexpr size_t cut_name_bytes_min = 60;
constexpr size_t shown_characters_max = 60; // on each side of a position
constexpr std::string_view clause_words[] = {"from", "where", "union", "order", "limit", "offset"};

// None if the parser would not give the token as `folded`.
std::optional<std::string> spell(std::string_view token, std::string_view folded) {
  std::string name;
  const bool is_quoted = token.size() >= 2 && token.front() == '"';
  if (is_quoted)
    for (size_t i = 1; i + 1 < token.size(); i += token[i] == '"' ? 2 : 1)
      name += token[i];
  else
    name = token;
  const auto whole = is_quoted ? name : lower_case(name);
  if (whole != folded && (folded.size() < cut_name_bytes_min || !whole.starts_with(folded)))
    return std::nullopt;
  return name;
}

std::string note_for_duckdb(std::string_view statement) {
  const auto lower = lower_case(statement);
  std::string out;
  for (const auto& [ours, theirs] :
       {std::pair{"to_char(", "strftime"}, {"to_date(", "strptime"}, {"to_number(", "a cast"}})
    if (lower.find(ours) != std::string::npos)
      out += joined(out.empty() ? ", where you must write " : " and ", theirs, " for ", ours, ')');
  return out;
}

} // namespace

client::error explain(const refusal& why, const statement& refused) {
  const auto text = std::string_view{refused.text}.substr(refused.hidden_bytes);
  const auto position =
      std::clamp(why.position, refused.hidden_bytes, refused.text.size()) - refused.hidden_bytes;
  auto before = text.substr(0, position), after = text.substr(position);
  const auto line = std::ranges::count(before, '\n') + 1;
  before.remove_prefix(before.rfind('\n') + 1);
  after = after.substr(0, after.find_first_of("\r\n"));
  const auto column = count_characters(before);
  const auto shown = [](std::string_view part) {
    std::string out{part};
    std::ranges::replace(out, '\t', ' ');
    return printable(out);
  };
  const auto left = shown(skip_characters(before, column - std::min(column, shown_characters_max)));
  const auto excerpt = left + shown(first_characters(after, shown_characters_max));
  client::error out{ec::invalid_argument, joined("line ", line, ", column ", column + 1, ": ", why.message)};
  if (!excerpt.empty())
    out.message += joined("\n    ", excerpt, "\n    ", std::string(count_characters(left), ' '), '^');
  out.hint = why.remedy;
  if (!why.suits_duckdb) return out;
  if (!refused.duckdb_command.empty())
    out.hint += joined(out.hint.empty() ? "" : "; or ", "hand the records to DuckDB", note_for_duckdb(text),
                       " (add your flags for the cluster and for decoding):\n    ", refused.duckdb_command);
  else if (refused.hidden_bytes == 0 && !refused.target && text.find('[') != text.npos)
    out.hint += joined(out.hint.empty() ? "" : "; or ",
                       "export the records with --output csv for DuckDB, and write x[0] there as x->>0");
  else if (out.hint.empty())
    out.hint = refused.hidden_bytes > 0
                   ? "compare the record's own members with constants"
                   : "let another INSERT write the inner result to a topic, and read that topic";
  return out;
}

std::vector<statement_text::token>::const_iterator statement_text::first_from(size_t position) const {
  return std::partition_point(tokens_.begin(), tokens_.end(),
                              [position](const token& each) { return each.position < position; });
}

std::string statement_text::spelling(std::string_view folded, size_t& position) const {
  for (auto at = first_from(position); at != tokens_.end(); ++at)
    if (auto name = spell(at->text, folded)) {
      position = at->position + 1;
      return std::move(*name);
    }
  return std::string{folded};
}

std::string statement_text::alias_spelling(std::string_view folded, size_t position) const {
  int depth = 0;
  for (auto at = first_from(position); at != tokens_.end(); ++at) {
    depth += at->text == "(" ? 1 : at->text == ")" ? -1 : 0;
    const auto next = at + 1;
    const bool ends_item =
        next == tokens_.end() || next->text == "," || next->text == ";" || next->text == ")"
        || (next->is_reserved && std::ranges::contains(clause_words, lower_case(next->text)));
    if (auto name = depth == 0 && ends_item ? spell(at->text, folded) : std::nullopt) return std::move(*name);
  }
  return spelling(folded, position);
}

size_t statement_text::find(std::string_view word, size_t position) const {
  for (auto at = first_from(position); at != tokens_.end(); ++at)
    if (lower_case(at->text) == word) return at->position;
  return 0;
}

size_t statement_text::find_list_after(std::string_view folded, size_t position) const {
  for (auto at = first_from(position); at != tokens_.end(); ++at)
    if (at != tokens_.begin() && at->text == "(" && spell((at - 1)->text, folded)) return at->position;
  return position;
}

std::string_view statement_text::token_at(size_t position) const {
  const auto at = first_from(position);
  return at == tokens_.end() ? std::string_view{} : at->text;
}

std::string statement_text::suggest_form(size_t position) const {
  constexpr std::string_view topic_characters =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
  position = std::min(position, text_.size());
  const auto begin = text_.substr(0, position).find_last_not_of(topic_characters) + 1;
  const auto word = text_.substr(begin, text_.find_first_not_of(topic_characters, position) - begin);
  const auto at = first_from(begin);
  const auto previous = at == tokens_.begin() ? std::string{} : lower_case((at - 1)->text);
  if (!word.empty() && (previous == "from" || previous == "join" || previous == "into" || previous == "("))
    return joined("if ", word, " is a name, write it in double quotes: \"", word, '"');
  if (lower_case(word) == "limit") return "write LIMIT 10; as a name it needs double quotes: \"limit\"";
  if (at != tokens_.end() && at->is_reserved)
    return joined(at->text, " is a keyword; as a name it needs double quotes: \"", at->text, '"');
  return "write PostgreSQL's syntax, such as: SELECT name, \"order\" FROM \"my-topic\" WHERE land = 'PT'";
}

} // namespace pessoa::sql
