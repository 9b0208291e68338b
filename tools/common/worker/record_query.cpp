#include "tools/common/worker/record_query.hpp"

#include "schema/base/result.hpp"
#include "schema/base/text.hpp"
#include "schema/limits.hpp"
#include "tools/common/program/json.hpp"

#include <sqlite3.h>

#include <algorithm>
#include <charconv>
#include <cmath>

namespace pessoa::cli {

namespace {

constexpr unsigned json_subtype = 'J';
constexpr int record_parameters = 4;

int authorize(void*, int action, const char*, const char* name, const char*, const char*) {
  if (action == SQLITE_SELECT) return SQLITE_OK;
  const bool loads_code =
      action == SQLITE_FUNCTION
      && (sqlite3_stricmp(name, "load_extension") == 0 || sqlite3_stricmp(name, "fts3_tokenizer") == 0);
  return action == SQLITE_FUNCTION && !loads_code ? SQLITE_OK : SQLITE_DENY;
}

// The line break ends a comment in it.
std::string enclosed(const expression& given) { return "(" + given.text + "\n)"; }

// SQLite does not find a member whose name has escapes, so names are written without; and it cuts a string at \u0000.
std::string normalise_json(std::string_view text, bool extracts_text) {
  std::string out;
  for (size_t at = 0; at < text.size();) {
    if (text[at] != '"') {
      out += text[at++];
      continue;
    }
    auto end = at + 1;
    for (; text.at(end) != '"'; end += text[end] == '\\' ? 2 : 1)
      if (extracts_text && text.substr(end).starts_with("\\u0000"))
        throw std::runtime_error{"it has \\u0000, where SQLite would cut the string"};
    const auto string = text.substr(at, ++end - at);
    const auto next = text.find_first_not_of(" \t\r\n", end);
    const bool is_name = next != text.npos && text[next] == ':';
    out += is_name && string.find('\\') != string.npos ? json::parse(string).dump() : std::string{string};
    at = end;
  }
  return out;
}

void bind_text(sqlite3_stmt* statement, int index, const std::optional<std::string_view>& text) {
  if (text)
    sqlite3_bind_text64(statement, index, text->empty() ? "" : text->data(), text->size(), SQLITE_STATIC,
                        SQLITE_UTF8);
  else
    sqlite3_bind_null(statement, index);
}

} // namespace

std::optional<std::string> bytes_of(const sql_value& value, const std::string& flag) {
  if (const auto* text = std::get_if<sql_text>(&value)) return std::string{text->bytes};
  if (const auto* whole = std::get_if<int64_t>(&value)) return std::to_string(*whole);
  const auto* real = std::get_if<double>(&value);
  if (real == nullptr) return std::nullopt;
  if (!std::isfinite(*real)) throw std::runtime_error{flag + " gives an infinite number"};
  char text[32];
  return std::string{text, std::to_chars(text, text + sizeof text, *real).ptr};
}

void record_query::closer::operator()(sqlite3* database) const { sqlite3_close(database); }
void record_query::closer::operator()(sqlite3_stmt* statement) const { sqlite3_finalize(statement); }

client::result<record_query::statement> record_query::compile(const std::string& columns,
                                                              const std::string& condition) const {
  const auto sql = "SELECT " + columns
                   + " FROM (SELECT ?1 AS key, ?2 AS value, ?3 AS timestamp, ?4 AS topic) WHERE " + condition;
  sqlite3_stmt* raw = nullptr;
  const char* rest = nullptr;
  const int status = sqlite3_prepare_v2(database_.get(), sql.c_str(), -1, &raw, &rest);
  statement compiled{raw};
  if (status != SQLITE_OK) return {ec::invalid_argument, sqlite3_errmsg(database_.get())};
  if (*rest != '\0') return {ec::invalid_argument, "it is more than one expression"};
  if (sqlite3_bind_parameter_count(raw) != record_parameters)
    return {ec::invalid_argument, "it has a parameter"};
  return compiled;
}

client::result<std::shared_ptr<record_query>>
record_query::prepare(const std::vector<expression>& columns, const std::optional<expression>& condition) {
  auto query = std::make_shared<record_query>();
  sqlite3* raw = nullptr;
  const int status = sqlite3_open_v2(":memory:", &raw, SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX, nullptr);
  query->database_.reset(raw);
  if (status != SQLITE_OK)
    return {ec::internal, std::string{"SQLite cannot start: "} + sqlite3_errstr(status)};
  sqlite3_db_config(raw, SQLITE_DBCONFIG_DQS_DML, 0, nullptr); // "word" is never a string
  sqlite3_limit(raw, SQLITE_LIMIT_LENGTH, static_cast<int>(message_bytes_max));
  sqlite3_set_authorizer(raw, authorize, nullptr);

  auto all = columns;
  if (condition) all.push_back(*condition);
  for (const auto& each : all) {
    // As a condition it can be neither a list nor an aggregate.
    const auto alone = query->compile(enclosed(each), enclosed(each));
    if (!alone || sqlite3_column_count(alone->get()) != 1) {
      client::error refusal{ec::invalid_argument,
                            each.flag + ": "
                                + (alone ? "it is more than one expression" : alone.error().message)};
      refusal.hint = "write one SQLite expression over key, value, timestamp and topic, such as "
                     "value->>'shop' = 'Porto'";
      return refusal;
    }
    const auto lower = lower_case(each.text);
    query->extracts_text_ =
        query->extracts_text_ || lower.find("->>") != lower.npos || lower.find("json_extract") != lower.npos;
  }
  std::string list;
  for (const auto& each : columns)
    list += enclosed(each) + ", ";
  PESSOA_TRY(query->select_, query->compile(list + "1", condition ? enclosed(*condition) : "1"));
  return query;
}

bool record_query::evaluate(const client::received& record) {
  auto* select = select_.get();
  sqlite3_reset(select);
  auto value = record.value;
  const bool has_escapes = value && (value->find("\\u") != value->npos || value->find("\\/") != value->npos);
  if (has_escapes && json::accept(*value)) value = normalised_ = normalise_json(*value, extracts_text_);
  bind_text(select, 1, record.key);
  bind_text(select, 2, value);
  sqlite3_bind_int64(select, 3, record.timestamp_ms);
  bind_text(select, 4, record.topic);
  const int status = sqlite3_step(select);
  if (status != SQLITE_ROW && status != SQLITE_DONE)
    throw std::runtime_error{sqlite3_errmsg(database_.get())};
  return status == SQLITE_ROW;
}

sql_value record_query::column(size_t index) const {
  auto* value = sqlite3_column_value(select_.get(), static_cast<int>(index));
  switch (sqlite3_value_type(value)) {
  case SQLITE_NULL:
    return {};
  case SQLITE_INTEGER:
    return static_cast<int64_t>(sqlite3_value_int64(value));
  case SQLITE_FLOAT:
    return sqlite3_value_double(value);
  default:
    const auto* bytes = static_cast<const char*>(sqlite3_value_blob(value));
    return sql_text{{bytes, static_cast<size_t>(sqlite3_value_bytes(value))},
                    sqlite3_value_subtype(value) == json_subtype};
  }
}

} // namespace pessoa::cli
