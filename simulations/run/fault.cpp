#include "simulations/run/fault.hpp"

#include "node/settings/settings_values.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/units.hpp"
#include "schema/topic_config.hpp"

#include <algorithm>
#include <utility>

namespace pessoa::sim {

namespace {

using step_keys = std::map<std::string, std::string>;

// In the order of fault_action.
const std::vector<std::string_view> action_names{"kill",      "stop",      "power",      "pause",
                                                 "cut_off",   "cut_link",  "slow_link",  "slow_disk",
                                                 "hung_disk", "full_disk", "bucket_down"};
constexpr world_time span_max = 3600 * second;

error invalid(std::string message) { return {ec::invalid_argument, std::move(message)}; }

bool has_delay(fault_action action) {
  return action == fault_action::slow_link || action == fault_action::slow_disk;
}

std::vector<std::string_view> keys_of(fault_action action) {
  std::vector<std::string_view> keys{"at", "do", "who", "for", "until"};
  if (has_other_end(action)) keys.insert(keys.end(), {"to", "one_way"});
  if (has_delay(action)) keys.emplace_back("delay");
  if (action == fault_action::full_disk) keys.emplace_back("free");
  return keys;
}

result<std::string> required(const step_keys& keys, const std::string& key, const char* example) {
  auto found = keys.find(key);
  if (found != keys.end()) return found->second;
  return invalid(joined("the step lacks '", key, "', such as ", key, " = \"", example, "\""));
}

result<fault_action> read_action(const step_keys& keys) {
  PESSOA_TRY(auto name, required(keys, "do", "kill"));
  return parse_action(name);
}

result<world_time> read_length(const step_keys& keys, const timeline_step& step) {
  if (keys.contains("for") && keys.contains("until")) return invalid("give 'for' or 'until', not both");
  world_time span = 0;
  if (keys.contains("for")) {
    PESSOA_TRY(span, parse_span("for", keys.at("for")));
  } else if (keys.contains("until")) {
    PESSOA_TRY(auto until, parse_span("until", keys.at("until")));
    if (until <= step.at) return invalid("'until' must be later than 'at'; for a length, write 'for'");
    span = until - step.at;
  }
  if (span == 0 && !ends_process(step.what.action))
    return invalid(
        joined(to_string(step.what.action), " needs a length, such as for = \"5s\" or until = \"30s\""));
  return span;
}

result<void> read_details(const step_keys& keys, fault& into) {
  if (has_other_end(into.action)) {
    PESSOA_TRY(auto to, required(keys, "to", "node 2"));
    PESSOA_TRY(into.to, parse_target(to));
  }
  if (auto found = keys.find("one_way"); found != keys.end()) {
    if (found->second != "true" && found->second != "false") return invalid("one_way is true or false");
    into.one_way = found->second == "true";
  }
  if (keys.contains("delay")) {
    PESSOA_TRY(into.delay, parse_span("delay", keys.at("delay")));
    if (into.delay == 0 || into.delay > second) return invalid("delay is from 1ms to 1s");
  }
  if (keys.contains("free")) {
    auto bytes = node::parse_bytes(keys.at("free"), 0, uint64_t{1} << 40);
    if (!bytes) return invalid("free is a size up to 1TiB, such as \"64KiB\"");
    into.free_bytes = *bytes;
  }
  return {};
}

} // namespace

std::string_view to_string(fault_action action) { return action_names[static_cast<size_t>(action)]; }

result<fault_action> parse_action(std::string_view name) {
  auto found = std::find(action_names.begin(), action_names.end(), name);
  if (found == action_names.end()) return invalid(unknown_name("fault", name, action_names));
  return static_cast<fault_action>(found - action_names.begin());
}

std::string unknown_name(std::string_view what, std::string_view name,
                         const std::vector<std::string_view>& valid) {
  auto guess = nearest(name, valid);
  auto text = joined("unknown ", what, " ", pessoa::quoted(name),
                     guess.empty() ? "." : "; did you mean " + guess + "?", " Valid are: ");
  for (auto& one : valid)
    text += joined(&one == valid.data() ? "" : ", ", one);
  return text;
}

// -- times ---

result<world_time> parse_span(std::string_view key, std::string_view text) {
  if (const auto ms = parse_milliseconds(text); ms && *ms <= span_max / millisecond) return *ms * millisecond;
  return invalid(joined(key,
                        " is a time with a unit, from 0s to 1h, such as \"250ms\", \"1.5s\" or \"2m\"; not ",
                        pessoa::quoted(text)));
}

std::string format_span(world_time span) {
  auto decimals = std::to_string(1000 + span % second / millisecond).substr(1);
  decimals.erase(decimals.find_last_not_of('0') + 1);
  return joined(span / second, decimals.empty() ? "" : ".", decimals, "s");
}

// -- targets ---

std::string to_string(const target& who) {
  switch (who.is) {
  case target::kind::node:
    return joined("node ", who.number);
  case target::kind::leader:
    return joined("leader ", who.name, "/", who.number);
  case target::kind::follower:
    return joined("follower ", who.name, "/", who.number);
  case target::kind::controller:
    return "controller";
  case target::kind::coordinator:
    return "coordinator " + who.name;
  case target::kind::site:
    return "site " + who.name;
  case target::kind::all:
    break;
  }
  return "all";
}

result<target> parse_target(std::string_view text) {
  if (text == "all") return target{target::kind::all};
  if (text == "controller") return target{target::kind::controller};
  auto space = text.find(' ');
  auto role = text.substr(0, space);
  auto rest = space == std::string_view::npos ? "" : text.substr(space + 1);
  if (role == "coordinator" && !rest.empty()) return target{target::kind::coordinator, 0, std::string{rest}};
  if (role == "site" && !rest.empty()) return target{target::kind::site, 0, std::string{rest}};
  if (auto id = node::parse_count(rest, 1, INT32_MAX); role == "node" && id)
    return target{target::kind::node, static_cast<int32_t>(*id)};
  auto slash = rest.find('/');
  if ((role == "leader" || role == "follower") && slash != std::string_view::npos && slash > 0)
    if (auto partition = node::parse_count(rest.substr(slash + 1), 0, INT32_MAX))
      return target{role == "leader" ? target::kind::leader : target::kind::follower,
                    static_cast<int32_t>(*partition), std::string{rest.substr(0, slash)}};
  return invalid("unknown target " + pessoa::quoted(text)
                 + ". Valid are: node ID, leader TOPIC/PARTITION, follower TOPIC/PARTITION, controller, "
                   "coordinator GROUP, site NAME, all");
}

// -- steps ---

result<timeline_step> parse_step(const step_keys& keys) {
  timeline_step step;
  PESSOA_TRY(step.what.action, read_action(keys));
  auto valid = keys_of(step.what.action);
  for (auto& [key, value] : keys)
    if (std::find(valid.begin(), valid.end(), key) == valid.end())
      return invalid(joined(to_string(step.what.action), ": ", unknown_name("key", key, valid)));
  PESSOA_TRY(auto at, required(keys, "at", "10s"));
  PESSOA_TRY(step.at, parse_span("at", at));
  PESSOA_TRY(auto who, required(keys, "who", "leader t1/0"));
  PESSOA_TRY(step.what.who, parse_target(who));
  PESSOA_TRY(step.what.span, read_length(keys, step));
  PESSOA_CHECK(read_details(keys, step.what));
  return step;
}

std::string to_toml(const timeline_step& step) {
  auto& what = step.what;
  auto pair = [](const char* key, std::string_view value) { return joined(", ", key, " = \"", value, "\""); };
  auto text = "{ at = \"" + format_span(step.at) + "\"" + pair("do", to_string(what.action))
              + pair("who", to_string(what.who));
  if (has_other_end(what.action)) text += pair("to", to_string(what.to));
  if (what.one_way) text += ", one_way = true";
  if (what.span > 0) text += pair("for", format_span(what.span));
  if (has_delay(what.action)) text += pair("delay", format_span(what.delay));
  if (what.free_bytes > 0) text += joined(", free = ", what.free_bytes);
  return text + " }";
}

} // namespace pessoa::sim
