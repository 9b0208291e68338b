#include "services/sql/values/value_codec.hpp"

#include "schema/base/bytes.hpp"
#include "schema/base/varint.hpp"

namespace pessoa::sql {

namespace {

[[noreturn]] void throw_damaged() { throw data_error{"a stored row was not written by a query"}; }

// Of bytes, or of values, which have a byte at least.
size_t take_count(std::string_view& in) {
  const auto count = take_integer(in);
  if (count < 0 || count > std::ssize(in)) throw_damaged();
  return static_cast<size_t>(count);
}

std::string take_bytes(std::string_view& in) { return std::string{take_view(in)}; }

decimal take_narrow_decimal(std::string_view& in) {
  const auto units = take_integer(in), scale = take_integer(in);
  if (scale < 0 || scale > decimal::digits_max) throw_damaged();
  return decimal{units, static_cast<int32_t>(scale)};
}

decimal take_wide_decimal(std::string_view& in) {
  const auto text = take_bytes(in);
  if (const auto special = decimal::parse_special(text)) return *special;
  const auto parts = types::split_number(text);
  if (!parts) throw_damaged();
  return decimal{*parts};
}

} // namespace

void append_integer(std::string& out, int64_t number) {
  uint8_t bytes[varlong_bytes_max];
  for (const auto each : byte_view{bytes, write_varlong(bytes, number)})
    out += static_cast<char>(each);
}

void append_bytes(std::string& out, std::string_view bytes) {
  append_integer(out, std::ssize(bytes));
  out += bytes;
}

void append_value(std::string& out, const value& of) {
  if (const auto* text = std::get_if<std::string>(&of)) return append_bytes(out += 's', *text);
  if (const auto* number = std::get_if<json_number>(&of)) return append_bytes(out += 'x', number->text);
  if (const auto* tree = std::get_if<json_tree>(&of)) return append_bytes(out += 'j', tree->text);
  if (const auto* respelt = std::get_if<respelt_text>(&of)) {
    append_bytes(out += respelt->text->is_tree ? 'R' : 'r', respelt->text->own);
    return append_bytes(out, respelt->text->normal);
  }
  if (const auto* whole = std::get_if<int64_t>(&of)) return append_integer(out += 'i', *whole);
  if (const auto* time = std::get_if<time_value>(&of)) return append_integer(out += '@', time->micros);
  if (const auto* date = std::get_if<far_date>(&of)) return append_integer(out += 'a', date->days);
  if (const auto* span = std::get_if<types::interval_value>(&of)) {
    if (span->days == 0 && span->months == 0) return append_integer(out += 'v', span->micros);
    append_integer(out += span->months == 0 ? 'c' : 'm', span->micros);
    append_integer(out, span->days);
    if (span->months != 0) append_integer(out, span->months);
    return;
  }
  if (const auto* number = std::get_if<decimal>(&of)) {
    if (!number->units()) return append_bytes(out += 'w', number->to_string());
    append_integer(out += 'd', *number->units());
    return append_integer(out, number->scale());
  }
  out += is_null(of) ? 'n' : std::get<bool>(of) ? 't' : 'f';
}

void append_values(std::string& out, const values& all) {
  append_integer(out, std::ssize(all));
  for (const auto& each : all)
    append_value(out, each);
}

int64_t take_integer(std::string_view& in) {
  const auto bytes = as_bytes(in);
  int64_t number = 0;
  const auto* next = read_varlong(bytes.data(), bytes.data() + bytes.size(), number);
  if (next == nullptr) throw_damaged();
  in.remove_prefix(static_cast<size_t>(next - bytes.data()));
  return number;
}

std::string_view take_view(std::string_view& in) {
  const auto size = take_count(in);
  const auto out = in.substr(0, size);
  in.remove_prefix(size);
  return out;
}

value take_value(std::string_view& in) {
  if (in.empty()) throw_damaged();
  const char tag = in.front();
  in.remove_prefix(1);
  switch (tag) {
  case 'n':
    return {};
  case 't':
  case 'f':
    return tag == 't';
  case 'i':
    return take_integer(in);
  case 'd':
    return take_narrow_decimal(in);
  case 'w':
    return take_wide_decimal(in);
  case 's':
    return take_bytes(in);
  case '@':
    return time_value{take_integer(in)};
  case 'a':
    return far_date{take_integer(in)};
  case 'v':
    return types::interval_value{take_integer(in)};
  case 'c':
  case 'm':
    return types::interval_value{take_integer(in), static_cast<int32_t>(take_integer(in)),
                                 tag == 'm' ? static_cast<int32_t>(take_integer(in)) : 0};
  case 'x':
    return json_number{take_bytes(in)};
  case 'j':
    return json_tree{take_bytes(in)};
  case 'r':
  case 'R': {
    auto own = take_bytes(in);
    return make_respelt(std::move(own), take_bytes(in), tag == 'R');
  }
  default:
    throw_damaged();
  }
}

void take_values(std::string_view& in, values& out) {
  out.resize(take_count(in));
  for (auto& each : out)
    each = take_value(in);
}

} // namespace pessoa::sql
