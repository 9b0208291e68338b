#include "tools/dev/faults/scenario.hpp"

#include "node/settings/settings.hpp"
#include "schema/files/toml_file.hpp"
#include "schema/topic_config.hpp"
#include "services/program/values.hpp"
#include "tools/dev/dev_sites.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace pessoa::dev {

namespace {

error bad_scenario(std::string message) { return {ec::invalid_argument, std::move(message)}; }

error at_line(const toml::source_region& where, const error& what) {
  return bad_scenario(fmt::format("line {}: {}", where.begin.line, what.message));
}

// A table as one object. TOML reads `retention.ms` as a table within a table, so inner keys get their dots back.
result<program::json> flattened(const toml::node& value, const std::string& prefix = {}) {
  if (!value.is_table()) return bad_scenario("a table in braces is expected");
  auto out = program::json::object();
  for (auto&& [key, entry] : *value.as_table()) {
    const auto name = prefix + std::string{key.str()};
    if (entry.is_table()) {
      PESSOA_TRY(auto inner, flattened(entry, name + "."));
      out.update(inner);
    } else if (entry.is_string()) {
      out[name] = entry.as_string()->get();
    } else if (entry.is_boolean()) {
      out[name] = entry.as_boolean()->get();
    } else if (entry.is_integer()) {
      out[name] = entry.as_integer()->get();
    } else if (entry.is_floating_point()) {
      out[name] = entry.as_floating_point()->get();
    } else {
      return bad_scenario(pessoa::quoted(name) + " takes one text, number, true or false");
    }
  }
  return out;
}

result<fault_step> read_timeline_step(const toml::node& value) {
  PESSOA_TRY(auto keys, flattened(value));
  if (!keys.contains("at")) return bad_scenario("the step lacks 'at', such as at = \"10s\"");
  fault_step step;
  PESSOA_TRY(step.at, read_length("at", keys["at"]));
  if (keys.contains("until")) {
    if (keys.contains("for")) return bad_scenario("give 'for' or 'until', not both");
    PESSOA_TRY(auto until, read_length("until", keys["until"]));
    if (until <= step.at) return bad_scenario("'until' must be later than 'at'; for a length, write 'for'");
    keys["for"] = length_text(until - step.at);
  }
  keys.erase("at");
  keys.erase("until");
  PESSOA_TRY(step.what, read_fault(keys));
  if (step.what.length || step.what.kind == fault_kind::drop_ack) return step;
  if (!ends_process(step.what.kind))
    return bad_scenario(fmt::format("{} needs a length, such as for = \"5s\"", name_of(step.what.kind)));
  step.what.length.emplace(0);
  return step;
}

result<std::vector<std::string>> read_site_list(const toml::node& value) {
  if (!value.is_array())
    return bad_scenario(R"(sites is a list of names, such as ["east", "west", "north"])");
  std::vector<std::string> names;
  for (const auto& entry : *value.as_array())
    names.push_back(entry.value_or(std::string{}));
  auto sites = parse_site_names(program::join(names, ","));
  if (!sites) return bad_scenario("sites: " + sites.error().message);
  return sites;
}

result<void> read_cluster_table(const toml::node& value, dev_scenario& into) {
  if (!value.is_table()) return bad_scenario("a table in braces is expected");
  auto scalars = *value.as_table();
  if (const auto* sites = scalars.get("sites")) {
    PESSOA_TRY(into.sites, read_site_list(*sites));
    scalars.erase("sites");
  }
  PESSOA_TRY(auto keys, flattened(scalars));
  for (auto& entry : keys.items()) {
    const auto& key = entry.key();
    auto* field = key == "nodes"        ? &into.nodes
                  : key == "topics"     ? &into.topics
                  : key == "partitions" ? &into.partitions
                                        : nullptr;
    if (field != nullptr) {
      PESSOA_TRY(*field, program::parse_integer(scalar_text(entry.value()), 1, key == "nodes" ? 100 : 1000,
                                                "a number of " + key));
    } else if (key == "round_trip") {
      const auto text = scalar_text(entry.value());
      if (const auto valid = parse_round_trip(text); !valid)
        return bad_scenario("round_trip: " + valid.error().message);
      into.node_settings.try_emplace("round-trip", text);
    } else if (key != "seconds") { // the command decides how long the run is
      return bad_scenario(
          "for real processes: "
          + unknown_choice("key", key, {"nodes", "topics", "partitions", "seconds", "sites", "round_trip"})
                .message);
    }
  }
  return {};
}

result<void> read_settings_table(const toml::node& value, bool of_nodes, dev_scenario& into) {
  PESSOA_TRY(auto keys, flattened(value));
  for (auto& entry : keys.items()) {
    const auto text = scalar_text(entry.value());
    if (of_nodes)
      PESSOA_CHECK(node::load_settings({{{"data", "data"}, {entry.key(), text}}, {}, std::nullopt}));
    else
      PESSOA_CHECK(topic_config{}.set(entry.key(), text));
    (of_nodes ? into.node_settings : into.topic_settings)[entry.key()] = text;
  }
  return {};
}

result<void> read_scenario_key(std::string_view key, const toml::node& value, dev_scenario& into) {
  if (key == "title") return {};
  if (key == "cluster") return read_cluster_table(value, into);
  if (key == "node" || key == "topic") return read_settings_table(value, key == "node", into);
  if (key == "fault")
    return bad_scenario("only the simulator draws from 'fault': write a timeline, or use --chaos");
  if (key == "timeline") return bad_scenario("timeline is a list of tables { at, do, who, for }");
  std::vector<std::string_view> keys{"workload", "client", "expect", "draw", "final_crash"};
  if (std::ranges::count(keys, key) > 0) {
    into.ignored.emplace_back(key);
    return {};
  }
  keys.insert(keys.begin(), {"title", "cluster", "timeline", "node", "topic"});
  return unknown_choice("key", key, keys);
}

result<void> read_timeline_steps(const toml::array& entries, dev_scenario& into) {
  for (auto& entry : entries) {
    auto step = read_timeline_step(entry);
    if (!step) return at_line(entry.source(), step.error());
    into.steps.push_back(*step);
  }
  return {};
}

// The simulator has t1 and t2 without being told, and its files rely on that.
bool names_default_topic(const fault_step& step) {
  const auto is_default = [](const std::string& name) { return name == "t1" || name == "t2"; };
  return is_default(step.what.topic) || (step.what.who.names_partition() && is_default(step.what.who.name))
         || (step.what.to.names_partition() && is_default(step.what.to.name));
}

result<dev_scenario> parse_dev_scenario(const toml::table& table) {
  dev_scenario out;
  for (auto&& [key, value] : table) {
    if (key.str() == "timeline" && value.is_array())
      PESSOA_CHECK(read_timeline_steps(*value.as_array(), out));
    else if (auto read = read_scenario_key(key.str(), value, out); !read)
      return at_line(value.source(), read.error());
  }
  if (!table.contains("timeline"))
    return bad_scenario("it has no timeline; 'pessoa simulate --example' prints one");
  std::ranges::stable_sort(out.steps, {}, &fault_step::at);
  if (out.topics == 0 && std::ranges::any_of(out.steps, names_default_topic)) out.topics = 2;
  return out;
}

// JSON's texts, numbers and switches are TOML's too.
std::string inline_table(const program::json& keys) {
  std::vector<std::string> pairs;
  for (auto& entry : keys.items())
    if (!entry.value().is_null()) pairs.push_back(entry.key() + " = " + program::print(entry.value()));
  return "{ " + program::join(pairs, ", ") + " }";
}

} // namespace

