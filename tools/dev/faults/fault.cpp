#include "tools/dev/faults/fault.hpp"

#include "node/settings/settings_values.hpp"
#include "schema/topic_config.hpp"
#include "services/program/values.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace pessoa::dev {

namespace {

struct kind_row {
  std::string_view name;
  std::vector<std::string_view> options;
};
// In the order of fault_kind.
const std::array<kind_row, fault_kind_count> kind_rows{{{"kill", {}},
                                                        {"stop", {}},
                                                        {"pause", {}},
                                                        {"cut_off", {}},
                                                        {"cut_link", {"to", "one_way"}},
                                                        {"slow_link", {"to", "one_way", "delay"}},
                                                        {"slow_disk", {"delay"}},
                                                        {"hung_disk", {}},
                                                        {"full_disk", {"free"}},
                                                        {"drop_ack", {"topic", "count"}},
                                                        {"bucket_down", {}}}};

bool takes_option(fault_kind kind, std::string_view key) {
  return std::ranges::count(kind_rows[static_cast<size_t>(kind)].options, key) > 0;
}

error bad_fault(std::string message) { return {ec::invalid_argument, std::move(message)}; }

result<fault_kind> read_kind(const program::json& keys) {
  if (!keys.contains("do")) return bad_fault("the fault lacks 'do', such as do = \"kill\"");
  const auto word = scalar_text(keys["do"]);
  if (word == "power")
    return bad_fault("power exists only in the simulator ('pessoa simulate'): a real process cannot lose the "
                     "page cache. The nearest fault is kill");
  std::vector<std::string_view> names;
  for (auto& row : kind_rows) {
    if (row.name == word) return static_cast<fault_kind>(names.size());
    names.push_back(row.name);
  }
  return unknown_choice("fault", word, names);
}

result<fault_target> read_target(const std::string& text) {
  using enum fault_target::role;
  const auto space = std::min(text.find(' '), text.size());
  const auto word = text.substr(0, space), argument = text.substr(std::min(space + 1, text.size()));
  if (text == "all" || text == "controller") return fault_target{text == "all" ? all : controller};
  if (word == "program")
    return bad_fault("the target " + pessoa::quoted(text)
                     + " exists only in the simulator: signal your own program yourself");
  if (word == "coordinator" && !argument.empty()) return fault_target{coordinator, 0, argument};
  if (word == "site" && !argument.empty()) return fault_target{site, 0, argument};
  const auto slash = argument.rfind('/'); // npos + 1 is 0: the whole argument is the number
  if (const auto number = program::parse_integer(argument.substr(slash + 1), 0, INT32_MAX, "a number")) {
    const bool has_topic = slash != std::string::npos;
    if (word == "node" && !has_topic) return fault_target{node, static_cast<int>(*number)};
    if ((word == "leader" || word == "follower") && has_topic && slash > 0)
      return fault_target{word == "leader" ? leader : follower, static_cast<int>(*number),
                          argument.substr(0, slash)};
  }
  return unknown_choice("target", text,
                        {"node ID", "leader TOPIC/PARTITION", "follower TOPIC/PARTITION", "controller",
                         "coordinator GROUP", "site NAME", "all"});
}

result<void> read_option(const std::string& key, const program::json& value, fault& into) {
  const auto text = scalar_text(value);
  if (key == "who" || key == "to") {
    PESSOA_TRY((key == "who" ? into.who : into.to), read_target(text));
  } else if (key == "for") {
    PESSOA_TRY(into.length, read_length(key, value));
    if (into.length->count() == 0 && !ends_process(into.kind))
      return bad_fault(fmt::format("{} needs a length above 0s", name_of(into.kind)));
  } else if (key == "one_way") {
    if (text != "true" && text != "false") return bad_fault("one_way is true or false");
    into.one_way = text == "true";
  } else if (key == "delay") {
    PESSOA_TRY(into.delay, read_length(key, value));
    if (into.delay.count() < 1 || into.delay.count() > 1000) return bad_fault("delay is from 1ms to 1s");
  } else if (key == "free") {
    const auto size = node::parse_bytes(text, 0, uint64_t{1} << 40);
    if (!size) return bad_fault("free is a size up to 1TiB, such as 64KiB; not " + pessoa::quoted(text));
    into.free_bytes = *size;
  } else if (key == "topic") {
    if (text.empty()) return bad_fault("topic is empty: name one, or leave it out for all topics");
    into.topic = text;
  } else if (key == "count") {
    PESSOA_TRY(into.count, program::parse_integer(text, 1, INT32_MAX, "a count of acknowledgements"));
  }
  return {};
}

} // namespace

