// pessoa cluster info|health|acknowledge
#include "schema/base/printable.hpp"
#include "services/program/connection.hpp"
#include "services/program/interrupt.hpp"
#include "services/program/json.hpp"
#include "services/program/table.hpp"
#include "services/program/values.hpp"
#include "services/reports/state_json.hpp"
#include "tools/cli/command/command.hpp"

#include <pessoa/admin.hpp>

namespace pessoa::cli {

namespace {

struct cluster_options {
  program::connection_options connection;
  bool as_json = false;
  bool watch = false;
  bool exit_when_healthy = false;
  std::optional<std::chrono::milliseconds> timeout;
};

int info(program::console& term, const cluster_options& o) {
  auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  auto found = cluster->info();
  if (!found) return program::fail(term, found.error());
  program::table text{{">node", "state", "rpc", "kafka", "rack", "voter", ">leaders", ">replicas"}};
  for (auto& n : found->nodes) {
    text.row({std::to_string(n.id), n.marks.empty() ? n.state : n.state + "," + program::join(n.marks, ","),
              n.rpc, n.kafka.empty() ? "off" : n.kafka, n.rack, n.voter ? "yes" : "no",
              std::to_string(n.leaders), std::to_string(n.replicas)});
  }
  bool stale = found->controller < 0;
  if (o.as_json) {
    term.data_line(program::print(reports::cluster_as_json(*found)));
    return program::exit_ok;
  }
  term.line("cluster     " + found->cluster_id);
  term.line("controller  " + (stale ? std::string{"none"} : "node " + std::to_string(found->controller)));
  if (stale)
    term.line("view        stale: the node that answered has no controller, and shows nodes that it cannot "
              "reach as down");
  term.line("");
  term.write(text.text());
  return program::exit_ok;
}

std::string as_text(const client::cluster_health& h) {
  auto down = program::join(h.nodes_down, ",");
  std::string out = std::string{"healthy           "} + (h.healthy ? "yes" : "no");
  const auto with_remedy = [&h](const std::string& line) {
    return printable(line)
           + (h.remedies.contains(line) ? "\nremedy            " + printable(h.remedies.at(line)) : "");
  };
  for (auto& reason : h.reasons)
    out += "\nreason            " + with_remedy(reason);
  for (auto& note : h.notes)
    out += "\nnote              " + with_remedy(note);
  out += "\nnodes down        "
         + (down.empty() ? "none" : (h.nodes_down.size() == 1 ? "node " : "nodes ") + down);
  out += "\nleaderless        " + std::to_string(h.leaderless);
  out += "\nunder-replicated  " + std::to_string(h.under_replicated);
  out += "\nbelow wanted      " + std::to_string(h.below_wanted);
  return out;
}

// Asks again and again, over one connection while it lasts. A cluster that cannot be reached is reported as
// unhealthy.
class health_probe {
public:
  health_probe(const program::target& to, std::chrono::milliseconds patience)
      : settings_(program::settings_for(to)) {
    auto ms = std::to_string(std::max<int64_t>(1, std::min<int64_t>(patience.count(), 5000)));
    settings_.set("default.api.timeout.ms", ms).value();
    settings_.set("socket.connection.setup.timeout.ms", ms).value();
  }

  // Error: unsupported_version, which no waiting mends.
  client::result<client::cluster_health> ask() {
    if (!cluster_) {
      auto made = client::cluster::connect(settings_);
      if (!made) return unreachable(made.error());
      cluster_ = *made;
    }
    auto found = cluster_->health();
    if (found) return *found;
    cluster_.reset();
    return unreachable(found.error());
  }

private:
  static client::result<client::cluster_health> unreachable(const client::error& e) {
    if (e.code == ec::unsupported_version) return e;
    client::cluster_health out;
    out.reasons.push_back("the cluster cannot be queried: " + e.message);
    for (auto& cause : e.last_causes)
      out.reasons.push_back(cause);
    return out;
  }
  client::settings settings_;
  std::optional<client::cluster> cluster_;
};

int health(program::console& term, const cluster_options& o) {
  using clock = std::chrono::steady_clock;
  constexpr std::chrono::milliseconds between_questions{250};
  if (o.timeout && !o.exit_when_healthy)
    return term.usage("--timeout needs -e, which waits for a healthy cluster", "pessoa cluster health");
  auto to = program::resolve(o.connection, term);
  if (!to) return term.fail(to.error());
  auto timeout = o.timeout.value_or(std::chrono::seconds{60});
  bool waits = o.watch || o.exit_when_healthy;
  program::interrupts signals;
  health_probe probe{*to, o.exit_when_healthy ? timeout : std::chrono::milliseconds{5000}};
  auto deadline = clock::now() + timeout;
  std::string shown;
  while (true) {
    const auto answer = probe.ask();
    if (!answer) return fail(term, answer.error());
    const auto& now = *answer;
    auto text = o.as_json ? program::print(reports::health_as_json(now)) : as_text(now);
    bool last = !waits || (o.exit_when_healthy && (now.healthy || clock::now() >= deadline));
    if ((o.watch || last) && text != shown) {
      if (!shown.empty() && !o.as_json) term.line("");
      term.data_line(text);
      shown = text;
      if (!term.flush()) return program::exit_ok;
    }
    if (last) {
      if (!now.healthy && waits) term.say("not healthy within " + std::to_string(timeout.count()) + " ms");
      return now.healthy ? program::exit_ok : program::exit_unhealthy;
    }
    if (!signals.wait_for(between_questions) || term.reader_gone())
      return o.exit_when_healthy ? program::exit_unhealthy : program::exit_ok;
  }
}

int acknowledge(program::console& term, const cluster_options& o) {
  auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  program::announce(term, *cluster);
  if (auto done = client::admin{*cluster}.acknowledge_recovery(); !done)
    return program::fail(term, done.error());
  term.say("recoveries and losses are acknowledged");
  return program::exit_ok;
}

} // namespace

void add_cluster(program::command root, program::invocation& inv) {
  auto app = root.add_subcommand("cluster", "The nodes of a cluster, and whether it is healthy");
  app.require_subcommand();
  auto o = std::make_shared<cluster_options>();

  auto show = app.add_subcommand("info", "Cluster id, controller and nodes");
  program::add_output(show, o->as_json);
  program::add_connection(show, o->connection);
  show.callback([&inv, o] { inv.run = [&term = inv.term, o] { return info(term, *o); }; });

  auto check = app.add_subcommand("health", "Exit 0 when healthy, 3 when not");
  check.add_flag("-w,--watch", o->watch, "Keep running, and print every change");
  check.add_flag("-e,--exit-when-healthy", o->exit_when_healthy, "Wait until it is healthy");
  check.add_parsed("--timeout", o->timeout, program::parse_duration, "How long -e waits (60s)");
  program::add_output(check, o->as_json);
  program::add_connection(check, o->connection);
  check.callback([&inv, o] { inv.run = [&term = inv.term, o] { return health(term, *o); }; });

  add_cluster_actors(app, inv);
  add_cluster_events(app, inv);
  add_cluster_moves(app, inv);
  add_cluster_stop_waiting(app, inv);
  add_cluster_verify(app, inv);

  auto seen =
      app.add_subcommand("acknowledge", "Clear the health warnings about lost records and 'pessoa recover'");
  program::add_connection(seen, o->connection);
  seen.callback([&inv, o] { inv.run = [&term = inv.term, o] { return acknowledge(term, *o); }; });
}

} // namespace pessoa::cli