result<dev_scenario> read_scenario(const std::string& path) {
  PESSOA_TRY(const auto table, read_toml_file(path));
  auto parsed = parse_dev_scenario(table);
  if (!parsed) return bad_scenario("scenario " + path + ": " + parsed.error().message);
  return parsed;
}

std::string scenario_text(const dev_scenario& scenario) {
  const auto sites = scenario.sites.empty() ? program::json{} : program::json(scenario.sites);
  auto out = "cluster = " + inline_table({{"nodes", scenario.nodes}, {"sites", sites}}) + "\n";
  if (!scenario.node_settings.empty()) out += "node = " + inline_table(scenario.node_settings) + "\n";
  out += "timeline = [\n";
  for (auto& step : scenario.steps) {
    program::json keys{{"at", length_text(step.at)}};
    keys.update(keys_of(step.what));
    out += "  " + inline_table(keys) + ",\n";
  }
  return out + "]\n";
}

int chaos_steps::between(int low, int high) {
  return low + static_cast<int>(random_.below(static_cast<uint64_t>(high - low) + 1));
}

fault_step chaos_steps::next() {
  using std::chrono::milliseconds;
  // Without bucket_down, so that a seed draws the faults that it drew in earlier releases.
  constexpr auto kinds = static_cast<uint64_t>(fault_kind::bucket_down);
  fault what;
  do
    what.kind = static_cast<fault_kind>(random_.below(kinds));
  while (nodes_ == 1 && is_link_fault(what.kind));
  what.who = {fault_target::role::node, between(1, nodes_)};
  what.length = milliseconds{100 * between(10, 50)};
  if (what.kind == fault_kind::cut_link || what.kind == fault_kind::slow_link) {
    what.to = {fault_target::role::node, (what.who.number - 1 + between(1, nodes_ - 1)) % nodes_ + 1};
    what.one_way = between(0, 3) == 0;
  }
  what.delay = milliseconds{10 * between(2, 20)};
  if (what.kind == fault_kind::drop_ack) {
    what.who = {}; // wherever the program writes
    what.count = between(1, 3);
  }
  fault_step step{calm_until_, what};
  calm_until_ += *what.length + milliseconds{100 * between(20, 50)};
  return step;
}

} // namespace pessoa::dev
