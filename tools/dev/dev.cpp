// pessoa dev: a development cluster on this machine.
#include "tools/dev/dev.hpp"

#include "schema/base/shell_word.hpp"
#include "services/program/connection.hpp"
#include "services/program/files.hpp"
#include "services/program/interrupt.hpp"
#include "services/program/table.hpp"
#include "services/program/values.hpp"
#include "tools/dev/cluster_lock.hpp"
#include "tools/dev/console.hpp"
#include "tools/dev/dev_bucket.hpp"
#include "tools/dev/dev_ports.hpp"
#include "tools/dev/dev_sites.hpp"
#include "tools/dev/guardian/control_socket.hpp"
#include "tools/dev/guardian/guardian.hpp"

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <unistd.h>

namespace pessoa::dev {

namespace {

constexpr int64_t nodes_by_default = 1; // of a new cluster

struct dev_options {
  std::optional<std::string> name;
  std::optional<std::string> directory;
  int64_t count = 0; // 0: not said
  int64_t id = 0;
  std::optional<int64_t> registry_port;
  site_options spread;
  bool purge = false;
  bool secure = false;
  bool with_faults = false;
  bool with_console = false;
  bool as_json = false;
};

std::string default_directory(program::console& term, const std::string& name) {
  return program::base_directory(term.env(), "XDG_DATA_HOME", ".local/share") + "/pessoa/" + name;
}

void show_sites(program::console& term, const dev_cluster& cluster) {
  for (const auto& site : cluster.sites) {
    std::vector<int> ids;
    for (const auto& node : cluster.nodes)
      if (cluster.site_of(node) == site) ids.push_back(node.id);
    if (!ids.empty())
      term.line("site " + site + (ids.size() == 1 ? ": node " : ": nodes ") + program::join(ids, ", "));
  }
}

void show(program::console& term, const dev_cluster& cluster, bool as_json) {
  auto guarded = ask_guardian(cluster.control_socket(), {{"command", "status"}});
  if (as_json) {
    auto out = to_json(cluster);
    if (guarded) out["faults"] = (*guarded)["faults"];
    for (const auto& service : running_dev_services(cluster.directory))
      out[service.name] = service.url;
    term.data_line(program::print(out));
    return;
  }
  program::table text{{">node", "state", ">pid", "rpc", "kafka", "http", "data"}};
  for (auto& node : cluster.nodes) {
    auto state = state_name(node);
    text.row({std::to_string(node.id), std::string{state},
              state == "down" ? "-" : std::to_string(node.runs.pid), node.at.rpc,
              node.at.kafka.value_or("off"), node.at.http.value_or("off"), cluster.data_of(node)});
  }
  term.write(text.text());
  show_sites(term, cluster);
  if (guarded)
    for (auto& each : (*guarded)["faults"])
      term.line("fault " + program::print(each["id"]) + ": " + summary_of(each));
}

// Whether a node answers, and the id of its cluster.
result<std::string> ask_for_id(const dev_cluster& cluster, const std::string& bootstrap) {
  auto settings = dev_client_settings(cluster, bootstrap, std::chrono::seconds{60});
  settings.set("bootstrap.wait.ms", "10000").value();
  auto connected = client::cluster::connect(settings);
  if (!connected) return error{ec::timed_out, connected.error().message};
  return connected->id();
}

// Saves the nodes and the id of their cluster. If no node answers, the known id stays.
result<void> remember(program::console& term, dev_cluster& cluster) {
  std::string running;
  for (auto& node : cluster.nodes)
    if (state_of(node.runs) == process_state::up) running += (running.empty() ? "" : ",") + node.at.rpc;
  if (!running.empty())
    if (auto id = ask_for_id(cluster, running); id) cluster.id = *id;
  return save_dev_cluster(store_of(term.env(), cluster), cluster);
}

// Two that begin at once may choose the same ports: the one that comes second chooses again.
result<void> start_on_free_ports(program::console& term, dev_cluster& cluster,
                                 const std::vector<dev_node*>& nodes, const start_options& options) {
  constexpr unsigned attempts = 8;
  auto turn = static_cast<unsigned>(::getpid()) * 31;
  if (cluster.is_guarded()) PESSOA_CHECK(ensure_guardian(cluster));
  for (unsigned attempt = 1;; ++attempt) {
    for (auto* node : nodes) {
      // The proxies of a node that has just ended may still hold its ports, and the guardian knows that.
      if (cluster.is_guarded() && attempt == 1 && !node->at.rpc.empty()) continue;
      if (cluster.temporary && node->at.rpc.empty())
        node->at = random_ports();
      else
        choose_ports(term, cluster, *node, turn * attempt);
    }
    auto started = start_nodes(cluster, nodes, options);
    if (started || attempt == attempts || started.error().code != ec::address_in_use) return started;
  }
}

// One more node, which enters the cluster or, as the first one, begins it.
result<void> add_node(program::console& term, dev_cluster& cluster, const program::interrupts& signals) {
  dev_node fresh;
  for (auto& node : cluster.nodes)
    fresh.id = std::max({fresh.id, node.id, node.place()});
  ++fresh.id;
  cluster.nodes.push_back(fresh);
  auto started = start_on_free_ports(term, cluster, {&cluster.nodes.back()}, {signals.descriptor()});
  if (!started) cluster.nodes.pop_back();
  return started;
}

void next_steps(program::console& term, const dev_cluster& cluster) {
  std::string kafka;
  for (auto& node : cluster.nodes)
    if (node.at.kafka) kafka += (kafka.empty() ? "" : ",") + *node.at.kafka;
  if (!kafka.empty()) {
    term.line("export KAFKA_BOOTSTRAP=" + kafka);
    term.line("export KAFKA_BOOTSTRAP_SERVERS=" + kafka);
  }
  term.say("profile " + cluster.name + " is selected; next:");
  term.say("  pessoa topic create hello");
  term.say("  seq 3 | pessoa produce hello");
  term.say("  pessoa consume hello -e");
  if (!cluster.secret_file.empty()) term.say("  pessoa user create app --produce hello --for librdkafka");
  if (cluster.with_faults) term.say("  pessoa dev fault slow_disk \"leader hello/0\" --for 20s");
  if (!cluster.sites.empty())
    term.say("  pessoa dev fault cut_off " + shell_word("site " + cluster.sites.front()) + " --for 20s");
  term.say("  pessoa dev kill 1; pessoa dev start 1; pessoa dev down");
}

// Ends the processes that a command has started if it fails or is interrupted.
class started_here {
public:
  explicit started_here(const dev_cluster& cluster) : cluster_(cluster) {
    for (auto& node : cluster.nodes)
      if (state_of(node.runs) != process_state::gone) before_.push_back(node.runs);
  }
  started_here(const started_here&) = delete;
  started_here& operator=(const started_here&) = delete;
  ~started_here() {
    if (kept_) return;
    std::vector<dev_node> ours;
    for (auto& node : cluster_.nodes)
      if (std::find(before_.begin(), before_.end(), node.runs) == before_.end()) ours.push_back(node);
    ask_to_stop(ours);
    for (auto& node : ours)
      if (!stop_node(node)) (void)kill_node(node);
  }
  [[nodiscard]] const program::interrupts& signals() const { return signals_; }
  // When all is done and remembered. Error: shutting_down.
  result<void> keep() {
    if (signals_.raised())
      return error{ec::shutting_down, "interrupted: the nodes that were started are stopped again"};
    kept_ = true;
    return {};
  }
  void keep_even_if_interrupted() { kept_ = true; }

private:
  program::interrupts signals_;
  const dev_cluster& cluster_;
  std::vector<process> before_;
  bool kept_ = false;
};

result<void> start_all(program::console& term, dev_cluster& cluster, int64_t count,
                       const program::interrupts& signals) {
  std::vector<dev_node*> stopped;
  for (auto& node : cluster.nodes) {
    auto state = state_of(node.runs);
    if (state == process_state::paused)
      term.say("node " + std::to_string(node.id) + " is paused: 'pessoa dev resume " + std::to_string(node.id)
               + "'");
    if (state == process_state::gone) stopped.push_back(&node);
  }
  if (!stopped.empty()) PESSOA_CHECK(start_on_free_ports(term, cluster, stopped, {signals.descriptor()}));
  while (static_cast<int64_t>(cluster.nodes.size()) < count)
    PESSOA_CHECK(add_node(term, cluster, signals));
  return {};
}

// Returns when its process is gone. A cluster without a guardian, and one of `dev run`, stay as they are.
void end_guardian(const dev_cluster& cluster) {
  if (cluster.temporary) return;
  if (auto self = ask_guardian(cluster.control_socket(), {{"command", "quit"}}))
    (void)await_end({self->value("pid", 0), self->value("startTime", uint64_t{0})}, std::chrono::seconds{10});
  ::unlink(cluster.control_socket().c_str());
}

bool any_node_runs(const dev_cluster& cluster) {
  return std::ranges::any_of(cluster.nodes,
                             [](auto& node) { return state_of(node.runs) != process_state::gone; });
}

result<void> start_and_select(program::console& term, const program::profile_store& store,
                              dev_cluster& cluster, int64_t count) {
  started_here started{cluster};
  PESSOA_CHECK(start_all(term, cluster, count, started.signals()));
  PESSOA_CHECK(remember(term, cluster));
  PESSOA_CHECK(store.select(cluster.name));
  return started.keep();
}

// Nodes read their settings when they start.
result<void> choose_sites(const site_options& options, dev_cluster& cluster) {
  const auto before = cluster;
  PESSOA_CHECK(spread_over_sites(options, cluster));
  if ((cluster.sites == before.sites && cluster.settings == before.settings)
      || (!any_node_runs(cluster) && !cluster.temporary))
    return {};
  return {ec::invalid_argument,
          "cluster " + cluster.name + " runs with other --sites, --round-trip or --leader-rack: "
              + (cluster.temporary ? "give them to 'pessoa dev run' or 'pessoa dev serve'"
                                   : "'pessoa dev down', then this command again; the data stays")};
}

int up(program::console& term, const dev_options& o, const chosen_cluster& chosen) {
  if (o.registry_port && !o.with_console)
    return term.refuse(program::exit_usage, "--registry-port needs a registry", "add --console");
  auto& [name, store] = chosen;
  auto found = chosen.load();
  if (!found && found.error().code != ec::not_found) return term.fail(found.error());
  dev_cluster cluster;
  if (found) cluster = *found;
  std::error_code trouble;
  auto directory = o.directory ? std::filesystem::absolute(*o.directory, trouble).lexically_normal().string()
                   : cluster.directory.empty() ? default_directory(term, name)
                                               : cluster.directory;
  if (found && directory != cluster.directory) {
    if (any_node_runs(cluster) || cluster.temporary)
      return term.fail(
          {ec::invalid_argument, "cluster " + name + " runs in " + cluster.directory
                                     + ": 'pessoa dev down' stops it, --name NAME starts a second one"});
    end_guardian(cluster);
    cluster.nodes.clear();
  }
  cluster.name = name;
  cluster.directory = directory;
  if (o.secure && cluster.secret_file.empty() && !cluster.nodes.empty())
    return term.fail(
        {ec::invalid_argument,
         "cluster " + name
             + " is open: 'pessoa dev down --purge' removes it, --name NAME starts a second one"});
  if (cluster.nodes.empty()) cluster.secret_file = o.secure ? directory + "/secret" : "";
  if (cluster.nodes.empty()) cluster.with_bucket = takes_own_bucket(cluster, term.env());
  if (auto spread = choose_sites(o.spread, cluster); !spread) return term.fail(spread.error());
  if (o.with_faults && !cluster.with_faults && (any_node_runs(cluster) || cluster.temporary))
    return term.refuse(program::exit_usage, "cluster " + name + " runs without --faults",
                       cluster.temporary ? "pessoa dev run --faults"
                                         : "pessoa dev down, then this command again; the data stays");
  cluster.with_faults = cluster.with_faults || o.with_faults;
  cluster_lock lock{directory};
  if (auto now = chosen.load(); now && now->directory == directory)
    cluster.nodes = now->nodes; // a guardian restarts nodes
  // A guardian that was killed has not ended its faults.
  if (!ask_guardian(cluster.control_socket(), {{"command", "identify"}})) bring_bucket_up(cluster.bucket());
  if (auto selected = store.selected(); selected != name) cluster.former = selected;
  auto count = std::max({o.count, std::ssize(cluster.sites), nodes_by_default});
  if (auto started = start_and_select(term, store, cluster, count); !started) {
    if (!any_node_runs(cluster)) end_guardian(cluster);
    return term.fail(started.error());
  }
  if (o.count > 0 && o.count < static_cast<int64_t>(cluster.nodes.size()))
    term.say("the cluster has " + std::to_string(cluster.nodes.size()) + " nodes already, and keeps them");
  const auto served =
      o.with_console ? start_dev_services(cluster.name, cluster.directory, o.registry_port) : result<void>{};
  announce_dev(term, cluster);
  show(term, cluster, o.as_json);
  if (!o.as_json && !cluster.temporary) next_steps(term, cluster);
  if (o.with_console)
    for (const auto& service : running_dev_services(cluster.directory))
      term.say("the " + service.name + " is at " + service.url);
  return served ? program::exit_ok : term.fail(served.error());
}

int status(program::console& term, const dev_options& o, const chosen_cluster& chosen) {
  auto cluster = chosen.load();
  if (!cluster) return term.fail(cluster.error());
  show(term, *cluster, o.as_json);
  if (!o.as_json)
    for (const auto& service : running_dev_services(cluster->directory))
      term.line(service.name + ": " + service.url);
  return program::exit_ok;
}

// The cluster that `dev up --dir` has put there.
result<chosen_cluster> cluster_in(const std::string& directory, const dev_options& o, chosen_cluster chosen) {
  std::error_code ignored;
  const auto is_there = [&] {
    const auto cluster = chosen.load();
    return cluster && std::filesystem::equivalent(cluster->directory, directory, ignored);
  };
  if (is_there()) return chosen;
  for (const auto& name : o.name ? std::vector<std::string>{} : chosen.store.names()) {
    chosen.name = name;
    if (is_there()) return chosen;
  }
  return error{ec::not_found,
               (o.name ? "cluster " + *o.name + " is not in " : "no development cluster is in ") + directory
                   + ": leave --dir out, and choose the cluster with --name"};
}

int down(program::console& term, const dev_options& o, const chosen_cluster& by_name) {
  const auto found = o.directory ? cluster_in(*o.directory, o, by_name) : by_name;
  if (!found) return term.fail(found.error());
  const auto& chosen = *found;
  auto& [name, store] = chosen;
  auto cluster = chosen.load();
  if (!cluster) return term.fail(cluster.error());
  if (o.purge && cluster->temporary)
    return term.refuse(program::exit_usage,
                       "the cluster of 'dev run' or 'dev serve' is deleted when that command ends",
                       "pessoa dev down, or --name NAME for another cluster");
  announce_dev(term, *cluster);
  (void)ask_guardian(cluster->control_socket(), {{"command", "release"}}); // it may have none
  cluster_lock lock{cluster->directory};
  if (auto now = chosen.load()) cluster = now;
  stop_dev_services(cluster->directory);
  ask_to_stop(cluster->nodes); // all at once: the last one could not settle anything alone
  for (auto& node : cluster->nodes) {
    if (auto stopped = stop_node(node); stopped) continue;
    term.warn("node " + std::to_string(node.id) + " did not stop by itself and is killed");
    if (auto killed = kill_node(node); !killed) return term.fail(killed.error());
  }
  end_guardian(*cluster);
  if (!cluster->temporary && !o.purge && cluster->sites.empty() && std::exchange(cluster->with_faults, false))
    if (auto saved = save_dev_cluster(store, *cluster); !saved) return term.fail(saved.error());
  if (store.selected() == name)
    if (auto selected = store.select(store.load(cluster->former) ? cluster->former : ""); !selected)
      return term.fail(selected.error());
  if (o.purge) {
    // Only what `up` made: a directory that a person chose may hold other things.
    std::error_code ignored;
    for (auto& node : cluster->nodes)
      std::filesystem::remove_all(cluster->folder_of(node), ignored);
    if (cluster->with_bucket) std::filesystem::remove_all(cluster->bucket(), ignored);
    std::filesystem::remove(cluster->guardian_log(), ignored);
    std::filesystem::remove(cluster->directory + "/lock", ignored);
    if (!cluster->secret_file.empty()) std::filesystem::remove(cluster->directory + "/secret", ignored);
    std::filesystem::remove(cluster->directory, ignored);
    store.remove(name);
    cluster->nodes.clear();
  }
  if (o.as_json) show(term, *cluster, true);
  return program::exit_ok;
}

using node_verb = result<void> (*)(program::console&, dev_cluster&, dev_node&);

result<void> do_kill(program::console&, dev_cluster&, dev_node& node) { return kill_node(node); }

result<void> do_pause(program::console&, dev_cluster&, dev_node& node) {
  if (!send_signal(node.runs, SIGSTOP))
    return error{ec::disconnected, "node " + std::to_string(node.id) + " is down and cannot be paused"};
  if (await_paused(node.runs, true, std::chrono::seconds{10})) return {};
  return error{ec::timed_out, "node " + std::to_string(node.id) + " is not paused 10 s after SIGSTOP"};
}

result<void> do_resume(program::console&, dev_cluster& cluster, dev_node& node) {
  if (!send_signal(node.runs, SIGCONT))
    return error{ec::disconnected, "node " + std::to_string(node.id) + " is down: 'pessoa dev start "
                                       + std::to_string(node.id) + "'"};
  (void)await_paused(node.runs, false, std::chrono::seconds{10});
  // Ready means that it answers.
  if (!ask_for_id(cluster, node.at.rpc))
    return error{ec::timed_out, "node " + std::to_string(node.id) + " runs again but does not answer; see "
                                    + cluster.log_of(node)};
  return {};
}

// How long to wait for a node that may need others to become ready; none if it has a majority for certain.
std::optional<std::chrono::milliseconds> wait_without_majority(const dev_cluster& cluster,
                                                               const dev_node& node) {
  auto majority_of_first = [&](size_t count) {
    auto running =
        std::count_if(cluster.nodes.begin(), cluster.nodes.begin() + static_cast<ptrdiff_t>(count),
                      [&](auto& each) { return &each == &node || state_of(each.runs) == process_state::up; });
    return 2 * static_cast<size_t>(running) > count;
  };
  // The first nodes are the voters, unless others have replaced them.
  bool of_voters = majority_of_first(cluster.nodes.size() < 3 ? 1 : 3),
       of_all = majority_of_first(cluster.nodes.size());
  if (of_voters && of_all) return std::nullopt;
  return std::chrono::seconds{of_voters || of_all ? 10 : 1};
}

void report_missing_majority(program::console& term, const dev_cluster& cluster, const dev_node& node) {
  std::vector<std::string> missing;
  for (auto& other : cluster.nodes)
    if (state_of(other.runs) != process_state::up)
      missing.push_back("node " + std::to_string(other.id) + " is " + std::string{state_name(other)});
  term.say("node " + std::to_string(node.id)
           + " is running, and waits for a majority of the nodes: " + program::join(missing, ", "));
  term.say("  'pessoa dev start N' starts one, 'pessoa dev up' all");
}

result<void> do_start(program::console& term, dev_cluster& cluster, dev_node& node) {
  auto state = state_of(node.runs);
  if (state == process_state::paused) return do_resume(term, cluster, node);
  if (state == process_state::up) {
    term.say("node " + std::to_string(node.id) + " is already running");
    return {};
  }
  started_here started{cluster};
  PESSOA_CHECK(start_on_free_ports(term, cluster, {&node},
                                   {started.signals().descriptor(), wait_without_majority(cluster, node)}));
  if (!node.ready) {
    PESSOA_CHECK(save_dev_cluster(store_of(term.env(), cluster), cluster));
    started.keep_even_if_interrupted();
    report_missing_majority(term, cluster, node);
    return {};
  }
  PESSOA_CHECK(remember(term, cluster));
  return started.keep();
}

result<void> do_stop(program::console&, dev_cluster&, dev_node& node) { return stop_node(node); }

result<void> do_add(program::console& term, dev_cluster& cluster) {
  started_here started{cluster};
  PESSOA_CHECK(add_node(term, cluster, started.signals()));
  PESSOA_CHECK(remember(term, cluster));
  return started.keep();
}

result<void> do_restart(program::console& term, dev_cluster& cluster, dev_node& node) {
  PESSOA_CHECK(stop_node(node));
  return do_start(term, cluster, node);
}

// Changes the cluster under its lock.
template <class Change>
int change(program::console& term, const dev_options& o, const chosen_cluster& chosen, Change&& change_it) {
  auto cluster = chosen.load();
  if (!cluster) return term.fail(cluster.error());
  cluster_lock lock{cluster->directory};
  cluster = chosen.load();
  if (!cluster) return term.fail(cluster.error());
  if (auto done = change_it(*cluster); !done) return term.fail(done.error());
  show(term, *cluster, o.as_json);
  return program::exit_ok;
}

int on_node(program::console& term, const dev_options& o, const chosen_cluster& chosen, node_verb verb) {
  return change(term, o, chosen, [&](dev_cluster& cluster) -> result<void> {
    auto* node = cluster.find(static_cast<int>(o.id));
    if (node == nullptr) return no_such_node(cluster, o.id);
    announce_dev(term, cluster);
    return verb(term, cluster, *node);
  });
}

int add(program::console& term, const dev_options& o, const chosen_cluster& chosen) {
  return change(term, o, chosen, [&](dev_cluster& cluster) -> result<void> {
    announce_dev(term, cluster);
    return do_add(term, cluster);
  });
}

using cluster_verb = std::function<int(program::console&, const dev_options&, const chosen_cluster&)>;

// Declares the options that all verbs have, and what runs when it is chosen.
void complete_verb(program::command app, program::invocation& inv, const std::shared_ptr<dev_options>& o,
                   const cluster_verb& run) {
  add_dev_name(app, o->name);
  program::add_output(app, o->as_json);
  app.callback([&inv, o, run] {
    inv.run = [&term = inv.term, o, run] {
      auto chosen = choose_cluster(term, o->name);
      return chosen ? run(term, *o, *chosen) : term.fail(chosen.error());
    };
  });
}

void add_node_verb(program::command dev, program::invocation& inv, const char* name, const char* about,
                   node_verb verb) {
  auto app = dev.add_subcommand(name, about);
  auto o = std::make_shared<dev_options>();
  app.add_parsed(
         "N", o->id,
         [](const std::string& t) { return program::parse_integer(t, 1, 10'000, "a node's number"); },
         "The node")
      .required();
  complete_verb(app, inv, o,
                [verb](program::console& term, const dev_options& options, const chosen_cluster& chosen) {
                  return on_node(term, options, chosen, verb);
                });
}

} // namespace

void add_dev_name(program::command verb, std::optional<std::string>& name) {
  verb.add_parsed(
      "--name", name, [](const std::string& t) { return program::check_profile_name(t); },
      "The cluster's name and profile (dev; inside 'dev run', its cluster)");
}

result<chosen_cluster> choose_cluster(const program::console& term, const std::optional<std::string>& name) {
  const auto socket = term.variable("PESSOA_DEV");
  if (name || socket.empty()) return chosen_cluster{name.value_or("dev"), program::profile_store{term.env()}};
  auto self = ask_guardian(socket, {{"command", "identify"}});
  if (!self)
    return error{ec::not_found, "PESSOA_DEV names a cluster that has ended (" + self.error().message
                                    + "): unset it, or give --name"};
  dev_cluster identity{self->value("name", ""), self->value("directory", "")};
  identity.temporary = self->value("temporary", false);
  return chosen_cluster{identity.name, store_of(term.env(), identity)};
}

void announce_dev(program::console& term, const dev_cluster& cluster) {
  const auto rpc = cluster.nodes.empty() ? "" : cluster.nodes.front().at.rpc;
  term.say("cluster " + cluster.name + " (" + (rpc.empty() ? "not started" : rpc) + ")");
}

void add_dev(program::command root, program::invocation& inv) {
  auto app = root.add_subcommand("dev", "A development cluster on this machine");
  app.require_subcommand();
  auto o = std::make_shared<dev_options>();
  auto verb = [&](const char* name, const char* about, const cluster_verb& run) {
    auto sub = app.add_subcommand(name, about);
    complete_verb(sub, inv, o, run);
    return sub;
  };
  auto start = verb("up", "Start the cluster, and select its profile", up);
  start.add_parsed(
      "-n,--nodes", o->count,
      [](const std::string& t) { return program::parse_integer(t, 1, 100, "a number of nodes"); },
      "Minimum number of nodes (1; existing nodes are kept)");
  start.add_text("--dir", o->directory, "Directory for its data (~/.local/share/pessoa/NAME)");
  start.add_flag("--secure", o->secure, "With TLS, login and access rules; its profile is an administrator");
  start.add_flag("--console", o->with_console,
                 "Also start the web console and the schema registry, until 'dev down'");
  start.add_parsed(
      "--registry-port", o->registry_port,
      [](const std::string& t) { return program::parse_integer(t, 0, UINT16_MAX, "a port"); },
      "The registry's port; 0 takes any (8081 if it is free)");
  start.add_flag("--faults", o->with_faults, "Allow faults of links and disks too ('pessoa dev fault')");
  add_site_flags(start, o->spread);
  verb("status", "The nodes, their addresses, and the faults in force", status);
  add_node_verb(app, inv, "kill", "SIGKILL; returns when the process is gone", do_kill);
  add_node_verb(app, inv, "pause", "SIGSTOP", do_pause);
  add_node_verb(app, inv, "resume", "SIGCONT; returns when the node answers", do_resume);
  add_node_verb(app, inv, "start",
                "Start a node on the ports it had; returns when it is ready, or lacks a majority", do_start);
  add_node_verb(app, inv, "stop", "Stop a node cleanly", do_stop);
  add_node_verb(app, inv, "restart", "Stop and start", do_restart);
  verb("add", "Add a node to the cluster; returns when it is ready", add);
  auto stop = verb("down", "Stop all nodes, and select the former profile again", down);
  stop.add_text("--dir", o->directory, "Stop the cluster that has its data there");
  stop.add_flag("--purge", o->purge, "Delete the data and the profile too");
  add_dev_faults(app, inv);
  add_dev_run(app, inv);
  add_dev_serve(app, inv);
}

} // namespace pessoa::dev