std::string_view name_of(fault_kind kind) { return kind_rows[static_cast<size_t>(kind)].name; }

std::string text_of(const fault_target& who) {
  using enum fault_target::role;
  if (who.names_partition())
    return fmt::format("{} {}/{}", who.is == leader ? "leader" : "follower", who.name, who.number);
  if (who.is == node) return fmt::format("node {}", who.number);
  if (who.is == coordinator) return "coordinator " + who.name;
  if (who.is == site) return "site " + who.name;
  return who.is == all ? "all" : "controller";
}

result<fault> read_fault(const program::json& keys) {
  fault out;
  PESSOA_TRY(out.kind, read_kind(keys));
  const auto name = std::string{name_of(out.kind)};
  auto valid = kind_rows[static_cast<size_t>(out.kind)].options;
  valid.insert(valid.begin(), {"do", "who", "for"});
  for (auto& entry : keys.items()) {
    if (std::ranges::count(valid, entry.key()) == 0)
      return bad_fault(name + ": " + unknown_choice("option", entry.key(), valid).message);
    if (!entry.value().is_null()) PESSOA_CHECK(read_option(entry.key(), entry.value(), out));
  }
  const auto lacks = [&](const char* key) { return !keys.contains(key) || keys[key].is_null(); };
  if (out.kind == fault_kind::bucket_down && out.who.is != fault_target::role::all)
    return bad_fault("bucket_down affects all nodes: leave out the target");
  if (lacks("who") && out.kind != fault_kind::drop_ack && out.kind != fault_kind::bucket_down)
    return bad_fault(name + " needs a target ('who'), such as \"node 2\" or \"leader orders/0\"");
  if (lacks("to") && takes_option(out.kind, "to"))
    return bad_fault(name + " needs the other end of the link ('to'), such as --to \"node 2\" or --to all");
  if (out.kind == fault_kind::drop_ack) {
    if (out.topic.empty() && out.who.names_partition()) out.topic = out.who.name;
    if (!out.count && !out.length) out.count = 1;
  }
  return out;
}

program::json keys_of(const fault& what) {
  program::json out{{"do", name_of(what.kind)}, {"who", text_of(what.who)}};
  const program::json options{{"to", text_of(what.to)},
                              {"one_way", what.one_way},
                              {"delay", length_text(what.delay)},
                              {"free", what.free_bytes},
                              {"topic", what.topic.empty() ? program::json{} : program::json(what.topic)},
                              {"count", what.count ? program::json(*what.count) : program::json{}}};
  for (auto& option : options.items())
    if (takes_option(what.kind, option.key())) out[option.key()] = option.value();
  out["for"] = what.length ? program::json(length_text(*what.length)) : program::json{};
  return out;
}

std::string scalar_text(const program::json& value) {
  return value.is_string() ? value.get<std::string>() : program::print(value);
}

result<std::chrono::milliseconds> read_length(std::string_view key, const program::json& value) {
  auto length = program::parse_duration(scalar_text(value));
  if (!length) return bad_fault(fmt::format("{}: {}", key, length.error().message));
  return length;
}

std::string length_text(std::chrono::milliseconds length) {
  return fmt::format("{}s", static_cast<double>(length.count()) / 1000);
}

std::string summary_of(const program::json& described) {
  const auto who = scalar_text(described["who"]);
  const auto ids = described["nodes"].get<std::vector<int>>();
  auto out = scalar_text(described["do"]) + " " + who;
  if (!who.starts_with("node "))
    out += (ids.size() == 1 ? " (node " : " (nodes ") + program::join(ids, ", ") + ")";
  for (const auto* key : {"to", "delay", "free", "topic", "count"})
    if (described.contains(key) && !described[key].is_null())
      out += fmt::format(", {} {}", key, scalar_text(described[key]));
  if (described.value("one_way", false)) out += ", one way";
  if (!described["for"].is_null()) return out + ", for " + scalar_text(described["for"]);
  return described.contains("count") ? out : out + ", until it is healed";
}

error unknown_choice(std::string_view what, std::string_view word,
                     const std::vector<std::string_view>& valid) {
  const auto guess = nearest(word, valid);
  return bad_fault(fmt::format("unknown {} {}{} Valid are: {}", what, pessoa::quoted(word),
                               guess.empty() ? "." : "; did you mean " + guess + "?",
                               program::join(valid, ", ")));
}

} // namespace pessoa::dev
