#include "services/connect/connectors/postgres/column_types.hpp"

#include "schema/base/result.hpp"

#include <algorithm>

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

} // namespace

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
