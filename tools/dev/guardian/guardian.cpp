#include "tools/dev/guardian/guardian.hpp"

#include "services/program/values.hpp"
#include "tools/dev/cluster_lock.hpp"
#include "tools/dev/dev_bucket.hpp"
#include "tools/dev/guardian/control_socket.hpp"

#include <fmt/format.h>

#include <csignal>
#include <filesystem>
#include <sys/resource.h>
#include <sys/socket.h>

namespace pessoa::dev {

namespace {

constexpr std::chrono::milliseconds guardian_tick{10};
constexpr std::chrono::seconds node_change_timeout{60};

// Releases the lock while it waits. False if the condition has not come true in time.
bool await(std::unique_lock<std::mutex>& held, const std::function<bool()>& condition) {
  const auto deadline = std::chrono::steady_clock::now() + node_change_timeout;
  while (!condition()) {
    if (std::chrono::steady_clock::now() >= deadline) return false;
    held.unlock();
    std::this_thread::sleep_for(std::chrono::milliseconds{2});
    held.lock();
  }
  return true;
}

result<void> check_keys_beside_id(const program::json& request) {
  for (auto& entry : request.items())
    if (entry.key() != "command" && entry.key() != "id")
      return unknown_choice("key", entry.key(), {"command", "id"});
  return {};
}

} // namespace

guardian::guardian(dev_cluster identity, const program::environment& env, program::owned_descriptor listener)
    : identity_(std::move(identity)), store_(store_of(env, identity_)), listener_(std::move(listener)) {
  bring_bucket_up(identity_.bucket()); // an earlier guardian may have been killed
  // The proxies need two descriptors for each connection of each node.
  if (rlimit files{}; ::getrlimit(RLIMIT_NOFILE, &files) == 0) {
    files.rlim_cur = files.rlim_max;
    ::setrlimit(RLIMIT_NOFILE, &files);
  }
}

void guardian::serve(int watched) {
  while (!quitting_ && (identity_.temporary || ::access(identity_.control_socket().c_str(), F_OK) == 0)) {
    pollfd waits[] = {{listener_.get(), POLLIN, 0}, {watched, POLLIN, 0}};
    (void)::poll(waits, 2, static_cast<int>(guardian_tick.count()));
    if (waits[1].revents != 0) return;
    if (waits[0].revents != 0)
      if (program::owned_descriptor connection{::accept4(listener_.get(), nullptr, nullptr, SOCK_CLOEXEC)};
          connection)
        std::thread{[this, connection = std::move(connection)] {
          bool quits = false;
          serve_control(connection.get(), [&](const program::json& request) {
            quits = quits || (!identity_.temporary && request.value("command", program::json{}) == "quit");
            return answer(request);
          });
          if (quits) quitting_ = true;
        }}.detach();
    const lock held{mutex_};
    nodes_.reap();
    for (auto& launch : std::exchange(launches_, {}))
      launch();
    faults_.expire();
    start_due_nodes();
  }
}

std::string guardian::shut_down() {
  mutex_.lock();
  nodes_.kill_all();
  dev_scenario played;
  played.steps = faults_.timeline();
  if (const auto cluster = load()) {
    played.nodes = static_cast<int64_t>(cluster->nodes.size());
    played.node_settings = cluster->settings;
    played.sites = cluster->sites;
  }
  return scenario_text(played);
}

result<program::json> guardian::answer(const program::json& request) {
  const auto command = scalar_text(request.value("command", program::json("")));
  if (command == "fault") return on_fault(request);
  if (command == "status") return on_status(request);
  if (command == "heal") return on_heal(request);
  if (command == "launch") return on_launch(request);
  if (command == "release") return on_release();
  if (command == "begin") {
    const lock held{mutex_};
    faults_.begin_timeline();
    return program::json::object();
  }
  if (command == "identify" || command == "quit") { // it quits when that connection ends
    const auto self = identify(::getpid());
    return program::json{{"name", identity_.name},
                         {"directory", identity_.directory},
                         {"temporary", identity_.temporary},
                         {"pid", self.pid},
                         {"startTime", self.start_time}};
  }
  return unknown_choice("command", command, {"fault", "status", "heal"});
}

result<program::json> guardian::on_fault(program::json request) {
  request.erase("command");
  PESSOA_TRY(const auto what, read_fault(request));
  lock held{mutex_};
  const auto cut_off = faults_.nodes_under({fault_kind::cut_off});
  PESSOA_TRY(auto cluster, load());
  held.unlock();
  PESSOA_TRY(auto resolved, resolve_fault(what, cluster, cut_off));

  held.lock();
  PESSOA_TRY(cluster, load()); // a node may have been restarted meanwhile
  for (auto& node : resolved.nodes)
    if (const auto* now = cluster.find(node.id)) node = *now;
  PESSOA_TRY(const auto id, faults_.strike(resolved));
  const auto is_in_force = [&](const dev_node& node) {
    const auto state = state_of(node.runs);
    if (what.kind != fault_kind::pause) return !ends_process(what.kind) || state == process_state::gone;
    return state != process_state::up || !faults_.active().contains(id); // a short one may be over already
  };
  if (!await(held, [&] { return std::ranges::all_of(resolved.nodes, is_in_force); }))
    return error{ec::timed_out, fmt::format("{} is still running 60 s after the signal for {}",
                                            text_of(what.who), name_of(what.kind))};
  nodes_.reap();
  return program::json{{"fault", faults_.describe(id)}};
}

result<size_t> guardian::fault_named_in(const program::json& request) const {
  PESSOA_TRY(const auto id,
             program::parse_integer(scalar_text(request["id"]), 1, INT32_MAX, "the id of a fault"));
  if (faults_.has(static_cast<size_t>(id))) return static_cast<size_t>(id);
  return error{ec::not_found,
               fmt::format("there is no fault {}: 'pessoa dev status' lists those in force", id)};
}

result<program::json> guardian::on_status(const program::json& request) {
  PESSOA_CHECK(check_keys_beside_id(request));
  const lock held{mutex_};
  faults_.expire();
  if (request.contains("id")) {
    PESSOA_TRY(const auto id, fault_named_in(request));
    return program::json{{"fault", faults_.describe(id)}};
  }
  PESSOA_TRY(const auto cluster, load());
  auto out = to_json(cluster);
  out["faults"] = program::json::array();
  for (const auto id : faults_.active())
    out["faults"].push_back(faults_.describe(id));
  return out;
}

result<program::json> guardian::on_heal(const program::json& request) {
  PESSOA_CHECK(check_keys_beside_id(request));
  lock held{mutex_};
  PESSOA_TRY(const auto cluster, load());
  const bool all = !request.contains("id");
  auto ids = faults_.active();
  if (!all) {
    PESSOA_TRY(const auto id, fault_named_in(request));
    ids = {id};
  }
  auto ended = program::json::array();
  std::set<int> affected;
  for (const auto id : ids) {
    faults_.end(id);
    ended.push_back(faults_.describe(id));
    for (auto& node : ended.back()["nodes"])
      affected.insert(node.get<int>());
  }
  if (all)
    for (auto& node : cluster.nodes) {
      affected.insert(node.id);
      if (!send_signal(node.runs, SIGCONT)) faults_.due_starts()[node.id] = node.runs;
    }
  // Under another fault, or without the other nodes, a node may not become ready.
  const auto is_impaired = [&](const dev_node& node) {
    return state_of(node.runs) != process_state::up && !faults_.due_starts().contains(node.id);
  };
  const bool until_ready =
      all || (faults_.active().empty() && std::ranges::none_of(cluster.nodes, is_impaired));
  held.unlock();
  PESSOA_CHECK(await_started(affected, until_ready));
  return program::json{{"faults", ended}};
}

result<void> guardian::await_started(const std::set<int>& ids, bool until_ready) {
  for (const int id : ids) {
    lock held{mutex_};
    if (!await(held, [&] { return !faults_.due_starts().contains(id); }))
      return error{ec::timed_out, fmt::format("node {} was not started again within 60 s: it is still "
                                              "stopping, or another 'pessoa dev' command is running",
                                              id)};
    const auto found = restarts_.extract(id);
    if (!found) continue;
    PESSOA_TRY(const auto launched, found.mapped());
    PESSOA_TRY(auto cluster, load());
    const bool held_down = faults_.nodes_under({fault_kind::kill, fault_kind::stop}).contains(id);
    held.unlock();
    if (auto* node = cluster.find(id);
        until_ready && !held_down && node != nullptr && node->runs == launched.runs)
      PESSOA_CHECK(await_ready(launched, *node, {}));
  }
  return {};
}

void guardian::start_due_nodes() {
  auto& due = faults_.due_starts();
  const auto has_ended = [](const auto& entry) { return state_of(entry.second) == process_state::gone; };
  if (std::ranges::none_of(due, has_ended)) return;
  const cluster_lock exclusive{identity_.directory, cluster_lock::if_free};
  if (!exclusive.is_held()) return;
  auto cluster = load();
  std::erase_if(due, [&](const auto& entry) {
    if (!has_ended(entry)) return false;
    auto* node = cluster ? cluster->find(entry.first) : nullptr;
    if (node == nullptr || state_of(node->runs) != process_state::gone) return true; // `dev start` came first
    auto launched = nodes_.launch(*cluster, *node);
    if (launched) {
      node->runs = launched->runs;
      if (auto saved = save_dev_cluster(store_, *cluster); !saved) {
        (void)kill_node(*node); // no command could find it
        launched = saved.error();
      }
    }
    restarts_.insert_or_assign(node->id, launched);
    return true;
  });
}

// The caller holds the cluster's lock, and sends the cluster as it will save it.
result<program::json> guardian::on_launch(const program::json& request) {
  PESSOA_TRY(auto cluster, read_dev_state(identity_.name, request.value("cluster", program::json{})));
  cluster.secret_file = scalar_text(request.value("secretFile", program::json("")));
  const auto id = request.value("node", program::json{});
  const auto* node = id.is_number_integer() ? cluster.find(id.get<int>()) : nullptr;
  if (node == nullptr) return error{ec::invalid_argument, "launch names no node of its cluster"};
  std::packaged_task<result<launched_node>()> launch{[&] { return nodes_.launch(cluster, *node); }};
  auto outcome = launch.get_future();
  {
    const lock held{mutex_};
    restarts_.erase(node->id);
    launches_.push_back(std::move(launch));
  }
  PESSOA_TRY(const auto launched, outcome.get());
  return program::json{{"pid", launched.runs.pid}, {"startTime", launched.runs.start_time}};
}

// Before `dev down`: the nodes can stop, and none is started again.
result<program::json> guardian::on_release() {
  const lock held{mutex_};
  while (!faults_.active().empty())
    faults_.end(*faults_.active().begin());
  faults_.due_starts().clear();
  restarts_.clear();
  return program::json::object();
}

result<void> ensure_guardian(const dev_cluster& cluster) {
  if (auto there = ask_guardian(cluster.control_socket(), {{"command", "identify"}});
      there || cluster.temporary)
    return there ? result<void>{} : there.error();
  const auto log = cluster.guardian_log();
  ::unlink(log.c_str());
  PESSOA_TRY(
      const auto started,
      spawn({{own_path(), "dev", "guardian", "--name", cluster.name, "--dir", cluster.directory}, log}));
  const auto ready = await_line(started, log, 0, "ready", node_change_timeout);
  if (ready) return {};
  send_signal(started, SIGKILL);
  return error{ready.error().code, "the cluster's guardian did not start: " + ready.error().message,
               ready.error().reason};
}

} // namespace pessoa::dev
