#include "services/types/time_zone.hpp"

#include "schema/remedies.hpp"
#include "schema/topic_config.hpp"
#include "services/types/time_text.hpp"

#include <cctz/time_zone.h>

#include <algorithm>

namespace pessoa::types {

struct time_zone::rules {
  std::string name;
  cctz::time_zone zone = cctz::utc_time_zone();
  std::atomic<bool> assumed = false, reported = false;
};

namespace {

// The library would open any path.
bool is_zone_name(const std::string& name) {
  auto is_letter = [](char c) { return (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z'); };
  return !name.empty() && name.front() >= 'A' && name.front() <= 'Z'
         && std::ranges::all_of(name, [&](char c) {
              return is_letter(c) || std::string_view{"0123456789/_+-"}.find(c) != std::string_view::npos;
            });
}

} // namespace

time_zone::time_zone() : rules_(std::make_shared<rules>()) {}

result<time_zone> time_zone::find(const std::string& name) {
  time_zone out;
  out.rules_->name = name;
  if (const auto epoch = parse_calendar_time("1970-01-01T00:00:00" + name);
      epoch && epoch->has_zone && name.front() != '.' && name.front() != ',')
    out.rules_->zone = cctz::fixed_time_zone(std::chrono::seconds{-epoch->micros / micros_per_second});
  else if (name != "utc" && (!is_zone_name(name) || !cctz::load_time_zone(name, &out.rules_->zone)))
    return error{ec::invalid_argument,
                 pessoa::quoted(name)
                     + (cctz::load_time_zone("Europe/Lisbon", &out.rules_->zone)
                            ? " is not a time zone: UTC, an offset such as +01:00, or a name of the "
                              "package tzdata such as Europe/Lisbon"
                            : " cannot be looked up, because this system has no time zones: install the "
                              "package tzdata, or give an offset such as +01:00")};
  return out;
}

const std::string& time_zone::name() const { return rules_->name; }

int64_t time_zone::offset_at(int64_t utc_micros) const {
  if (rules_->name.empty()) return 0;
  const cctz::time_point<cctz::seconds> at{cctz::seconds{floor_div(utc_micros, micros_per_second)}};
  return rules_->zone.lookup(at).offset * micros_per_second;
}

int64_t time_zone::to_utc(int64_t local_micros) const {
  if (rules_->name.empty()) return local_micros;
  const auto seconds = floor_div(local_micros, micros_per_second);
  const auto found = rules_->zone.lookup(cctz::civil_second{1970, 1, 1} + seconds);
  return local_micros
         + (std::max(found.pre, found.post).time_since_epoch().count() - seconds) * micros_per_second;
}

std::optional<int64_t> time_zone::parse_time(std::string_view text) const {
  const auto time = parse_calendar(text);
  return time ? time : parse_epoch_time(text);
}

std::optional<int64_t> time_zone::parse_calendar(std::string_view text) const {
  const auto time = parse_calendar_time(text);
  if (!time) return std::nullopt;
  if (time->has_zone) return time->micros;
  if (rules_->name.empty()) rules_->assumed.store(true, std::memory_order_relaxed);
  const auto utc = to_utc(time->micros);
  if (utc < time_micros_min || utc > time_micros_max) return std::nullopt;
  return utc;
}

int64_t time_zone::offset_range_micros() const {
  const auto& zone = rules_->zone;
  cctz::time_point<cctz::seconds> at{cctz::seconds{time_micros_min / micros_per_second}};
  int least = zone.lookup(at).offset, most = least;
  for (cctz::time_zone::civil_transition next; zone.next_transition(at, &next);) {
    at = std::max(at + cctz::seconds{1}, zone.lookup(next.to).trans);
    least = std::min(least, zone.lookup(at).offset);
    most = std::max(most, zone.lookup(at).offset);
  }
  return (most - least) * micros_per_second;
}

std::optional<std::string> time_zone::take_notice(remedy_wording wording) const {
  if (!rules_->assumed || rules_->reported.exchange(true)) return std::nullopt;
  return "times without a zone are read as UTC; " + remedy_text(remedy_code::choose_other_time_zone, wording);
}

} // namespace pessoa::types
