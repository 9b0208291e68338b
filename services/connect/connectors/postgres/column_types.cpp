#include "services/connect/connectors/postgres/column_types.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/result.hpp"

#include <algorithm>
#include <climits>

namespace pessoa::connect {

namespace {

// "timestamp(3) with time zone[]" has the name "timestamp with time zone" and the modifiers "(3)".
struct type_parts {
  std::string name, modifiers;
  bool is_array = false;
  bool is_plain = true; // outside double quotes it has no comment, string or semicolon

  explicit type_parts(std::string_view text) : is_array(text.ends_with("[]")) {
    if (is_array) text.remove_suffix(2);
    bool is_quoted = false, in_modifiers = false;
    for (const char c : text) {
      is_quoted = is_quoted != (c == '"');
      in_modifiers = in_modifiers || (c == '(' && !is_quoted);
      (in_modifiers ? modifiers : name) += c;
      in_modifiers = in_modifiers && c != ')';
      const std::string_view allowed = in_modifiers ? "(,-" : "\"_ .)";
      is_plain = is_plain && c != '\0'
                 && ((is_quoted && !in_modifiers) || std::isalnum(static_cast<unsigned char>(c)) != 0
                     || allowed.find(c) != allowed.npos);
    }
    is_plain = is_plain && !is_quoted && modifiers.find("--") == modifiers.npos;
  }

