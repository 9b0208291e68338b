#include "tools/dev/dev_cluster.hpp"

#include "node/supervision.hpp"
#include "schema/base/printable.hpp"
#include "schema/topic_config.hpp"
#include "services/program/files.hpp"
#include "services/program/values.hpp"
#include "tools/dev/dev_bucket.hpp"
#include "tools/dev/guardian/control_socket.hpp"

#include <algorithm>
#include <charconv>
#include <csignal>
#include <filesystem>

namespace pessoa::dev {

namespace {

constexpr std::chrono::seconds ready_patience{60};
constexpr std::chrono::seconds stop_patience{60};
constexpr std::chrono::seconds kill_patience{30};

program::json address_json(const std::optional<std::string>& address) {
  return address ? program::json(*address) : program::json{};
}

std::optional<std::string> read_address(const program::json& node, const char* key) {
  auto found = node.find(key);
  if (found == node.end() || !found->is_string()) return std::nullopt;
  return found->get<std::string>();
}

program::json dev_state(const dev_cluster& cluster) {
  program::json nodes = program::json::array();
  for (auto& node : cluster.nodes) {
    nodes.push_back({{"id", node.id},
                     {"pid", node.runs.pid},
                     {"startTime", node.runs.start_time},
                     {"rpc", node.at.rpc},
                     {"peer", address_json(node.at.peer)},
                     {"kafka", address_json(node.at.kafka)},
                     {"http", address_json(node.at.http)}});
    if (node.place() != node.id) nodes.back()["folder"] = node.folder;
  }
  program::json out{{"directory", cluster.directory}, {"former", cluster.former}, {"nodes", nodes}};
  if (cluster.with_faults) out["faults"] = true;
  if (cluster.with_bucket) out["bucket"] = true;
  if (cluster.temporary) out["temporary"] = true;
  if (!cluster.settings.empty()) out["settings"] = cluster.settings;
  if (!cluster.sites.empty()) out["sites"] = cluster.sites;
  return out;
}

// Moves the listeners that may have a proxy from one host to another.
void replace_host(node_addresses& at, const std::string& from, const std::string& to) {
  for (auto* address : {&at.rpc, at.peer ? &*at.peer : nullptr, at.kafka ? &*at.kafka : nullptr})
    if (address != nullptr && address->starts_with(from + ":")) address->replace(0, from.size(), to);
}

} // namespace

error no_such_node(const dev_cluster& cluster, int64_t id) {
  std::vector<int> ids;
  for (auto& node : cluster.nodes)
    ids.push_back(node.id);
  return {ec::not_found,
          "there is no node " + std::to_string(id) + ": the nodes are " + program::join(ids, ", ")};
}

client::settings dev_client_settings(const dev_cluster& cluster, const std::string& bootstrap,
                                     std::chrono::milliseconds timeout) {
  client::settings out;
  out.set("cluster.secret.file", cluster.secret_file).value();
  out.set("bootstrap.servers", bootstrap).value();
  out.set("default.api.timeout.ms", std::to_string(timeout.count())).value();
  return out;
}

program::profile_store store_of(const program::environment& env, const dev_cluster& cluster) {
  return program::profile_store{
      cluster.temporary ? program::environment{{"XDG_CONFIG_HOME", cluster.directory + "/config"}} : env};
}

dev_node* dev_cluster::find(int id) {
  auto at = std::find_if(nodes.begin(), nodes.end(), [&](const dev_node& n) { return n.id == id; });
  return at == nodes.end() ? nullptr : &*at;
}

result<ready_line> parse_ready_line(std::string_view line) {
  auto bad = error{ec::malformed_message, "unexpected ready line " + pessoa::quoted(line, 200)};
  ready_line out;
  bool has_node = false;
  if (!line.starts_with("ready ")) return bad;
  line.remove_prefix(6);
  while (!line.empty()) {
    auto space = line.find(' ');
    auto word = line.substr(0, space);
    line = space == std::string_view::npos ? std::string_view{} : line.substr(space + 1);
    auto equals = word.find('=');
    if (equals == std::string_view::npos) return bad;
    auto key = word.substr(0, equals);
    auto value = word.substr(equals + 1);
    auto address = value == "off" ? std::nullopt : std::optional{std::string{value}};
    if (key == "node") {
      auto parsed = std::from_chars(value.data(), value.data() + value.size(), out.id);
      has_node = parsed.ec == std::errc{} && parsed.ptr == value.data() + value.size();
    } else if (key == "rpc") {
      out.at.rpc = value;
    } else if (key == "peer") {
      out.at.peer = address;
    } else if (key == "kafka") {
      out.at.kafka = address;
    } else if (key == "http") {
      out.at.http = address;
    }
  }
  if (!has_node || out.at.rpc.empty()) return bad;
  return out;
}

result<dev_cluster> load_dev_cluster(const program::profile_store& store, const std::string& name) {
  auto found = store.load(name);
  if (!found && found.error().code == ec::not_found)
    return error{ec::not_found,
                 "there is no development cluster " + pessoa::quoted(name) + ": 'pessoa dev up' starts one"};
  if (!found) return found.error();
  PESSOA_TRY(auto out, read_dev_state(name, found->dev));
  out.id = found->cluster_id;
  out.secret_file = found->secret_file;
  return out;
}

result<dev_cluster> read_dev_state(const std::string& name, const program::json& dev) {
  if (!dev.is_object() || !dev.contains("directory") || !dev["directory"].is_string()
      || !dev.contains("nodes") || !dev["nodes"].is_array())
    return error{ec::invalid_argument, "the profile " + name + " names no development cluster"};
  dev_cluster out;
  out.name = name;
  out.directory = dev["directory"].get<std::string>();
  out.former = read_address(dev, "former").value_or("");
  out.with_faults = dev.value("faults", program::json{}) == true;
  out.with_bucket = dev.value("bucket", program::json{}) == true;
  out.temporary = dev.value("temporary", program::json{}) == true;
  if (auto settings = dev.find("settings"); settings != dev.end() && settings->is_object())
    for (auto& entry : settings->items())
      if (entry.value().is_string()) out.settings[entry.key()] = entry.value().get<std::string>();
  for (const auto& site : dev.value("sites", program::json::array()))
    if (site.is_string()) out.sites.push_back(site.get<std::string>());
  for (auto& entry : dev["nodes"]) {
    auto number = [&](const char* key) {
      auto at = entry.find(key);
      return at != entry.end() && at->is_number_integer() ? at->get<int64_t>() : 0;
    };
    dev_node node;
    node.id = static_cast<int>(number("id"));
    node.runs = {static_cast<pid_t>(number("pid")), static_cast<uint64_t>(number("startTime"))};
    node.at = {read_address(entry, "rpc").value_or(""), read_address(entry, "peer"),
               read_address(entry, "kafka"), read_address(entry, "http")};
    node.folder = static_cast<int>(number("folder"));
    out.nodes.push_back(std::move(node));
  }
  return out;
}

result<void> save_dev_cluster(const program::profile_store& store, const dev_cluster& cluster) {
  program::profile p;
  p.name = cluster.name;
  p.cluster_id = cluster.id;
  p.secret_file = cluster.secret_file;
  for (auto& node : cluster.nodes)
    if (!node.at.rpc.empty()) p.bootstrap.push_back(node.at.rpc);
  p.dev = dev_state(cluster);
  return store.save(p);
}

std::string_view state_name(const dev_node& node) {
  switch (state_of(node.runs)) {
  case process_state::up:
    return "up";
  case process_state::paused:
    return "paused";
  case process_state::gone:
    break;
  }
  return "down";
}

program::json to_json(const dev_cluster& cluster) {
  program::json nodes = program::json::array();
  for (auto& node : cluster.nodes) {
    auto state = state_name(node);
    nodes.push_back({{"id", node.id},
                     {"state", state},
                     {"pid", state == "down" ? program::json{} : program::json(node.runs.pid)},
                     {"rpc", node.at.rpc},
                     {"peer", address_json(node.at.peer)},
                     {"kafka", address_json(node.at.kafka)},
                     {"http", address_json(node.at.http)},
                     {"data", cluster.data_of(node)}});
    if (!cluster.sites.empty()) nodes.back()["rack"] = cluster.site_of(node);
  }
  return {{"nodes", nodes}};
}

std::vector<std::string> start_arguments(const std::string& data, const node_addresses& at,
                                         const std::vector<std::string>& join) {
  std::vector<std::string> out{own_path(),       "start",
                               "--data",         data,
                               "--auto-create",  "on",
                               "--listen",       at.rpc,
                               "--peer-listen",  at.peer.value_or(any_loopback_port),
                               "--kafka-listen", at.kafka.value_or("off"),
                               "--http-listen",  at.http.value_or("off")};
  if (join.empty()) out.insert(out.end(), {"--new", "--listen-first", "off"});
  for (auto& peer : join) {
    out.emplace_back("--join");
    out.push_back(peer);
  }
  return out;
}

namespace {

std::vector<std::string> peers_of(const dev_cluster& cluster, const dev_node& node) {
  std::vector<std::string> out;
  for (auto& other : cluster.nodes)
    if (other.id != node.id && other.at.peer) out.push_back(*other.at.peer);
  return out;
}

// Without its process yet.
result<launched_node> prepare_log(const dev_cluster& cluster, const dev_node& node) {
  launched_node out{{}, cluster.log_of(node)};
  PESSOA_CHECK(program::make_directories(cluster.folder_of(node)));
  std::error_code trouble;
  out.log_before =
      std::filesystem::exists(out.log, trouble) ? std::filesystem::file_size(out.log, trouble) : 0;
  return out;
}

result<launched_node> launch_by_guardian(const dev_cluster& cluster, const dev_node& node) {
  PESSOA_TRY(auto out, prepare_log(cluster, node));
  PESSOA_TRY(auto answer, ask_guardian(cluster.control_socket(), {{"command", "launch"},
                                                                  {"cluster", dev_state(cluster)},
                                                                  {"secretFile", cluster.secret_file},
                                                                  {"node", node.id}}));
  out.runs = {answer.value("pid", 0), answer.value("startTime", uint64_t{0})};
  return out;
}

} // namespace

result<launched_node> launch_node(const dev_cluster& cluster, const dev_node& node,
                                  const program::environment& variables) {
  PESSOA_TRY(auto out, prepare_log(cluster, node));
  auto listens = node.at;
  if (cluster.with_faults) replace_host(listens, "127.0.0.1", hidden_host);
  auto arguments = start_arguments(cluster.data_of(node), listens, peers_of(cluster, node));
  if (cluster.with_faults) arguments.insert(arguments.end(), {"--advertise", "127.0.0.1"});
  if (!cluster.sites.empty()) arguments.push_back("--rack=" + cluster.site_of(node));
  add_bucket_arguments(cluster, variables, arguments);
  for (auto& [name, value] : cluster.settings) {
    if (auto given = std::ranges::find(arguments, "--" + name); name == "auto-create")
      given[1] = value;
    else
      arguments.push_back("--" + name + "=" + value);
  }
  if (!cluster.secret_file.empty()) arguments.insert(arguments.end(), {"--secret-file", cluster.secret_file});
  auto with = variables;
  with[pessoa::node::supervised_variable] = "1";
  PESSOA_TRY(out.runs, spawn({arguments, out.log, cluster.is_guarded(), with}));
  return out;
}

result<void> await_ready(const launched_node& started, dev_node& node, const start_options& options) {
  auto line = await_line(started.runs, started.log, started.log_before, "ready ",
                         options.leave_running_after.value_or(ready_patience), options.broken_off);
  node.ready = line.ok();
  if (!line) {
    auto name = "node " + std::to_string(node.id);
    auto code = line.error().code;
    if (options.leave_running_after && (code == ec::timed_out || code == ec::shutting_down)) return {};
    if (code == ec::shutting_down)
      return error{code, name + " was not ready yet when this command was interrupted"};
    bool slow = code == ec::timed_out;
    return error{code, name + (slow ? " was not ready within 60 s" : " exited before it was ready")
                           + "; its log (" + started.log + ") ends with:" + indented(line.error().message)};
  }
  PESSOA_TRY(auto ready, parse_ready_line(*line));
  node.folder = node.place();
  node.id = ready.id;
  node.at = ready.at;
  replace_host(node.at, hidden_host, "127.0.0.1");
  return {};
}

result<void> start_nodes(dev_cluster& cluster, const std::vector<dev_node*>& nodes,
                         const start_options& options) {
  std::vector<launched_node> all;
  auto start = [&]() -> result<void> {
    for (auto* node : nodes) {
      PESSOA_TRY(auto one, cluster.is_guarded()
                               ? launch_by_guardian(cluster, *node)
                               : launch_node(cluster, *node, program::process_environment()));
      all.push_back(std::move(one));
    }
    for (size_t i = 0; i < nodes.size(); ++i)
      PESSOA_CHECK(await_ready(all[i], *nodes[i], options));
    return {};
  };
  auto done = start();
  for (auto& one : all)
    if (!done) send_signal(one.runs, SIGKILL);
  for (size_t i = 0; i < all.size(); ++i)
    if (done)
      nodes[i]->runs = all[i].runs;
    else
      (void)await_end(all[i].runs, kill_patience);
  return done;
}

void ask_to_stop(const std::vector<dev_node>& nodes) {
  for (auto& node : nodes)
    if (send_signal(node.runs, SIGTERM)) send_signal(node.runs, SIGCONT); // a paused one would hear nothing
}

result<void> stop_node(const dev_node& node) {
  ask_to_stop({node});
  if (await_end(node.runs, stop_patience)) return {};
  return error{ec::timed_out, "node " + std::to_string(node.id)
                                  + " did not stop within 60 s: 'pessoa dev kill " + std::to_string(node.id)
                                  + "' ends it at once"};
}

result<void> kill_node(const dev_node& node) {
  if (!send_signal(node.runs, SIGKILL)) return {};
  if (await_end(node.runs, kill_patience)) return {};
  return error{ec::timed_out, "node " + std::to_string(node.id) + " (pid " + std::to_string(node.runs.pid)
                                  + ") is still there 30 s after SIGKILL: it hangs in the kernel"};
}

} // namespace pessoa::dev
