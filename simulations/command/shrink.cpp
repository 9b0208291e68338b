#include "simulations/command/shrink.hpp"

#include "simulations/plants/plants.hpp"
#include "simulations/run/fault_kinds.hpp"
#include "simulations/run/faults.hpp"

#include <fmt/format.h>

#include <cstdio>
#include <set>
#include <utility>

namespace pessoa::sim {

namespace {

// Every kind by name, so that one can be left out.
scenario spelled_out(scenario what) {
  if (what.directories == 0 && what.founders == 0 && std::exchange(what.all_faults, false))
    for (auto& kind : fault_kinds())
      what.faults.push_back({kind.name, kind.percent});
  return what;
}

class shrinking {
public:
  shrinking(scenario what, outcome out, uint64_t seed)
      : best_{std::move(what), std::move(out), 1}, seed_(seed) {}

  // Keeps the smaller scenario if it fails in the same way.
  bool keep(const scenario& smaller, const std::string& how) {
    ++best_.tries;
    auto out = run_seed(smaller, seed_);
    bool same = out.verdict == verdict::failed && out.reason == best_.out.reason;
    // A smaller cluster must not make another step miss its target.
    if (out.reason == faults::target_check) same = same && out.why == best_.out.why;
    std::fprintf(stderr, "  %-40s %s\n", how.c_str(), same ? "still fails" : "needed");
    if (!same) return false;
    best_.what = smaller;
    best_.out = std::move(out);
    return true;
  }
  // Smaller values for a number, down to `least`, as far as it goes.
  void lower(int64_t least, const std::string& name, const std::function<int64_t(const scenario&)>& get,
             const std::function<void(scenario&, int64_t)>& set) {
    for (auto now = get(best_.what); now > least; now = get(best_.what)) {
      auto smaller = best_.what;
      set(smaller, least + (now - least) / 2);
      if (!keep(smaller, fmt::format("{} {} instead of {}", name, get(smaller), now))) return;
    }
  }
  [[nodiscard]] const scenario& what() const { return best_.what; }
  shrunk finish() { return std::move(best_); }

private:
  shrunk best_;
  uint64_t seed_;
};

} // namespace

std::optional<shrunk> shrink(const batch_options& options, uint64_t seed) {
  plants::active() = options.plant;
  auto whole = spelled_out(scenario_of(options, seed));
  auto first = run_seed(whole, seed);
  if (first.verdict != verdict::failed) return std::nullopt;
  if (whole.founders > 0 || whole.loss) return shrunk{whole, std::move(first), 1};
  if (whole.directories > 0) {
    whole.first_directory = *first.failed_directory;
    whole.directories = 1;
    return shrunk{whole, run_seed(whole, seed), 2};
  }
  shrinking best{whole, std::move(first), seed};
  for (auto& choice : whole.faults) {
    auto smaller = best.what();
    std::erase_if(smaller.faults, [&](auto& c) { return c.kind == choice.kind; });
    if (smaller.faults.empty()) break;
    best.keep(smaller, "without " + choice.kind);
  }
  for (auto i = whole.timeline ? whole.timeline->size() : 0; i-- > 0;) {
    auto smaller = best.what();
    smaller.timeline->erase(smaller.timeline->begin() + static_cast<ptrdiff_t>(i));
    best.keep(smaller, "without " + to_toml((*whole.timeline)[i]));
  }
  if (best.what().final_crash) {
    auto smaller = best.what();
    smaller.final_crash = false;
    best.keep(smaller, "without the crash before the last look");
  }
  if (auto smaller = best.what(); std::exchange(smaller.sites.round_trip, 0) > 0)
    best.keep(smaller, "without the round trip");
  auto settings = [&](const std::string& whose, auto member) {
    auto smaller = best.what();
    if (!std::exchange(smaller.*member, false)) return;
    best.keep(smaller, "settings of " + whose + " at their default");
  };
  settings("nodes", &scenario::draw_node);
  settings("topics", &scenario::draw_topics);
  settings("clients", &scenario::draw_clients);
  auto number = [&](int64_t least, const std::string& name, auto member) {
    best.lower(
        least, name, [member](const scenario& s) { return static_cast<int64_t>(s.*member); },
        [member](scenario& s, int64_t x) { s.*member = static_cast<std::decay_t<decltype(s.*member)>>(x); });
  };
  auto steps_end = whole.timeline ? best.what().calm_begins() : 0;
  number(std::max<int64_t>(4, (steps_end + second - 1) / second), "seconds", &scenario::seconds);
  for (auto& clients : client_counts())
    number(0, std::string{clients.name}, clients.count);
  number(1, "topics", &scenario::topics);
  number(1, "partitions", &scenario::partitions);
  return best.finish();
}

namespace {

std::string table_of(const char* name, const std::map<std::string, std::string>& settings) {
  if (settings.empty()) return {};
  std::string out;
  for (auto& [key, value] : settings)
    out += fmt::format("{}\"{}\" = \"{}\"", out.empty() ? "" : ", ", key, value);
  return fmt::format("{} = {{ {} }}\n", name, out);
}

std::string table_of(const expectations& expect) {
  std::vector<std::string> keys;
  if (expect.write_pause_max)
    keys.push_back(fmt::format("write_pause_max = \"{}\"", format_span(*expect.write_pause_max)));
  if (expect.recovery_within)
    keys.push_back(fmt::format("recovery_within = \"{}\"", format_span(*expect.recovery_within)));
  if (expect.acknowledged_min) keys.push_back(fmt::format("acknowledged_min = {}", *expect.acknowledged_min));
  if (expect.failed_max) keys.push_back(fmt::format("failed_max = {}", *expect.failed_max));
  if (expect.doubled_max) keys.push_back(fmt::format("doubled_max = {}", *expect.doubled_max));
  return keys.empty() ? "" : fmt::format("expect = {{ {} }}\n", fmt::join(keys, ", "));
}

} // namespace

std::string to_toml(const scenario& what) {
  if (what.directories > 0)
    return fmt::format("title = \"{}\"\nworkload = {{ directories = {}, first_directory = {} }}\n",
                       what.title, what.directories, what.first_directory);
  if (what.founders > 0)
    return fmt::format("title = \"{}\"\ncluster = {{ nodes = {}, founders = {}, seconds = {} }}\n",
                       what.title, what.nodes, what.founders, what.seconds);
  if (what.loss)
    return fmt::format(
        "title = \"{}\"\ncluster = {{ nodes = {}, seconds = {}, partitions = {} }}\nloss = \"{}\"\n",
        what.title, what.nodes, what.seconds, what.partitions, loss_kinds[static_cast<size_t>(*what.loss)]);
  auto given = [](const char* name, int32_t value) {
    return value == 0 ? "" : fmt::format("{} = {}, ", name, value);
  };
  auto of_nodes = what.nodes == 1 ? ""
                                  : fmt::format("nodes = {}, {}{}{}struck = {}, ", what.nodes,
                                                given("joining", what.joining), given("older", what.older),
                                                given("leaving", what.leaving), what.struck_max());
  if (!what.sites.racks.empty())
    of_nodes += fmt::format(R"(sites = ["{}"], round_trip = "{}", )", fmt::join(what.sites.racks, R"(", ")"),
                            format_span(what.sites.round_trip));
  std::string workload;
  for (auto& clients : client_counts())
    workload += fmt::format("{}{} = {}", workload.empty() ? "" : ", ", clients.name, what.*clients.count);
  auto out = fmt::format("title = \"{}\"\ncluster = {{ {}seconds = {}, topics = {}, partitions = {} }}\n"
                         "workload = {{ {} }}\ndraw = {{ node = {}, topics = {}, clients = {} }}\n",
                         what.title, of_nodes, what.seconds, what.topics, what.partitions, workload,
                         what.draw_node, what.draw_topics, what.draw_clients);
  if (what.bucket_percent > 0) out += fmt::format("bucket = {}\n", what.bucket_percent);
  out += table_of("node", what.node) + table_of("topic", what.topic) + table_of("client", what.client);
  out += table_of(what.expect) + fmt::format("final_crash = {}\n", what.final_crash);
  if (what.all_faults) return out;
  out += what.timeline ? "timeline = [\n" : "fault = [\n";
  if (what.timeline)
    for (auto& step : *what.timeline)
      out += "  " + to_toml(step) + ",\n";
  for (auto& choice : what.faults)
    out += fmt::format(
        "  {{ kind = \"{}\", percent = {}{}{} }},\n", choice.kind, choice.percent,
        choice.after ? fmt::format(", after = \"{}\"", moments[static_cast<size_t>(*choice.after)]) : "",
        choice.times ? fmt::format(", times = {}", *choice.times) : "");
  return out + "]\n";
}

std::string as_timeline(scenario what, const outcome& run) {
  // The drawn kinds that consist of steps alone.
  const std::set<std::string> expressible{
      "kill",     "power",     "restart",   "early_stop",    "stop",       "pause",     "cut_off",
      "cut_link", "unheard",   "slow_link", "slow_disk",     "stuck_disk", "hung_disk", "full_disk",
      "kill_all", "power_all", "hostile",   "below_reserve", "last_byte",  "site_cut",  "bucket_down"};
  const auto calm = what.calm_begins();
  what.all_faults = false;
  what.faults.clear();
  auto& steps = what.timeline.emplace();
  for (auto step : run.applied) {
    auto left = (calm - step.at) / millisecond * millisecond;
    if (left <= 0 && step.what.span > 0) continue;
    step.what.span = std::min(step.what.span, std::max<world_time>(left, 0));
    steps.push_back(std::move(step));
  }
  auto text =
      fmt::format("# The faults of seed {} of scenario {}. Run it with --seed {}; timings will differ.\n",
                  run.seed, run.scenario, run.seed);
  for (auto& [kind, count] : run.faults)
    if (!expressible.contains(kind))
      text += fmt::format("# Left out, because no step says it: {} ({})\n", kind, count);
  return text + to_toml(what);
}

} // namespace pessoa::sim
