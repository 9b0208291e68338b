#include "services/expressions/record_query.hpp"

#include "schema/base/json_io.hpp"
#include "schema/base/result.hpp"
#include "schema/base/special_spaces.hpp"
#include "schema/base/text.hpp"
#include "schema/limits.hpp"
#include "schema/topic_config.hpp"
#include "services/expressions/operand_text.hpp"
#include "services/formats/json_members.hpp"
#include "services/program/json.hpp"

#include <sqlite3.h>

#include <algorithm>
#include <charconv>
#include <cmath>
#include <utility>

namespace pessoa::expressions {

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
std::string enclosed(const std::string& text) { return "(" + text + "\n)"; }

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
    out += is_name && string.find('\\') != string.npos ? json_io::print(json_io::parse<program::json>(string))
                                                       : std::string{string};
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

int run_on(sqlite3_stmt* statement, const client::received& record,
           const std::optional<std::string_view>& value) {
  sqlite3_reset(statement);
  bind_text(statement, 1, record.key);
  bind_text(statement, 2, value);
  sqlite3_bind_int64(statement, 3, record.timestamp_ms);
  bind_text(statement, 4, record.topic);
  return sqlite3_step(statement);
}

// -- the checking functions of checked_sql.hpp ---

using arguments = sqlite3_value**;
using outcome = converted_text::outcome;

std::string_view text_of(sqlite3_value* value) {
  const void* bytes =
      sqlite3_value_type(value) == SQLITE_BLOB ? sqlite3_value_blob(value) : sqlite3_value_text(value);
  return {static_cast<const char*>(bytes), static_cast<size_t>(sqlite3_value_bytes(value))};
}

template <class T>
int sign_of_order(const T& left, const T& right) {
  return left < right ? -1 : right < left ? 1 : 0;
}

void convert(sqlite3_context* context, arguments given) {
  if (sqlite3_value_type(given[0]) != SQLITE_TEXT) return sqlite3_result_value(context, given[0]);
  const auto to = static_cast<conversion>(sqlite3_value_int(given[1]));
  const auto converted = convert_text(text_of(given[0]), to);
  if (converted.is == outcome::integer) sqlite3_result_int64(context, converted.integer);
  if (converted.is == outcome::real) sqlite3_result_double(context, sqlite3_value_double(given[0]));
  if (converted.is == outcome::unchanged) sqlite3_result_value(context, given[0]);
  if (converted.is == outcome::refused)
    throw std::runtime_error{
        std::string{text_of(given[2])} + " gives the text " + pessoa::quoted(text_of(given[0]))
        + (to == conversion::truth ? " instead of true or false" : " instead of a number")};
}

using empty_text_sink = std::function<void(const std::string&)>;

void convert_noting(sqlite3_context* context, arguments given) {
  convert(context, given);
  auto& warn = *static_cast<empty_text_sink*>(sqlite3_user_data(context));
  if (!warn || sqlite3_value_type(given[0]) != SQLITE_TEXT || sqlite3_value_bytes(given[0]) > 0) return;
  const std::string source{text_of(given[2])};
  std::exchange(warn, nullptr)(
      source + " gives empty text, which counts as NULL and not as 0; write coalesce(" + source
      + ", 0) for 0, or nullif(" + source + ", '') for NULL without this warning");
}

// A long double holds every int64_t exactly on x86-64 and arm64.
long double widened(sqlite3_value* number) {
  if (sqlite3_value_type(number) == SQLITE_INTEGER)
    return static_cast<long double>(sqlite3_value_int64(number));
  return sqlite3_value_double(number);
}

std::optional<int> compare_text_with_number(sqlite3_value* text, sqlite3_value* number, comparison how,
                                            sqlite3_value* source) {
  const auto converted = convert_text(text_of(text), conversion::number);
  if (converted.is == outcome::null) return how == comparison::identity ? std::optional{1} : std::nullopt;
  if (converted.is == outcome::real) return sign_of_order(widened(text), widened(number));
  if (converted.is == outcome::integer)
    return sign_of_order(static_cast<long double>(converted.integer), widened(number));
  if (how == comparison::equality || how == comparison::identity) return 1;
  throw std::runtime_error{std::string{text_of(source)} + " compares the text "
                           + pessoa::quoted(text_of(text))
                           + " with a number (to order by bytes, CAST both sides AS TEXT)"};
}

std::optional<int> compare_texts(sqlite3_value* left, sqlite3_value* right, comparison how) {
  auto content = [](sqlite3_value* value) {
    const auto text = text_of(value);
    const bool is_json_string = sqlite3_value_subtype(value) == json_subtype && text.starts_with('"');
    return is_json_string ? text.substr(1, text.size() - 2) : text;
  };
  if (how == comparison::member_order || how == comparison::digits) {
    const auto a = types::split_number(content(left)), b = types::split_number(content(right));
    if (a && b) return compare_decimals(*a, *b);
    if (how == comparison::digits) return std::nullopt;
    if ((a && content(right).empty()) || (b && content(left).empty())) return std::nullopt;
  }
  return sign_of_order(text_of(left), text_of(right));
}

std::optional<int> order_of(arguments given) {
  const auto how = static_cast<comparison>(sqlite3_value_int(given[2]));
  const int left = sqlite3_value_type(given[0]), right = sqlite3_value_type(given[1]);
  if (how == comparison::digits && (left != SQLITE_TEXT || right != SQLITE_TEXT)) return std::nullopt;
  if (left == SQLITE_NULL || right == SQLITE_NULL)
    return how == comparison::identity ? std::optional{left == right ? 0 : 1} : std::nullopt;
  if (left == SQLITE_BLOB && right == SQLITE_BLOB) return sign_of_order(text_of(given[0]), text_of(given[1]));
  if (left == SQLITE_BLOB || right == SQLITE_BLOB) return left == SQLITE_BLOB ? 1 : -1;
  if (left == SQLITE_TEXT && right == SQLITE_TEXT) return compare_texts(given[0], given[1], how);
  if (left == SQLITE_TEXT) return compare_text_with_number(given[0], given[1], how, given[3]);
  if (right != SQLITE_TEXT) return sign_of_order(widened(given[0]), widened(given[1]));
  const auto reversed = compare_text_with_number(given[1], given[0], how, given[3]);
  return reversed ? std::optional{-*reversed} : std::nullopt;
}

void compare(sqlite3_context* context, arguments given) {
  if (const auto order = order_of(given)) sqlite3_result_int(context, *order);
}

// Of equals, SQLite's min() gives the last and its max() the first.
template <bool Greatest>
void choose_extreme(sqlite3_context* context, arguments given) {
  if (const auto order = order_of(given))
    sqlite3_result_value(context, given[(*order < 0) == Greatest ? 1 : 0]);
}

// Its statement is SELECT ?1 -> ?2, ?1 ->> ?2.
void find_member(sqlite3_context* context, arguments given) {
  if (sqlite3_value_type(given[0]) == SQLITE_NULL || sqlite3_value_type(given[1]) == SQLITE_NULL) return;
  auto* arrows = static_cast<sqlite3_stmt*>(sqlite3_user_data(context));
  std::string failure;
  auto finds = [&](std::string_view json, std::string_view path) {
    sqlite3_reset(arrows);
    bind_text(arrows, 1, json);
    bind_text(arrows, 2, path);
    if (sqlite3_step(arrows) == SQLITE_ROW) return sqlite3_column_type(arrows, 0) != SQLITE_NULL;
    failure = sqlite3_errmsg(sqlite3_db_handle(arrows));
    return false;
  };
  const auto json = text_of(given[0]), name = text_of(given[1]);
  std::string whole;
  if (!finds(json, full_json_path(name))) {
    if (!finds(json, "$")) throw std::runtime_error{failure};
    whole = text_of(sqlite3_column_value(arrows, 0));
    const auto members =
        whole.starts_with('{') ? formats::json_members(whole) : std::vector<formats::json_member>{};
    const auto member = std::ranges::find(members, name, &formats::json_member::name);
    if (member == members.end() || !finds(member->text, "$")) {
      // A name such as $ref may be missing like any other, but this is meant as a path.
      if (!failure.empty() && (name.starts_with("$.") || name.starts_with("$[")))
        throw std::runtime_error{failure};
      return;
    }
  }
  sqlite3_result_value(context, sqlite3_column_value(arrows, sqlite3_value_int(given[2]) != 0 ? 0 : 1));
}

// No exception may pass through SQLite.
template <void (*Function)(sqlite3_context*, arguments)>
void guarded(sqlite3_context* context, int, arguments given) {
  try {
    Function(context, given);
  } catch (const std::exception& e) {
    sqlite3_result_error(context, e.what(), -1);
  }
}

bool add_checking_functions(sqlite3* database, sqlite3_stmt* arrows, empty_text_sink* warn) {
  auto add = [&](const char* name, int count, void (*function)(sqlite3_context*, int, arguments),
                 void* data = nullptr) {
    return sqlite3_create_function(database, name, count, SQLITE_UTF8 | SQLITE_DETERMINISTIC | SQLITE_SUBTYPE,
                                   data, function, nullptr, nullptr)
           == SQLITE_OK;
  };
  return add("pessoa_convert", 3, guarded<convert>) && add("pessoa_compare", 4, guarded<compare>)
         && add("pessoa_min", 4, guarded<choose_extreme<false>>)
         && add("pessoa_max", 4, guarded<choose_extreme<true>>)
         && add("pessoa_member", 3, guarded<find_member>, arrows)
         && add("pessoa_convert_noting", 3, guarded<convert_noting>, warn);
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

std::string key_of_tombstone(const sql_value& value, const column_uses& uses, const std::string& flag) {
  auto key = bytes_of(value, flag);
  if (key && (uses.reads_key || !uses.needs_value())) return std::move(*key);
  throw std::runtime_error{
      "the tombstone has no key after " + flag
      + ", so it would delete nothing (leave tombstones out with the condition value IS NOT NULL AND ..., "
        "or compute the new key from key, as in key->>'id')"};
}

void record_query::closer::operator()(sqlite3* database) const { sqlite3_close(database); }
void record_query::closer::operator()(sqlite3_stmt* statement) const { sqlite3_finalize(statement); }

// Without the LIMIT, SQLite copies the condition into the subquery with its terms reversed, and evaluates it twice.
client::result<record_query::statement>
record_query::compile(const std::string& columns, const std::string& condition, bool keeps_order) const {
  const auto sql = "SELECT " + columns + " FROM (SELECT ?1 AS key, ?2 AS value, ?3 AS timestamp, ?4 AS topic"
                   + (keeps_order ? " LIMIT 1" : "") + ") WHERE " + condition;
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

client::result<void> record_query::open() {
  // The statistics take a global lock for each allocation.
  [[maybe_unused]] static const int configured = sqlite3_config(SQLITE_CONFIG_MEMSTATUS, 0);
  sqlite3* raw = nullptr;
  const int status = sqlite3_open_v2(":memory:", &raw, SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX, nullptr);
  database_.reset(raw);
  if (status != SQLITE_OK)
    return {ec::internal, std::string{"SQLite cannot start: "} + sqlite3_errstr(status)};
  sqlite3_db_config(raw, SQLITE_DBCONFIG_DQS_DML, 0, nullptr); // "word" is never a string
  sqlite3_limit(raw, SQLITE_LIMIT_LENGTH, static_cast<int>(message_bytes_max));
  sqlite3_set_authorizer(raw, authorize, nullptr);
  sqlite3_stmt* arrows = nullptr;
  sqlite3_prepare_v2(raw, "SELECT ?1 -> ?2, ?1 ->> ?2", -1, &arrows, nullptr);
  find_member_.reset(arrows);
  if (arrows == nullptr || !add_checking_functions(raw, arrows, &warn_of_empty_))
    return {ec::internal, std::string{"SQLite cannot start: "} + sqlite3_errmsg(raw)};
  return {};
}

// Gives the expression as it was written, with a warning, if it cannot be checked.
client::result<rewritten_expression> record_query::add_checks(const expression& given) {
  // As a condition it can be neither a list nor an aggregate.
  const auto alone = compile(enclosed(given.text), enclosed(given.text));
  if (!alone || sqlite3_column_count(alone->get()) != 1) {
    client::error refusal{ec::invalid_argument,
                          given.flag + ": "
                              + (alone ? "it is more than one expression" : alone.error().message)};
    refusal.hint = "write one SQLite expression over key, value, timestamp and topic, such as "
                   "value->>'shop' = 'Porto'";
    if (const auto space = name_special_space(given.text))
      refusal.hint = "it has " + *space + "; outside a string, replace that with an ordinary space";
    return refusal;
  }
  auto checked = rewrite_expression(given.text, given.use);
  if (checked && !compile(enclosed(checked->sql), enclosed(checked->sql)))
    checked = pessoa::error{ec::invalid_argument, "it is nested too deeply"};
  if (!checked)
    warnings_.push_back(given.flag + " runs without checks, because " + checked.error().message
                        + "; text in it is greater than any number unless you CAST it");
  auto out = checked ? std::move(*checked) : rewritten_expression{given.text, {}};
  const auto lower = lower_case(given.text + out.sql);
  extracts_text_ =
      extracts_text_ || lower.find("->>") != lower.npos || lower.find("json_extract") != lower.npos;
  return out;
}

client::result<std::shared_ptr<record_query>>
record_query::prepare(const std::vector<expression>& columns, const std::optional<expression>& condition) {
  auto query = std::make_shared<record_query>();
  PESSOA_CHECK(query->open());
  std::string list;
  for (const auto& each : columns) {
    PESSOA_TRY(const auto column, query->add_checks(each));
    list += enclosed(column.sql) + ", ";
  }
  rewritten_expression where{"1", {}};
  if (condition) {
    PESSOA_TRY(where, query->add_checks({condition->flag, condition->text, expression_use::condition}));
  }
  PESSOA_TRY(query->select_, query->compile(list + "1", enclosed(where.sql), !where.terms.empty()));
  for (const auto& term : where.terms) {
    PESSOA_TRY(auto alone, query->compile("1", enclosed(term)));
    query->terms_.push_back(std::move(alone));
  }
  return query;
}

bool record_query::evaluate(const client::received& record) {
  auto value = record.value;
  const bool has_escapes = value && (value->find("\\u") != value->npos || value->find("\\/") != value->npos);
  if (has_escapes && json_io::is_valid(*value)) value = normalised_ = normalise_json(*value, extracts_text_);
  const int status = run_on(select_.get(), record, value);
  if (status == SQLITE_ROW || status == SQLITE_DONE) return status == SQLITE_ROW;
  const std::string failure = sqlite3_errmsg(database_.get());
  for (const auto& term : terms_)
    if (run_on(term.get(), record, value) == SQLITE_DONE) return false;
  throw std::runtime_error{failure};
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
    return sql_text{text_of(value), sqlite3_value_subtype(value) == json_subtype};
  }
}

} // namespace pessoa::expressions
