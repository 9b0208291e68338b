#include "protocol/queue/queue_config.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"
#include "schema/internal_topics.hpp"
#include "schema/limits.hpp"
#include "schema/topic_config.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>

namespace pessoa::protocol {

namespace {

using std::chrono::milliseconds;
using setting_type = queue_setting::type;

constexpr milliseconds retry_delay_max = std::chrono::minutes{5};

constexpr std::array<queue_setting, 9> effective_queue_settings{{
    {dead_letter_copy_setting, "false", setting_type::flag,
     "whether a dead letter has the key, value and headers of its record"},
    {dead_letter_topic_setting, "", setting_type::text,
     "the topic for dead letters; without one they are only counted"},
    {"share.auto.offset.reset", "latest", setting_type::text,
     "where the queue begins in a topic: earliest, latest or by_duration:PT1H"},
    {"share.delivery.count.limit", "5", setting_type::number,
     "the deliveries after which a failing record is dead"},
    {"share.isolation.level", "read_uncommitted", setting_type::text, "read_committed skips aborted records"},
    {"share.order", "none", setting_type::text, "key delivers the records of a key one after the other"},
    {"share.partition.max.record.locks", "2000", setting_type::number,
     "the unfinished records of one partition"},
    {"share.record.lock.duration.ms", "30000", setting_type::number,
     "how long a worker holds a record without renewing"},
    {"share.retry.backoff.ms", "0", setting_type::number,
     "the delay before a retry; it doubles, up to five minutes"},
}};

// Kafka's, which are accepted and kept, and have no effect.
constexpr std::array<std::string_view, 5> ignored_queue_settings{
    "share.assignment.interval.ms", "share.assignor.offload.enable", "share.heartbeat.interval.ms",
    "share.renew.acknowledge.enable", "share.session.timeout.ms"};

error wrong_queue_setting(const std::string& name, const std::string& value, const std::string& expected) {
  return {ec::invalid_config, joined(name, " is ", pessoa::quoted(value), ", and must be ", expected)};
}

result<int32_t> number_between(const std::string& name, const std::string& value, int32_t least,
                               int32_t most) {
  int32_t out = 0;
  const auto* end = value.data() + value.size();
  const auto parsed = std::from_chars(value.data(), end, out);
  if (parsed.ec == std::errc{} && parsed.ptr == end && out >= least && out <= most) return out;
  return wrong_queue_setting(name, value, joined("a number from ", least, " to ", most));
}

result<bool> is_second_word(const std::string& name, const std::string& value, const char* first,
                            const char* second) {
  const auto word = lower_case(value);
  if (word == first || word == second) return word == second;
  return wrong_queue_setting(name, value, joined(first, " or ", second));
}

// ISO 8601's PnDTnHnMn.nS, in lower case.
std::optional<duration> parse_iso_duration(std::string_view text) {
  constexpr double seconds_max = 100.0 * 365 * 86'400;
  double seconds = 0;
  const auto take = [&](char unit, double unit_seconds) {
    double number = 0;
    const auto* end = text.data() + text.size();
    const auto parsed = std::from_chars(text.data(), end, number, std::chars_format::fixed);
    if (parsed.ec != std::errc{} || parsed.ptr == end || *parsed.ptr != unit || !std::isfinite(number)
        || number < 0)
      return;
    seconds += number * unit_seconds;
    text = {parsed.ptr + 1, end};
  };
  if (!text.starts_with('p') || text.ends_with('p') || text.ends_with('t')) return std::nullopt;
  text.remove_prefix(1);
  take('d', 86'400);
  if (text.starts_with('t')) {
    text.remove_prefix(1);
    take('h', 3'600);
    take('m', 60);
    take('s', 1);
  }
  if (!text.empty()) return std::nullopt;
  return std::chrono::duration_cast<duration>(std::chrono::duration<double>{std::min(seconds, seconds_max)});
}

result<void> set_first_position(queue_config& config, const std::string& name, const std::string& value) {
  constexpr std::string_view by_duration = "by_duration:";
  const auto word = lower_case(value);
  config.from_earliest = word == "earliest";
  if (word.starts_with(by_duration)) config.from_age = parse_iso_duration(word.substr(by_duration.size()));
  if (config.from_earliest || config.from_age || word == "latest") return {};
  return wrong_queue_setting(name, value, "earliest, latest, or by_duration: with a duration such as PT1H");
}

result<void> set_dead_letter_topic(queue_config& config, const std::string& name, const std::string& value) {
  if (!check_topic_name(value) || is_internal_topic(value))
    return wrong_queue_setting(name, value, "the name of a topic that is not internal");
  config.dead_letter_topic = value;
  return {};
}

error unknown_queue_setting(const std::string& name) {
  std::vector<std::string_view> names;
  names.reserve(effective_queue_settings.size());
  for (const auto& setting : effective_queue_settings)
    names.push_back(setting.name);
  const auto similar = nearest(name, names);
  return {ec::invalid_config, pessoa::quoted(name) + " is not a setting of a share group"
                                  + (similar.empty() ? "" : " (did you mean " + similar + "?)")};
}

result<void> set_queue_setting(queue_config& config, const std::string& name, const std::string& value) {
  if (!is_queue_setting(name)) return unknown_queue_setting(name);
  if (value.size() > topic_name_bytes_max) return wrong_queue_setting(name, value, "shorter");
  if (name == "share.auto.offset.reset") return set_first_position(config, name, value);
  if (name == dead_letter_topic_setting) return set_dead_letter_topic(config, name, value);
  if (name == dead_letter_copy_setting) {
    PESSOA_TRY(config.copies_records, is_second_word(name, value, "false", "true"));
  } else if (name == "share.isolation.level") {
    PESSOA_TRY(config.read_committed, is_second_word(name, value, "read_uncommitted", "read_committed"));
  } else if (name == "share.order") {
    PESSOA_TRY(config.orders_by_key, is_second_word(name, value, "none", "key"));
  } else if (name == "share.delivery.count.limit") {
    PESSOA_TRY(const auto limit, number_between(name, value, 2, 1'000));
    config.delivery_limit = static_cast<int16_t>(limit);
  } else if (name == "share.partition.max.record.locks") {
    PESSOA_TRY(config.open_max, number_between(name, value, 1, open_records_max));
  } else if (name == "share.record.lock.duration.ms") {
    PESSOA_TRY(const auto ms, number_between(name, value, 1'000, 3'600'000));
    config.lock = milliseconds{ms};
  } else if (name == "share.retry.backoff.ms") {
    PESSOA_TRY(const auto ms, number_between(name, value, 0, static_cast<int32_t>(retry_delay_max.count())));
    config.backoff = milliseconds{ms};
  }
  return {};
}

} // namespace

result<queue_config> queue_config::parse(const share_settings& settings) {
  queue_config out;
  for (const auto& [name, value] : settings)
    PESSOA_CHECK(set_queue_setting(out, name, value));
  return out;
}

duration queue_config::delay_after(int16_t deliveries) const {
  constexpr int doublings_max = 19; // of 1 ms, they exceed the longest delay
  return std::min<duration>(backoff * (int64_t{1} << std::clamp(deliveries - 1, 0, doublings_max)),
                            retry_delay_max);
}

std::span<const queue_setting> queue_setting_table() { return effective_queue_settings; }

bool is_queue_setting(std::string_view name) {
  return std::ranges::count(effective_queue_settings, name, &queue_setting::name) > 0
         || std::ranges::count(ignored_queue_settings, name) > 0;
}

result<void> check_queue_changes(const share_settings& changes) {
  queue_config unused;
  for (const auto& [name, value] : changes)
    if (!value.empty() || !is_queue_setting(name)) PESSOA_CHECK(set_queue_setting(unused, name, value));
  return {};
}

} // namespace pessoa::protocol
