#include "tools/cli/streams/event_time.hpp"

#include "schema/topic_config.hpp"

namespace pessoa::cli {

result<types::time_unit> parse_time_unit(std::string_view text) {
  if (text == "s" || text == "seconds") return types::time_unit::seconds;
  if (text == "ms" || text == "milliseconds") return types::time_unit::milliseconds;
  if (text == "us" || text == "microseconds") return types::time_unit::microseconds;
  if (text == "ns" || text == "nanoseconds") return types::time_unit::nanoseconds;
  return error{ec::invalid_argument, pessoa::quoted(text) + " is not a unit of time: s, ms, us or ns"};
}

int64_t event_time_reader::read(const expressions::sql_value& value) {
  const auto text = expressions::bytes_of(value, "--time");
  auto micros = text ? read_number(*text) : std::nullopt;
  // Milliseconds that were computed in floating point, as from julianday(), may fall just short of a window's start.
  if (micros && std::holds_alternative<double>(value)
      && micros == types::parse_epoch_time(*text, types::time_unit::milliseconds))
    *micros += types::micros_per_ms / 2;
  if (!micros && text) {
    micros = zone_.parse_calendar(*text);
    if (const auto notice = zone_.take_notice()) warn_(*notice);
  }
  if (micros) return types::floor_div(*micros, types::micros_per_ms);
  throw std::runtime_error{
      "--time gives " + (text ? pessoa::quoted(*text) : "NULL")
      + " instead of a time such as 2026-01-05T10:00:05Z, 2026-01-05 10:00:05 or 1767607205"};
}

std::optional<int64_t> event_time_reader::read_number(std::string_view text) {
  if (const auto micros = types::parse_epoch_time(text, unit_); micros || unit_) return micros;
  const auto micros = types::parse_epoch_time(text, types::time_unit::milliseconds);
  if (micros >= 0 && !std::exchange(has_seen_small_number_, true))
    warn_("--time gives " + std::string{text}
          + ", which is read as milliseconds since 1970: " + types::format_rfc3339(*micros)
          + ". From 100000000 on, numbers are read as seconds; --time-unit chooses one unit for all");
  return micros;
}

} // namespace pessoa::cli
