#include "services/connect/connectors/postgres/rounding.hpp"

#include "schema/base/joined.hpp"
#include "services/types/number_text.hpp"
#include "services/types/time_text.hpp"

#include <charconv>
#include <limits>

namespace pessoa::connect {

namespace {

std::string keeps_value(std::string_view type, const std::string& text, const std::string& stored) {
  if (type == "record") // it has no general way to compare its fields
    return joined("CASE WHEN ", text, " LIKE '{%' THEN to_jsonb(", stored, ") @> ", text, "::jsonb ELSE ",
                  text, " = ", stored, "::text END");
  if (type.ends_with("()")) { // the bounds of a range
    const auto bound = type.substr(0, type.size() - 2);
    return joined("NOT EXISTS (SELECT FROM regexp_matches(", text,
                  R"sql(, '[^][(){},"]+', 'g') AS found(texts), btrim(texts[1]) AS bound)sql",
                  " WHERE CASE WHEN lower(bound) IN ('', 'empty') THEN false ELSE NOT (",
                  keeps_value(bound, "bound", joined("bound::", bound)), ") END)");
  }
  if (type == "varchar" || type == "name") return joined("length(", text, ") = length(", stored, "::text)");
  if (type == "money") {
    const auto digits = [](const std::string& amount) {
      return joined("btrim(regexp_replace(", amount, "::text, '[^0-9]', '', 'g'), '0')");
    };
    return joined(digits(text), " = ", digits(stored));
  }
  if (type == "float4" || type == "float8") {
    // Programs print a float with the fewest digits that identify it, or with a fixed number, or widen it first.
    const bool is_single = type == "float4";
    return joined("CASE WHEN ", text, " = ", stored, "::text OR ", text,
                  R"( !~ '^\s*[-+]?[0-9.]+([eE][-+]?[0-9]{1,3})?\s*$' THEN true ELSE )", text,
                  "::numeric IN (", stored, "::text::numeric, ", stored, "::numeric, to_char(", stored,
                  "::float8, '9.", std::string(is_single ? 8 : 16, '9'), "EEEE')::numeric)",
                  is_single ? joined(" OR ", text, "::float8 = ", stored, "::float8") : "", " END");
  }
  const auto exact_type = type == "date"        ? "timestamp"
                          : type == "timestamp" ? "timestamptz"
                          : type == "time"      ? "timetz"
                                                : type;
  const auto is_equal = joined(text, "::", exact_type, " = ", stored);
  if (type == "numeric") return is_equal;
  // No type has a finer unit than the microsecond. Dates reach further than timestamps.
  return joined("CASE WHEN ", text, " = ", stored, "::text THEN true ELSE ", is_equal, " AND ", text,
                R"( !~* '[:t][0-9]+\.[0-9]{6}0*[1-9]|\.[0-9]{6}0*[1-9][0-9]*\s*s' END)");
}

// The last number within the parentheses of "numeric(10,2)" or "timestamp(3) with time zone". -1 if there is none.
int last_modifier(std::string_view type) {
  const auto start = type.find_last_of("(,");
  int number = -1;
  if (start != type.npos) std::from_chars(type.data() + start + 1, type.data() + type.size(), number);
  return number;
}

bool is_exact_number(const target_table::column& column, std::string_view text) {
  const auto number = types::split_number(text);
  if (!number || !number->is_plain) return false;
  const auto decimals = static_cast<int>(number->fraction.find_last_not_of('0') + 1);
  if (column.rounding_type == "numeric")
    return decimals <= (column.base_type.contains(',') ? last_modifier(column.base_type) : 0);
  return std::ssize(number->whole) + decimals <= (column.rounding_type == "float4"
                                                      ? std::numeric_limits<float>::digits10
                                                      : std::numeric_limits<double>::digits10);
}

bool is_exact_time(const target_table::column& column, std::string_view text) {
  constexpr size_t date_size = 10;
  constexpr int micro_digits = 6;
  const auto time = types::parse_calendar_time(text);
  if (!time || column.rounding_type == "date") return time && text.size() == date_size;
  if (time->has_zone && column.rounding_type == "timestamp" && !text.ends_with('Z')) return false;
  const auto point = text.find('.');
  if (point == text.npos) return true;
  const auto digits = std::min(text.find_first_not_of("0123456789", point + 1), text.size()) - point - 1;
  return static_cast<int>(digits)
         <= (column.base_type.contains('(') ? last_modifier(column.base_type) : micro_digits);
}

} // namespace

bool is_surely_exact(const target_table::column& column, std::string_view json) {
  const auto& type = column.rounding_type;
  if (type.empty() || json.empty()) return true;
  const auto text = json.starts_with('"') ? json.substr(1, json.size() - 2) : json;
  // It cuts off only spaces, which may be escaped.
  if (type == "varchar") return !text.ends_with(' ') && !text.ends_with("0020");
  if (type == "numeric" || type == "float4" || type == "float8") return is_exact_number(column, text);
  return (type == "date" || type == "timestamp" || type == "timestamptz") && is_exact_time(column, text);
}

const char* given_text_type(const target_table::column& column) {
  return column.rounding_type.ends_with("[]") ? "text[]" : "text";
}

std::string is_exact_sql(const target_table::column& column, const std::string& text,
                         const std::string& stored) {
  const std::string_view type = column.rounding_type;
  if (!type.ends_with("[]")) return joined("coalesce(", keeps_value(type, text, stored), ", true)");
  return joined("(NOT EXISTS (SELECT FROM (SELECT unnest(", text, ") AS t, unnest(", stored,
                ") AS c) AS element WHERE NOT (",
                keeps_value(type.substr(0, type.size() - 2), "element.t", "element.c"), ")))");
}

} // namespace pessoa::connect
