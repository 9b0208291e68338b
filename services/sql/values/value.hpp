// The types and values of SQL, and the conversions between them (docs/reference/sql.md).
#pragma once

#include "services/sql/values/calendar.hpp"
#include "services/sql/values/data_error.hpp"
#include "services/sql/values/decimal.hpp"
#include "services/types/time_text.hpp"
#include "services/types/time_zone.hpp"

#include <variant>
#include <vector>

namespace pessoa::sql {

// The first three have no type of their own, and take the one that their use requires. The value of a date is its text,
// such as 2026-01-05, which sorts as the days do, or else a far_date.
enum class type : uint8_t {
  null,
  literal,
  member,
  boolean,
  bigint,
  numeric,
  text,
  date,
  timestamp,
  interval
};

constexpr bool is_typed(type of) { return of > type::member; }
constexpr bool is_number(type of) { return of == type::bigint || of == type::numeric; }
std::string name_of(type of);

struct time_value {
  int64_t micros = 0; // may be infinite (calendar.hpp)
};
// A date outside the years 1 to 9999, whose text would not sort rightly.
struct far_date {
  int64_t days = 0; // likewise
};
// As the record spells it.
struct json_number {
  std::string text;
};
// An object or an array, on one line.
struct json_tree {
  std::string text;
};

// A member's string that stands for a number or a time, and has a normal spelling other than its own, as "5.00" has "5".
// Keys and equality go by that one. See member_spellings.hpp. Results have the string again.
// A key can also be such an object or array (composites.hpp).
struct respelt_text {
  struct spellings {
    std::string own, normal;
    bool is_tree = false;
  };
  std::shared_ptr<const spellings> text;
};

// std::monostate is NULL.
using value = std::variant<std::monostate, bool, int64_t, decimal, std::string, time_value,
                           types::interval_value, json_number, json_tree, respelt_text, far_date>;
using values = std::vector<value>;

// Of one text, and of one row.
inline constexpr size_t value_bytes_max = 16 << 20;

inline bool is_null(const value& of) { return of.index() == 0; }
inline bool is_empty_text(const value& of) {
  const auto* text = std::get_if<std::string>(&of);
  return text != nullptr && text->empty();
}
// The bytes of a text or of JSON; null for other values.
const std::string* text_in(const value& of);

value make_respelt(std::string own, std::string normal, bool is_tree = false);
bool is_respelt_tree(const value& of);
// A respelt value in its own spelling; any other value as it is.
value as_spelt(value of);

// Both throw data_error outside the years 1 to 9999, or beyond 64 bits.
time_value make_time(__int128_t micros);
int64_t make_integer(const decimal& number);
// Throws data_error beyond the sizes of its parts.
types::interval_value make_interval(__int128_t micros, int64_t days, int64_t months);
// The date of a local time. Throws as make_time() does.
value make_date(__int128_t local_micros);
// For the results of arithmetic. They throw data_error only beyond the limits of calendar.hpp, and give nothing infinite.
time_value make_any_time(__int128_t micros);
value date_of_day(__int128_t days);
// Requires: it is a date. May be infinite.
int64_t day_of_date(const value& date);
// The date in front of a calendar time, whatever its offset; other text as it is.
std::string spelt_day(const std::string& text);

// Empty text becomes NULL, unless `to` is text. Throws data_error.
value convert(const value& from, type to, const types::time_zone& zone);
// The same where the text is known to be PostgreSQL's, so that NaN, infinity and 0044-03-15 BC convert too.
value convert_with_specials(const value& from, type to, const types::time_zone& zone);

// NULL gives empty text.
std::string to_text(const value& of);
// Requires: text is UTF-8.
void append_json(std::string& out, const value& of);
// Shortened, for a message.
std::string describe(const value& of);

// Estimates of the heap that each uses, with the allocator's share.
size_t heap_bytes(const std::string& of);
size_t heap_bytes(const value& of);
size_t heap_bytes(const values& of);

} // namespace pessoa::sql
