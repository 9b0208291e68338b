// The program behind `pessoa console` and `pessoa registry`. docs/console.md, docs/reference/registry.md
#include "schema/base/units.hpp"
#include "schema/exposure.hpp"
#include "schema/seams/process_posix.hpp"
#include "schema/topic_config.hpp"
#include "services/program/interrupt.hpp"
#include "services/program/log_flag.hpp"
#include "services/program/served_tls.hpp"
#include "services/schemas/schema_options.hpp"
#include "tools/console/api/dev_commands.hpp"
#include "tools/console/api/router.hpp"
#include "tools/console/http/connection.hpp"
#include "tools/console/http/cross_origin.hpp"
#include "tools/console/http/probes.hpp"
#include "tools/console/registry/readiness.hpp"
#include "tools/console/registry/router.hpp"

#include <csignal>
#include <malloc.h>
#include <pthread.h>
#include <unistd.h>

namespace pessoa::console {

namespace {

constexpr size_t thread_stack_bytes = 8U << 20U;

struct service_description {
  service kind;
  const char *name, *about;
  uint16_t port;
  size_t workers_max;
  const char* example;
};

constexpr service_description console_service{
    service::console,
    "console",
    "Serve the web console and the HTTP API",
    18883,
    16,
    R"(curl localhost:18883/api/v1/topics/orders/records --json '{"key":"42","value":"paid"}')"};
// A worker for each connection, so that a known id never waits behind requests that wait for the cluster.
constexpr service_description registry_service{service::registry,
                                               "registry",
                                               "Serve the schema registry, with Confluent's REST API",
                                               8081,
                                               connections_max,
                                               "curl localhost:8081/subjects/orders-value/versions/latest"};

struct console_options {
  service_description served;
  program::connection_options connection;
  host_port listen;
  console_settings settings;
  schemas::registry_options other_registry;
  program::served_tls tls;
};

// SQL is parsed and evaluated by recursion. Without this a thread's stack follows `ulimit -s`, and has 2 MiB if that is unlimited.
void give_threads_full_stacks() {
  pthread_attr_t attributes;
  ::pthread_attr_init(&attributes);
  ::pthread_attr_setstacksize(&attributes, thread_stack_bytes);
  ::pthread_setattr_default_np(&attributes);
  ::pthread_attr_destroy(&attributes);
}

// Empty if the service may be offered to other machines.
std::string why_unsafe(const console_options& o, const session_store& sessions) {
  if (!sessions.needs_login())
    return "the cluster is open, so everyone who reaches the " + std::string{o.served.name}
           + " could change it";
  const auto& published = o.settings.names.published;
  const bool encrypted = published ? published->https : !o.tls.certificate_file.empty();
  return encrypted ? "" : "passwords would cross the network without TLS";
}

exposure exposure_of(const console_options& o, const session_store& sessions) {
  exposure out{o.served.name,
               {o.listen.host},
               why_unsafe(o, sessions),
               "use a secured cluster, with --tls-cert and --tls-key or an https --public-url"};
  const auto& [published, allowed_hosts, allowed_origins] = o.settings.names;
  if (published) out.hosts.push_back(published->host);
  out.hosts.insert(out.hosts.end(), allowed_hosts.begin(), allowed_hosts.end());
  return out;
}

request_handlers make_handlers(program::console& term, const console_options& o, session_store& sessions,
                               bool is_local) {
  if (o.served.kind == service::registry)
    return rest::make_handlers(sessions, o.settings.names, o.settings.read_only);
  const auto routes = std::make_shared<const router>(
      o.settings, sessions, is_local ? dev_commands::find(o.connection, term) : nullptr);
  return with_cross_origin({[routes](const request& head) { return routes->answer_head(head); },
                            [routes](const request& whole) { return routes->handle(whole); }},
                           o.settings.names);
}

// So that the first request need not wait for the topics of a large cluster, or for a large store.
void read_ahead(session_store& sessions, service served) {
  const auto shared = sessions.find({});
  if (!shared) return;
  if (served == service::console)
    (void)(*shared)->topics();
  else
    (void)(*shared)->schemas->read([](const registry::store_view&) { return registry::outcome<>{}; });
}

// The answer to a probe has no reason, so the log gets it, once for each change.
bool reaches_cluster(program::console& term, session_store& sessions, io_loop& loop,
                     std::string& last_cause) {
  const auto checked = rest::check_cluster(sessions, loop);
  const auto cause = checked ? "" : checked.error().message;
  if (std::exchange(last_cause, cause) != cause && !checked) term.warn("not ready: " + cause);
  return checked.ok();
}

result<int> serve(program::console& term, const console_options& o) {
  PESSOA_TRY(const auto to, program::resolve(o.connection, term));
  PESSOA_TRY(const auto sessions, session_store::make(to, o.served.kind));
  PESSOA_TRY(const auto tls, program::make_tls(o.tls));
  PESSOA_TRY(const auto insecure, program::is_insecure(term, o.tls));
  const auto served = exposure_of(o, *sessions);
  PESSOA_TRY(const auto risk, check_exposure(served, insecure));
  if (!risk.empty()) term.warn(risk);
  const bool is_local = find_exposed_host(served.hosts) == nullptr && o.settings.names.empty();
  const auto system_network = make_system_network();
  PESSOA_TRY(const auto socket, system_network->listen(o.listen.host, o.listen.port));

  const program::interrupts signals;
  const auto loop = system_network->make_loop("pessoa-console");
  std::string last_cause;
  readiness_probe probe{[&] { return reaches_cluster(term, *sessions, *loop, last_cause); }};
  const auto handlers = with_probes(make_handlers(term, o, *sessions, is_local), probe);
  workers threads{o.served.workers_max};
  const auto protocol = make_http_protocol(handlers, threads);
  // The connections to the nodes need descriptors too.
  const auto descriptors = raise_descriptor_limit();
  const auto connections = o.served.kind == service::registry
                               ? connections_max
                               : std::clamp<size_t>(descriptors - std::min<uint64_t>(descriptors, 1024),
                                                    connections_max, subscriptions_max + 4 * connections_max);
  const auto listener = node::stream_listener::start(
      socket, {loop}, protocol, {.connections = {connections, connections}, .security = {tls}});
  // The console's pages say that the cluster is down, so it is of use at once.
  const auto is_ready = o.served.kind == service::registry
                            ? rest::await_cluster(term, *sessions, *loop, signals)
                            : client::result<bool>{true};
  if (is_ready && *is_ready) {
    threads.submit([&] { read_ahead(*sessions, o.served.kind); });
    term.say((o.served.kind == service::console ? "showing the cluster at "
                                                : "serving the schemas of the cluster at ")
             + to.bootstrap + (sessions->needs_login() ? "; log in as one of its users" : ""));
    term.line("ready url=" + std::string{tls ? "https://" : "http://"} + listener->address());
    term.flush();
    while (signals.wait_for(std::chrono::hours{1})) {
    }
  }
  listener->stop();
  sessions->close();
  return is_ready ? program::exit_ok : program::fail(term, is_ready.error());
}

void add_options(program::command app, program::invocation& inv, const service_description& served) {
  auto o = std::make_shared<console_options>();
  o->served = served;
  o->listen = {"127.0.0.1", served.port};
  app.add_parsed("--listen", o->listen, parse_host_port,
                 "HOST:PORT to serve on (127.0.0.1:" + std::to_string(served.port) + ")");
  app.add_flag("--read-only", o->settings.read_only, "Refuse every change");
  app.add_parsed("--public-url", o->settings.names.published, parse_public_url,
                 "The URL that callers use, behind a proxy or a host name");
  app.add_each_taken(
      "--allowed-hosts", [o](const std::string& list) { return allow_hosts(o->settings.names, list); },
      "NAME[,NAME...]: further host names that callers may use, with any port");
  if (served.kind == service::console)
    app.add_each_taken(
        "--allowed-origins", [o](const std::string& list) { return allow_origins(o->settings.names, list); },
        "URL[,URL...] of pages that may use the API, such as https://shop.example.com (none)");
  program::add_served_tls(app, o->tls, "Serve beyond loopback without login or without TLS");
  if (served.kind == service::console) schemas::add_registry_options(app, o->other_registry);
  program::add_log_format(app, inv.term);
  program::add_connection(app, o->connection);
  app.footer("On a secured cluster everyone logs in as one of its users. The secret or the client settings "
             "only supply the "
             "certificate authority.\nExample: "
             + std::string{served.example});
  inv.run = [&term = inv.term, o] {
    if (o->served.kind == service::console) {
      const auto other = schemas::open_other_registry(o->other_registry, term);
      if (!other) return program::fail(term, other.error());
      o->settings.other_registry = *other;
    }
    const auto status = serve(term, *o);
    return status ? *status : term.fail(status.error());
  };
}

} // namespace

} // namespace pessoa::console

int main(int argc, char** argv) {
  using namespace pessoa::program;
  std::signal(SIGPIPE, SIG_IGN);
  // Otherwise each of the many threads keeps the largest buffers that it has ever used.
  ::mallopt(M_ARENA_MAX, 1);
  ::mallopt(M_MMAP_THRESHOLD, 2 << 20);
  pessoa::console::give_threads_full_stacks();
  console term{STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO, process_environment()};
  // The command passes its subcommand as the program's name.
  const auto& served = std::string_view{argv[0]} == "pessoa registry" ? pessoa::console::registry_service
                                                                      : pessoa::console::console_service;
  return run_program(
      "pessoa " + std::string{served.name}, served.about,
      [&served](command app, invocation& inv) { pessoa::console::add_options(app, inv, served); },
      {argv + 1, argv + argc}, term);
}
