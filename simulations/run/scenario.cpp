#include "simulations/run/scenario.hpp"

#include "client/core/client_config.hpp"
#include "node/settings/settings.hpp"
#include "schema/files/small_file.hpp"
#include "schema/topic_config.hpp"
#include "simulations/run/built_in_scenarios.hpp"
#include "simulations/run/fault_kinds.hpp"
#include "simulations/run/toml_values.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>

namespace pessoa::sim {

namespace {

error wrong(std::string_view file, const toml::source_region& at, const std::string& what) {
  return {ec::invalid_argument,
          "scenario " + std::string{file} + ", line " + std::to_string(at.begin.line) + ": " + what};
}

constexpr int64_t nodes_max = 30, seconds_max = 3600;

struct number {
  std::string_view key;
  int64_t min, max;
  std::function<void(int64_t)> set;
};

// `others` are read elsewhere.
result<void> read_numbers(std::string_view file, const toml::node& value, const std::vector<number>& known,
                          std::initializer_list<std::string_view> others = {}) {
  auto* table = value.as_table();
  if (table == nullptr) return wrong(file, value.source(), "a table in braces is expected");
  for (auto&& [key, entry] : *table) {
    auto name = std::string{key.str()};
    auto found = std::find_if(known.begin(), known.end(), [&](auto& n) { return name == n.key; });
    if (std::find(others.begin(), others.end(), name) != others.end()) continue;
    if (found == known.end()) {
      std::vector<std::string_view> names(others);
      for (auto& n : known)
        names.push_back(n.key);
      return wrong(file, entry.source(), unknown_name("key", name, names));
    }
    auto* integer = entry.as_integer();
    if (integer == nullptr || integer->get() < found->min || integer->get() > found->max)
      return wrong(file, entry.source(),
                   name + " is a number from " + std::to_string(found->min) + " to "
                       + std::to_string(found->max));
    found->set(integer->get());
  }
  return {};
}

result<void> read_switches(std::string_view file, const toml::node& value,
                           const std::map<std::string, bool*>& known) {
  auto* table = value.as_table();
  if (table == nullptr) return wrong(file, value.source(), "a table in braces is expected");
  for (auto&& [key, entry] : *table) {
    auto found = known.find(std::string{key.str()});
    if (found == known.end() || !entry.is_boolean())
      return wrong(file, entry.source(), "draw knows node, topics and clients, each true or false");
    *found->second = entry.value_or(true);
  }
  return {};
}

// Settings as text, each looked at by `check`. TOML reads `retention.ms` as a table within a table: `prefix` has the
// outer keys.
result<void> read_settings(std::string_view file, const toml::node& value,
                           const std::function<result<void>(const std::string&, const std::string&)>& check,
                           std::map<std::string, std::string>& into, const std::string& prefix = {}) {
  auto* table = value.as_table();
  if (table == nullptr) return wrong(file, value.source(), "a table of settings is expected");
  for (auto&& [key, entry] : *table) {
    auto name = prefix + std::string{key.str()};
    if (entry.is_table()) {
      PESSOA_CHECK(read_settings(file, entry, check, into, name + "."));
      continue;
    }
    auto text = text_of(entry);
    if (!text) return wrong(file, entry.source(), name + " is a text, a number, true or false");
    if (auto fine = check(name, *text); !fine) return wrong(file, entry.source(), fine.error().message);
    if (!into.emplace(name, *text).second) return wrong(file, entry.source(), name + " is set twice");
  }
  return {};
}

result<void> check_node_setting(const std::string& name, const std::string& value) {
  if (name == "bucket" || name == "bucket-credentials")
    return error{ec::invalid_argument,
                 "simulated nodes reach no real bucket: write bucket = true beside 'node'"};
  PESSOA_CHECK(node::load_settings({{{"data", "data"}, {name, value}}, {}, std::nullopt}));
  return {};
}
result<void> check_topic_setting(const std::string& name, const std::string& value) {
  return topic_config{}.set(name, value);
}
result<void> check_client_setting(const std::string& name, const std::string& value) {
  auto checked = client::check_setting(name, value);
  if (!checked.ok()) return error{checked.error().code, checked.error().message};
  return {};
}

result<void> read_faults(std::string_view file, const toml::node& value, std::vector<fault_choice>& into) {
  auto* list = value.as_array();
  if (list == nullptr) return wrong(file, value.source(), "fault is a list of tables { kind, percent }");
  for (auto& entry : *list) {
    auto* table = entry.as_table();
    auto kind = table != nullptr ? (*table)["kind"].value<std::string>() : std::nullopt;
    for (auto* key : {"at", "do", "who", "for", "until"})
      if (table != nullptr && table->contains(key))
        return wrong(
            file, entry.source(),
            fmt::format("'{}' belongs to a step of 'timeline' (see --example). A drawn fault has the keys "
                        "kind, percent, times, after",
                        key));
    if (!kind)
      return wrong(file, entry.source(), "a fault needs a kind: 'pessoa simulate --list faults' shows them");
    auto& kinds = fault_kinds();
    if (std::none_of(kinds.begin(), kinds.end(), [&](auto& k) { return *kind == k.name; })) {
      std::vector<std::string_view> names;
      for (auto& k : kinds)
        names.push_back(k.name);
      return wrong(file, entry.source(), unknown_name("fault", *kind, names));
    }
    fault_choice choice{*kind};
    PESSOA_CHECK(
        read_numbers(file, entry,
                     {{"percent", 0, 100, [&](int64_t x) { choice.percent = static_cast<uint32_t>(x); }},
                      {"times", 1, 100, [&](int64_t x) { choice.times = x; }}},
                     {"kind", "after"}));
    if (auto* after = table->get("after")) {
      auto found = std::find(std::begin(moments), std::end(moments), after->value_or(std::string_view{}));
      if (found == std::end(moments))
        return wrong(
            file, after->source(),
            "a fault comes after an election, a proposal, an admission, a controller, a candidacy or voters");
      choice.after = static_cast<moment>(found - std::begin(moments));
    }
    into.push_back(std::move(choice));
  }
  return {};
}

result<timeline_step> read_step(std::string_view file, const toml::node& value, const scenario& of) {
  auto keys = keys_of_step(value);
  if (!keys) return wrong(file, value.source(), keys.error().message);
  auto step = parse_step(*keys);
  if (!step) return wrong(file, value.source(), step.error().message);
  if (is_between_nodes(step->what.action) && of.nodes == 1)
    return wrong(file, value.source(), keys->at("do") + " needs other nodes: cluster = { nodes = 3 }");
  return step;
}

// After all other keys: it depends on the cluster, and changes defaults.
result<void> read_timeline(std::string_view file, const toml::table& all, scenario& into) {
  constexpr int64_t calm_seconds = 15; // unless the file says how long the load lasts
  auto& value = *all.get("timeline");
  if (all.contains("fault"))
    return wrong(file, value.source(),
                 "beside a timeline nothing else strikes: remove 'fault' or 'timeline'");
  auto* list = value.as_array();
  if (list == nullptr)
    return wrong(file, value.source(), "timeline is a list of tables { at, do, who, for }");
  const bool has_seconds = all["cluster"]["seconds"].is_value();
  auto& steps = into.timeline.emplace();
  for (auto& entry : *list) {
    PESSOA_TRY(auto step, read_step(file, entry, into));
    if (!has_seconds)
      into.seconds = std::clamp(step.end() / second + calm_seconds, into.seconds, seconds_max);
    if (step.end() > into.seconds * second)
      return wrong(
          file, entry.source(),
          fmt::format(
              "the step ends at {}, and the load at {}s: move the step, or raise 'seconds' of 'cluster'",
              format_span(step.end()), into.seconds));
    steps.push_back(std::move(step));
  }
  return {};
}

result<void> read_expectations(std::string_view file, const toml::node& value, expectations& into) {
  auto count = [](std::string_view key, std::optional<uint64_t>& field) {
    return number{key, 0, INT32_MAX, [&field](int64_t x) { field = static_cast<uint64_t>(x); }};
  };
  PESSOA_CHECK(
      read_numbers(file, value,
                   {count("acknowledged_min", into.acknowledged_min), count("failed_max", into.failed_max),
                    count("doubled_max", into.doubled_max), count("load_moves_max", into.load_moves_max),
                    count("busiest_percent_max", into.busiest_percent_max)},
                   {"write_pause_max", "recovery_within"}));
  for (auto [key, field] : {std::pair{"write_pause_max", &into.write_pause_max},
                            std::pair{"recovery_within", &into.recovery_within}}) {
    auto* given = value.as_table()->get(key);
    if (given == nullptr) continue;
    auto span = parse_span(key, text_of(*given).value_or(""));
    if (!span) return wrong(file, given->source(), span.error().message);
    *field = *span;
  }
  return {};
}

// After the numbers of `cluster`.
result<void> read_sites(std::string_view file, const toml::table& cluster, scenario& into) {
  if (const auto* given = cluster.get("sites")) {
    const auto* list = given->as_array();
    if (list == nullptr || !list->is_homogeneous(toml::node_type::string))
      return wrong(file, given->source(), R"(sites is a list of names, such as ["east", "west", "north"])");
    for (const auto& name : *list)
      into.sites.racks.push_back(name.value_or(std::string{}));
  }
  if (const auto* given = cluster.get("round_trip")) {
    const auto span = parse_span("round_trip", text_of(*given).value_or(""));
    if (!span) return wrong(file, given->source(), span.error().message);
    into.sites.round_trip = *span;
  }
  if (into.founders > 0 && !into.sites.racks.empty())
    return wrong(file, cluster.source(), "a scenario with founders has no sites");
  if (const auto why = into.sites.objection(static_cast<size_t>(into.nodes)))
    return wrong(file, cluster.source(), *why);
  return {};
}

result<void> read_bucket(std::string_view file, const toml::node& value, scenario& into) {
  const auto percent = value.is_boolean() ? (value.value_or(false) ? 100 : 0) : value.value_or(int64_t{-1});
  if (percent < 0 || percent > 100)
    return wrong(file, value.source(), "bucket is true, false, or the percentage of the seeds that have one");
  into.bucket_percent = static_cast<uint32_t>(percent);
  return {};
}

// After all other keys.
result<void> read_loss(std::string_view file, const toml::table& all, scenario& into) {
  const auto& value = *all.get("loss");
  const auto name = value.value_or(std::string{});
  const auto* found = std::ranges::find(loss_kinds, name);
  if (found == std::end(loss_kinds))
    return wrong(file, value.source(),
                 unknown_name("loss", name, {std::begin(loss_kinds), std::end(loss_kinds)}));
  if (into.nodes != 3 || into.founders > 0 || all.size() > (all.contains("title") ? 3U : 2U))
    return wrong(
        file, value.source(),
        "a scenario with a loss has its own clients and faults: it needs cluster = { nodes = 3 }, and "
        "beside that there may be a title only");
  into.loss = static_cast<loss_kind>(found - std::begin(loss_kinds));
  into.bucket_percent = strikes_workers(*into.loss) ? 0 : 100;
  into.draw_node = into.draw_topics = into.draw_clients = false;
  return {};
}

// The defaults that depend on which keys a file has.
void set_defaults(const toml::table& all, scenario& into) {
  auto* drawn = all["fault"].as_array();
  const bool scripted = all.contains("timeline");
  into.is_empty_file = all.empty();
  into.all_faults = !scripted && drawn == nullptr;
  into.final_crash = !scripted && (drawn == nullptr || !drawn->empty());
  into.draw_node = into.draw_topics = into.draw_clients = !scripted;
}

} // namespace

world_time scenario::calm_begins() const {
  if (!timeline) return seconds * second * 3 / 4;
  world_time last = 0;
  for (auto& step : *timeline)
    last = std::max(last, step.end());
  return last;
}

const std::vector<client_count>& client_counts() {
  static const std::vector<client_count> all{
      {"hostile", &scenario::hostile, 10},
      {"time_searchers", &scenario::time_searchers, 10},
      {"group_watchers", &scenario::group_watchers, 100},
      {"group_members", &scenario::group_members, 100},
      {"group_kafka_members", &scenario::group_kafka_members, 100},
      {"group_static_members", &scenario::group_static_members, 100},
      {"group_stale_committers", &scenario::group_stale_committers, 100},
      {"group_newer_members", &scenario::group_newer_members, 100},
      {"queue_workers", &scenario::queue_workers, 20},
      {"key_clients", &scenario::key_clients, 20},
      {"lease_clients", &scenario::lease_clients, 20},
      {"timed_workers", &scenario::timed_workers, 1},
      {"slow_readers", &scenario::slow_readers, 1},
      {"erasers", &scenario::erasers, 1},
      {"mirrors", &scenario::mirrors, 1},
      {"backups", &scenario::backups, 1},
      {"kafka_old_transactors", &scenario::kafka_old_transactors, 20},
      {"kafka_transactors", &scenario::kafka_transactors, 20},
      {"view_workers", &scenario::view_workers, 20},
      {"connect_workers", &scenario::connect_workers, 20},
      {"table_workers", &scenario::table_workers, 20},
      {"stream_workers", &scenario::stream_workers, 20},
      {"transactors", &scenario::transactors, 20},
      {"kafka_readers", &scenario::kafka_readers, 100},
      {"kafka_writers", &scenario::kafka_writers, 100},
      {"kafka_short_writers", &scenario::kafka_short_writers, 100},
      {"compacted_topics", &scenario::compacted_topics, 100},
      {"operators", &scenario::operators, 1},
      {"resizers", &scenario::resizers, 1},
      {"removers", &scenario::removers, 1},
      {"column_publishers", &scenario::column_publishers, 1},
      {"claimants", &scenario::claimants, 1},
      {"uncommitted_readers", &scenario::uncommitted_readers, 1},
      {"hot_topics", &scenario::hot_topics, 100},
      {"swinging_topics", &scenario::swinging_topics, 100},
      {"administrators", &scenario::administrators, 1},
      {"churning_topics", &scenario::churning_topics, 100},
      {"readers", &scenario::readers, 100},
      {"plain_writers", &scenario::plain_writers, 100},
      {"writers", &scenario::writers, 100},
  };
  return all;
}

result<scenario> parse_scenario(std::string_view name, std::string_view text) {
  PESSOA_TRY(const auto table, parse_toml(text, "scenario " + std::string{name}));
  scenario out;
  out.name = name;
  set_defaults(table, out);
  auto into = [](auto& field) {
    return [&field](int64_t x) { field = static_cast<std::decay_t<decltype(field)>>(x); };
  };
  for (auto&& [key, value] : table) {
    if (key == "title") {
      out.title = value.value_or(std::string{});
    } else if (key == "cluster") {
      PESSOA_CHECK(read_numbers(name, value,
                                {{"nodes", 1, nodes_max, into(out.nodes)},
                                 {"joining", 1, nodes_max - 1, into(out.joining)},
                                 {"older", 1, nodes_max, into(out.older)},
                                 {"leaving", 1, nodes_max - 1, into(out.leaving)},
                                 {"founders", 1, nodes_max, into(out.founders)},
                                 {"struck", 1, nodes_max, into(out.struck)},
                                 {"seconds", 4, seconds_max, into(out.seconds)},
                                 {"topics", 1, 1000, into(out.topics)},
                                 {"partitions", 1, 1000, into(out.partitions)}},
                                {"sites", "round_trip"}));
      PESSOA_CHECK(read_sites(name, *value.as_table(), out));
    } else if (key == "workload") {
      std::vector<number> known{{"directories", 1, directories_max, into(out.directories)},
                                {"first_directory", 0, directories_max - 1, into(out.first_directory)}};
      for (auto& clients : client_counts())
        known.push_back({clients.name, 0, clients.max, into(out.*clients.count)});
      PESSOA_CHECK(read_numbers(name, value, known));
      if (auto alone = value.as_table()->size();
          out.directories + out.first_directory > directories_max
          || (out.first_directory > 0 && out.directories == 0)
          || (out.directories > 0 && alone > (out.first_directory > 0 ? 2u : 1u)))
        return wrong(name, value.source(),
                     "directories, of which a seed has at most " + std::to_string(directories_max)
                         + ", stand alone with first_directory: no clients work beside them");
    } else if (key == "fault") {
      PESSOA_CHECK(read_faults(name, value, out.faults));
    } else if (key == "draw") {
      PESSOA_CHECK(read_switches(
          name, value,
          {{"node", &out.draw_node}, {"topics", &out.draw_topics}, {"clients", &out.draw_clients}}));
    } else if (key == "node") {
      PESSOA_CHECK(read_settings(name, value, check_node_setting, out.node));
    } else if (key == "topic") {
      PESSOA_CHECK(read_settings(name, value, check_topic_setting, out.topic));
    } else if (key == "client") {
      PESSOA_CHECK(read_settings(name, value, check_client_setting, out.client));
    } else if (key == "final_crash") {
      if (!value.is_boolean()) return wrong(name, value.source(), "final_crash is true or false");
      out.final_crash = value.value_or(true);
    } else if (key == "mixed") {
      if (!value.is_boolean()) return wrong(name, value.source(), "mixed is true or false");
      out.mixed = value.value_or(false);
    } else if (key == "expect") {
      PESSOA_CHECK(read_expectations(name, value, out.expect));
    } else if (key == "bucket") {
      PESSOA_CHECK(read_bucket(name, value, out));
    } else if (key != "timeline" && key != "loss") {
      return wrong(name, value.source(),
                   unknown_name("key", key.str(),
                                {"title", "cluster", "workload", "timeline", "expect", "fault", "draw",
                                 "node", "topic", "client", "final_crash", "mixed", "bucket", "loss"}));
    }
  }
  if (table.contains("timeline")) PESSOA_CHECK(read_timeline(name, table, out));
  if (table.contains("loss")) PESSOA_CHECK(read_loss(name, table, out));
  if (out.mixed && table.size() > (table.contains("title") ? 2u : 1u))
    return wrong(name, table.source(),
                 "a mixed scenario draws everything: beside mixed there may be a title only");
  if (!out.sites.racks.empty() && out.node.contains("rack"))
    return wrong(name, table.source(), "the sites of 'cluster' set each node's rack: remove it from 'node'");
  if (out.joining >= out.nodes)
    return wrong(name, table.source(),
                 "the first node of a cluster joins nobody: joining is less than nodes");
  if (out.leaving >= out.nodes)
    return wrong(name, table.source(), "one node has to stay: leaving is less than nodes");
  if (out.founders > 0 && (out.nodes < std::max(out.founders, 3) || out.founders == 2))
    return wrong(name, table.source(), "founders is 1, or from 3 to nodes, and needs at least 3 nodes");
  if (out.founders > 0 && table.size() > (table.contains("title") ? 2u : 1u))
    return wrong(name, table.source(),
                 "a scenario with founders has no clients and draws its own faults: beside cluster there may "
                 "be a title only");
  if (out.directories > 0 && table.size() > (table.contains("title") ? 2u : 1u))
    return wrong(name, table.source(),
                 "directories draw their own sizes and faults: beside workload there may be a title only");
  return out;
}

const std::vector<scenario>& known_scenarios() {
  static const std::vector<scenario> all = [] {
    std::vector<scenario> out;
    for (auto& [name, text] : built_in_scenarios()) {
      auto parsed = parse_scenario(name, text);
      PESSOA_ASSERT(parsed.ok(), parsed.error());
      out.push_back(std::move(*parsed));
    }
    return out;
  }();
  return all;
}

result<scenario> find_scenario(const std::string& name_or_file) {
  std::string names;
  for (auto& known : known_scenarios()) {
    if (known.name == name_or_file) return known;
    names += (names.empty() ? "" : ", ") + known.name;
  }
  const auto text = read_text_file(name_or_file);
  if (!text && text.error().code == ec::not_found)
    return error{ec::not_found, "there is no scenario " + pessoa::quoted(name_or_file)
                                    + " and no such file; built in are " + names};
  PESSOA_CHECK(text);
  return parse_scenario(std::filesystem::path{name_or_file}.stem().string(), *text);
}

} // namespace pessoa::sim
