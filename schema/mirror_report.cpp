#include "schema/mirror_report.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"
#include "schema/base/utf8.hpp"

#include <algorithm>
#include <charconv>
#include <map>

namespace pessoa {

namespace {

// Four texts of this size, with the other fields, stay below the 4096 bytes of an offset's metadata.
constexpr size_t report_text_bytes_max = 900;

std::string encoded_report_text(std::string_view text) {
  constexpr std::string_view kept = ":,;/()'";
  std::string out;
  while (!text.empty()) {
    const auto size = first_characters(text, 1).size();
    const auto character = text.front() == ' ' ? "+" : percent_encode(text.substr(0, size), kept);
    if (out.size() + character.size() > report_text_bytes_max) return out + "...";
    out += character;
    text.remove_prefix(size);
  }
  return out;
}

std::string decoded_report_text(std::string text) {
  std::ranges::replace(text, '+', ' ');
  auto out = percent_decode(text, bad_escape::keep).value_or("");
  const bool is_text = is_utf8(out);
  std::ranges::replace_if(
      out, [&](uint8_t c) { return c < ' ' || c == 0x7F || (c > 0x7F && !is_text); }, ' ');
  return out;
}

std::optional<int64_t> report_number(std::string_view text) {
  int64_t out = 0;
  const auto [end, problem] = std::from_chars(text.begin(), text.end(), out);
  if (problem != std::errc{} || end != text.end() || out < 0) return std::nullopt;
  return out;
}

mirror_state mirror_state_named(std::string_view name) {
  for (const auto state : {mirror_state::copying, mirror_state::incomplete})
    if (name == name_of(state)) return state;
  return mirror_state::stopped;
}

} // namespace

std::string_view name_of(mirror_state state) {
  switch (state) {
  case mirror_state::copying:
    return "copying";
  case mirror_state::incomplete:
    return "incomplete";
  case mirror_state::stopped:
    break;
  }
  return "stopped";
}

std::string encode_mirror_report(const mirror_report& report) {
  auto out = joined("copy=", report.copy_id, " state=", name_of(report.state), " end=", report.source_end,
                    " caught_up=", report.caught_up_ms, " at=", report.reported_ms,
                    " begun=", report.has_begun ? "1" : "0");
  const auto add = [&](std::string_view key, std::string_view text) {
    if (!text.empty()) out += joined(" ", key, "=", encoded_report_text(text));
  };
  add("source", report.source);
  add("reason", report.reason);
  add("obstacle", report.obstacle);
  add("left_out", report.left_out);
  return out;
}

std::optional<mirror_report> parse_mirror_report(std::string_view metadata, std::string_view copy_id) {
  std::map<std::string, std::string> fields;
  for (const auto& field : split_at(metadata, ' '))
    if (const auto equals = field.find('='); equals != std::string::npos)
      fields.emplace(field.substr(0, equals), field.substr(equals + 1));
  const auto end = report_number(fields["end"]);
  const auto caught_up = report_number(fields["caught_up"]);
  const auto at = report_number(fields["at"]);
  if (fields["copy"] != copy_id || !end || !caught_up || !at) return std::nullopt;
  return mirror_report{.copy_id = std::string{copy_id},
                       .source = decoded_report_text(fields["source"]),
                       .source_end = *end,
                       .caught_up_ms = *caught_up,
                       .reported_ms = *at,
                       .state = mirror_state_named(fields["state"]),
                       .reason = decoded_report_text(fields["reason"]),
                       .obstacle = decoded_report_text(fields["obstacle"]),
                       .left_out = decoded_report_text(fields["left_out"]),
                       .has_begun = fields["begun"] != "0"};
}

mirror_verdict judge_mirror(const mirror_report& report, int64_t position, int64_t now_ms) {
  mirror_verdict out{report.state, report.reason};
  if (report.state != mirror_state::stopped && !report.obstacle.empty()) {
    out.state = mirror_state::stopped;
    out.reason = report.reason.empty() ? report.obstacle : report.obstacle + "; " + report.reason;
  }
  // A report from the future would otherwise look fresh long after its mirror has ended.
  out.is_stale = std::abs(now_ms - report.reported_ms) >= mirror_report_stale_ms;
  out.lag_records = std::max<int64_t>(0, report.source_end - std::max<int64_t>(position, 0));
  out.lag_seconds =
      std::max<int64_t>(0, (out.is_stale ? now_ms : report.reported_ms) - report.caught_up_ms) / 1000;
  return out;
}

std::string_view shown_state(const mirror_verdict& verdict) {
  return verdict.is_stale && verdict.state == mirror_state::copying ? "stale" : name_of(verdict.state);
}

} // namespace pessoa