  // The digits after the decimal point, of a number or a time.
  [[nodiscard]] int scale() const {
    if (modifiers.empty()) return name == "numeric" ? INT_MAX : 6;
    return std::atoi(modifiers.c_str() + (name == "numeric" ? modifiers.find(',') : 0) + 1);
  }
  [[nodiscard]] bool is_integer() const {
    return name == "smallint" || name == "integer" || name == "bigint";
  }
  [[nodiscard]] bool is_string() const { return name == "text" || name == "character varying"; }
  // Of a string.
  [[nodiscard]] int length() const { return modifiers.empty() ? INT_MAX : std::atoi(modifiers.c_str() + 1); }
};

// Empty if the server has no such type.
result<std::string> local_name(pg_connection& server, const std::string& type) {
  const type_parts given{type};
  if (!given.is_plain) return std::string{};
  const auto found =
      server.query("SELECT format_type(oid, -1), typnamespace = 'pg_catalog'::regnamespace FROM pg_type "
                   "WHERE oid = to_regtype($1) AND typtype <> 'p'",
                   {type});
  if (!found && found.error().code == ec::disconnected) return found.error();
  if (!found || found->size() == 0) return std::string{};
  if (found->flag(0, 1) && (!given.modifiers.empty() || type.starts_with("interval"))) return type;
  const type_parts local{found->view(0, 0)};
  return local.name + given.modifiers + (local.is_array ? "[]" : "");
}

bool keeps_elements(const type_parts& to, const type_parts& from) {
  if (to.name == from.name) {
    const bool has_scale = to.name == "numeric" || to.name.starts_with("time") || to.name == "interval";
    return to.modifiers.empty() || to.modifiers == from.modifiers || to.name == "bit varying"
           || (has_scale && to.scale() >= from.scale());
  }
  if (to.is_integer()) return from.is_integer() || from.name == "numeric";
  if (to.name == "numeric")
    return from.is_integer()
               ? to.scale() >= 0
               : to.modifiers.empty() && (from.name == "real" || from.name == "double precision");
  if (to.name == "double precision")
    return from.name == "real" || from.name == "smallint" || from.name == "integer";
  if (to.name == "interval") return to.modifiers.empty() && from.name.starts_with("interval");
  if (to.name == "real") return from.name == "smallint";
  if (to.name.starts_with("timestamp")) return from.name == "date";
  return to.name.starts_with("json") && from.name.starts_with("json");
}

// As format_type() prints them. Each also has an array type.
constexpr std::string_view sortable_types[] = {"boolean",
                                               "smallint",
                                               "integer",
                                               "bigint",
                                               "numeric",
                                               "real",
                                               "double precision",
                                               "text",
                                               "bpchar",
                                               "bytea",
                                               "uuid",
                                               "date",
                                               "time without time zone",
                                               "time with time zone",
                                               "timestamp without time zone",
                                               "timestamp with time zone",
                                               "interval",
                                               "jsonb",
                                               "inet",
                                               "cidr",
                                               "macaddr",
                                               "macaddr8",
                                               "bit varying",
                                               "oid",
                                               "pg_lsn",
                                               "tsvector",
                                               "tsquery",
                                               "int4range",
                                               "int8range",
                                               "numrange",
                                               "daterange",
                                               "tsrange",
                                               "tstzrange"};
constexpr std::string_view unsortable_types[] = {"json", "xml",  "point",   "line",  "lseg",
                                                 "box",  "path", "polygon", "circle"};

// The closed list's entry for a type; empty if it has none.
std::string listed_type(std::string_view type, bool is_in_key) {
  const type_parts given{type};
  const std::string_view name = given.name == "character varying" ? "text"
                                : given.name == "character"       ? "bpchar"
                                : given.name == "bit"             ? "bit varying"
                                                                  : std::string_view{given.name};
  const auto* brackets = given.is_array ? "[]" : "";
  for (const auto listed : sortable_types)
    if (listed == name) return joined(listed, brackets);
  for (const auto listed : unsortable_types)
    if (listed == name && !is_in_key) return joined(listed, brackets);
  return {};
}

// Empty for a kind whose values are not scalars of JSON.
std::string scalar_type_for(const types::data_type& described, bool is_in_key) {
  using kind = types::data_kind;
  switch (described.kind) {
  case kind::boolean:
    return "boolean";
  case kind::integer:
    return described.bits == 16 ? "smallint" : described.bits == 32 ? "integer" : "bigint";
  case kind::decimal:
    return "numeric";
  case kind::floating:
    return described.bits == 32 ? "real" : "double precision";
  case kind::text:
    return described.is_padded ? "bpchar" : "text";
  case kind::bytes:
    return "bytea";
  case kind::uuid:
    return "uuid";
  case kind::date:
    return "date";
  case kind::time:
    return "time without time zone";
  case kind::timestamp:
    return described.has_zone ? "timestamp with time zone" : "timestamp without time zone";
  case kind::interval:
    return "interval";
  case kind::enumeration:
    return "text";
  case kind::other: {
    auto listed = listed_type(described.name, is_in_key);
    return listed.empty() ? "text" : listed;
  }
  default:
    return {};
  }
}

// Each holds the values of those before it.
const std::vector<std::string_view> widening_types[] = {
    {"smallint", "integer", "bigint", "numeric"},
    {"smallint", "real", "double precision", "numeric"},
    {"integer", "double precision"},
    {"date", "timestamp without time zone", "timestamp with time zone"}};

} // namespace

// jsonb would reorder members and respell numbers, but json has no index.
std::string type_for(const types::data_type& described, bool is_in_key) {
  if (auto scalar = scalar_type_for(described, is_in_key); !scalar.empty()) return scalar;
  if (described.kind == types::data_kind::list && !described.parts.empty())
    if (const auto element = scalar_type_for(described.parts.front().type, is_in_key);
        !element.empty() && !element.ends_with("[]"))
      return element + "[]";
  return is_in_key ? "jsonb" : "json";
}

std::string common_type(const std::string& present, const std::string& wanted) {
  if (present == wanted || present == "json" || present == "jsonb" || listed_type(present, false) != present)
    return present;
  const type_parts from{present}, to{wanted};
  if (from.is_array != to.is_array) return "text";
  if (from.is_array) return common_type(from.name, to.name) + "[]";
  for (const auto& types : widening_types)
    if (const auto first = std::ranges::find(types, present), second = std::ranges::find(types, wanted);
        first != types.end() && second != types.end())
      return std::string{*std::max(first, second)};
  const auto is_number = [](const type_parts& type) {
    return type.is_integer() || type.name == "real" || type.name == "double precision";
  };
  return is_number(from) && is_number(to) ? "numeric" : "text";
}

result<table_description> with_local_types(pg_connection& server, table_description described) {
  std::map<std::string, std::string> names;
  for (auto& column : described.columns) {
    for (const auto& type : {column.type, column.fallback}) {
      if (names.contains(type)) continue;
      PESSOA_TRY(names[type], local_name(server, type));
    }
    const auto &own = names[column.type], &fallback = names[column.fallback];
    column.fallback = fallback.empty() ? "text" : fallback;
    column.type = own.empty() ? column.fallback : own;
  }
  return described;
}

bool keeps_values(const target_table::column& target, const table_description::column& source) {
  const type_parts to{target.base_type}, from{source.fallback};
  if (target.type == source.type || target.is_enum) return true;
  // A JSON string would lose its quotes, and a varchar that is too short cuts off trailing spaces.
  if (to.is_string() && from.name.starts_with("json") && !from.is_array) return false;
  if (to.is_string() && from.is_string() && to.is_array == from.is_array) return to.length() >= from.length();
  if (to.is_string() && (from.is_array || !to.is_array)) return true;
  return to.is_array == from.is_array && keeps_elements(to, from);
}

bool is_wide_enough(const target_table::column& target, const table_description::column& source) {
  const type_parts to{target.type}, from{source.type};
  if (to.is_array != from.is_array) return false;
  if (to.is_string() && from.is_string()) return to.length() >= from.length();
  return to.is_integer() && from.is_integer() && (to.name == "bigint" || from.name == "smallint");
}

} // namespace pessoa::connect
