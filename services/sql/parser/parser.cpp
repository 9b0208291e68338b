#include "services/sql/parser/parser.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"
#include "schema/base/utf8.hpp"
#include "services/sql/parser/parse_tree.hpp"

#include <pg_query.h>

#include <memory>

namespace pessoa::sql {

namespace {

using parse_tree::position_of;
using parse_tree::refuse;
using parse_tree::tokens_max;

constexpr size_t statement_bytes_max = 256 << 10;

template <class Result, void (*Free)(Result)>
struct owned_result {
  explicit owned_result(Result given) : held(given) {}
  owned_result(const owned_result&) = delete;
  owned_result& operator=(const owned_result&) = delete;
  ~owned_result() { Free(held); }
  Result held;
};

template <class Message>
auto unpack(const ProtobufCMessageDescriptor& descriptor, const PgQueryProtobuf& packed) {
  auto release = [](Message* message) { protobuf_c_message_free_unpacked(&message->base, nullptr); };
  std::unique_ptr<Message, decltype(release)> out{
      reinterpret_cast<Message*>(protobuf_c_message_unpack(&descriptor, nullptr, packed.len,
                                                           reinterpret_cast<const uint8_t*>(packed.data))),
      release};
  if (!out) refuse(0, "the parser's result cannot be read", "simplify the statement");
  return out;
}

// The library counts characters from 1.
[[noreturn]] void refuse_syntax(const PgQueryError& error, std::string_view whole,
                                const statement_text& text) {
  constexpr size_t message_characters_max = 200;
  const auto position = first_characters(whole, position_of(error.cursorpos - 1)).size();
  const std::string_view message{error.message};
  throw refusal{
      position,
      std::string{first_characters(message.substr(0, message.find_first_of("\r\n")), message_characters_max)},
      text.suggest_form(position)};
}

// Word processors and web pages put these in the place of ASCII. PostgreSQL's scanner takes all but the last for letters,
// so that a constant or a whole comparison would become the name of a member, which is NULL.
void refuse_lookalikes(const statement_text::token& token) {
  struct lookalikes {
    std::vector<std::string_view> characters;
    const char *kind, *remedy;
  };
  for (const auto& [characters, kind, remedy] :
       {lookalikes{{"\u00a0", "\u2002", "\u2003", "\u2007", "\u2009", "\u200b", "\u202f", "\u3000", "\ufeff"},
                   "a special space, such as a no-break space",
                   "replace it with an ordinary space"},
        lookalikes{{"–", "—", "−", "×", "≤", "≥", "≠"},
                   "no operator",
                   "write - * <= >= or <>; a name that has it needs double quotes"},
        lookalikes{{"‘", "’", "“", "”", "„", "«", "»", "´", "`"},
                   "no quotation mark of SQL",
                   "write text in straight single quotes, and names in straight double quotes: \"my-name\" = "
                   "'text'"}})
    for (const auto character : characters)
      if (const auto at = token.text.find(character); at != std::string_view::npos)
        throw refusal{token.position + at, joined("'", character, "' is ", kind), remedy};
}

statement_text scan(const std::string& text) {
  if (text.size() > statement_bytes_max)
    refuse(0, joined("the statement has more than ", statement_bytes_max, " bytes"), "shorten it");
  if (!is_utf8(text) || text.find('\0') != std::string::npos)
    refuse(0, "the statement is not text in UTF-8", "save it as UTF-8");
  const owned_result<PgQueryScanResult, pg_query_free_scan_result> scanned{pg_query_scan(text.c_str())};
  if (scanned.held.error != nullptr) refuse_syntax(*scanned.held.error, text, {text, {}});
  const auto list = unpack<PgQuery__ScanResult>(pg_query__scan_result__descriptor, scanned.held.pbuf);
  std::vector<statement_text::token> tokens;
  for (const auto* each : std::span{list->tokens, list->n_tokens}) {
    if (each->token == PG_QUERY__TOKEN__SQL_COMMENT || each->token == PG_QUERY__TOKEN__C_COMMENT) continue;
    if (tokens.size() == tokens_max)
      refuse(each->start, joined("the statement has more than ", tokens_max, " tokens"),
             "shorten it; a long list of values can be a table that the query joins");
    const auto begin = std::min(position_of(each->start), text.size());
    tokens.push_back({begin, std::string_view{text}.substr(begin, position_of(each->end - each->start)),
                      each->keyword_kind >= PG_QUERY__KEYWORD_KIND__TYPE_FUNC_NAME_KEYWORD});
    if (each->token == PG_QUERY__TOKEN__Op
        || (each->token == PG_QUERY__TOKEN__IDENT && !tokens.back().text.starts_with('"')))
      refuse_lookalikes(tokens.back());
  }
  return {text, std::move(tokens)};
}

void parse_into(statement& out, const types::time_zone& zone) {
  const auto text = scan(out.text);
  const owned_result<PgQueryProtobufParseResult, pg_query_free_protobuf_parse_result> parsed{
      pg_query_parse_protobuf(out.text.c_str())};
  if (parsed.held.error != nullptr) refuse_syntax(*parsed.held.error, out.text, text);
  parse_tree::translate_statement(
      *unpack<PgQuery__ParseResult>(pg_query__parse_result__descriptor, parsed.held.parse_tree), text, zone,
      out);
}

} // namespace

std::string join_tokens(const std::string& text) {
  const auto scanned = scan(text);
  std::string out;
  for (const auto& each : scanned.tokens())
    if (each.text != ";") out.append(each.text) += ' ';
  return out;
}

client::result<statement> parse_statement(std::string text, const types::time_zone& zone) {
  statement out{{}, std::move(text)};
  try {
    parse_into(out, zone);
    if (out.select.empty()) refuse(0, "the select list is empty", "write SELECT * FROM topic");
  } catch (const refusal& why) {
    return explain(why, out);
  }
  return out;
}

client::result<statement> parse_condition(std::string text, const std::string& topic) {
  constexpr std::string_view prefix = "SELECT WHERE ";
  statement out{{}, joined(prefix, text), prefix.size()};
  try {
    parse_into(out, {});
    if (!out.select.empty() || !out.group_by.empty() || out.having || !out.order_by.empty() || out.limit
        || out.offset)
      refuse(0, "a condition has no further clauses", "write one such as: amount > 100 AND land = 'PT'");
  } catch (const refusal& why) {
    return explain(why, out);
  }
  out.sources.push_back({.topic = topic, .alias = "", .read_as = source_syntax::reading::changes});
  return out;
}

client::result<statement> parse_selection(const std::string& text) {
  constexpr std::string_view prefix = "SELECT ";
  statement out{{}, text};
  try {
    const auto scanned = scan(text);
    const auto first = scanned.tokens().empty() ? "" : lower_case(scanned.tokens().front().text);
    if (first != "select" && first != "insert" && first != "with")
      out = {{}, joined(prefix, text), prefix.size()};
    parse_into(out, {});
    if (out.select.empty()) refuse(0, "the select list is empty", "to keep whole records, begin with *");
  } catch (refusal& why) {
    if (std::exchange(why.suits_duckdb, false) && why.remedy.empty())
      why.remedy = "let continuous queries compute it, and read the topic of their results";
    return explain(why, out);
  }
  out.duckdb_command.clear();
  return out;
}

// Behind a dot, a keyword is a name.
std::string to_sql(const member_path& path) {
  constexpr size_t keyword_bytes_max = 63;
  auto text = to_text(path);
  if (path.empty() || path.front().index || text.starts_with('"')) return text;
  const auto& first = path.front().name;
  if (first.size() > keyword_bytes_max || !scan(first).tokens().front().is_reserved) return text;
  return joined('"', first, '"', text.substr(first.size()));
}

} // namespace pessoa::sql
