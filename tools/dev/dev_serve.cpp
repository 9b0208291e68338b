// pessoa dev serve: a temporary cluster in the foreground, for a test that starts its own.
#include "schema/base/joined.hpp"
#include "services/program/interrupt.hpp"
#include "services/program/values.hpp"
#include "tools/dev/dev.hpp"
#include "tools/dev/dev_bucket.hpp"
#include "tools/dev/dev_sites.hpp"
#include "tools/dev/temporary_cluster.hpp"

#include <unistd.h>

namespace pessoa::dev {

namespace {

constexpr std::chrono::milliseconds owner_check_interval{100};

struct serve_options {
  int64_t count = 1;
  bool with_faults = false;
  std::optional<process> owner; // none: the parent
  site_options spread;
};

result<process> parse_running_process(const std::string& text) {
  PESSOA_TRY(const auto pid, program::parse_integer(text, 1, INT32_MAX, "a process id"));
  const auto found = identify(static_cast<pid_t>(pid));
  if (state_of(found) != process_state::gone) return found;
  return error{ec::invalid_argument, joined("there is no process ", pid, ": give the id of one that runs")};
}

program::json addresses_as_json(const temporary_cluster& running) {
  const auto variables = running.variables();
  return {{"bootstrap", variables.at("PESSOA_BOOTSTRAP")},
          {"kafkaBootstrap", variables.at("KAFKA_BOOTSTRAP")},
          {"env", variables},
          {"nodes", to_json(running.state())["nodes"]}};
}

int dev_serve(program::console& term, const serve_options& o) {
  // PR_SET_PDEATHSIG would also fire when only the thread that started this process ends. getppid() does not change then.
  const auto has_owner = [&o, parent = ::getppid()] {
    return o.owner ? state_of(*o.owner) != process_state::gone : ::getppid() == parent;
  };
  dev_cluster wanted;
  wanted.with_faults = o.with_faults;
  wanted.with_bucket = takes_own_bucket(wanted, term.env());
  if (const auto spread = spread_over_sites(o.spread, wanted); !spread) return term.fail(spread.error());
  dev_scenario plan;
  plan.nodes = std::max(o.count, std::ssize(wanted.sites));

  temporary_cluster running{term, std::move(wanted)};
  const program::interrupts signals;
  if (const auto started = running.start(plan, signals.descriptor()); !started)
    return term.fail(started.error());
  term.data_line(program::print(addresses_as_json(running)));
  // A parent that had ended before getppid() shows only here, by its closed pipe.
  if (!term.flush())
    return term.refuse(program::exit_failed,
                       "the cluster's addresses could not be written, so it is deleted again",
                       "read one line from this command's stdout");
  while (has_owner() && signals.wait_for(owner_check_interval))
    if (!running.is_alive())
      return term.refuse(program::exit_failed, "the cluster has ended", "start it again");
  return program::exit_ok;
}

} // namespace

void add_dev_serve(program::command dev, program::invocation& inv) {
  auto app =
      dev.add_subcommand("serve", "Run a fresh cluster in the foreground, until the parent process ends");
  app.footer("Prints the addresses as one line of JSON when the cluster is healthy. No profile is selected. "
             "SIGTERM also ends the cluster, and its data is deleted.");
  auto o = std::make_shared<serve_options>();
  app.add_parsed(
      "-n,--nodes", o->count,
      [](const std::string& t) { return program::parse_integer(t, 1, 100, "a number of nodes"); },
      "Number of nodes (1)");
  app.add_flag("--faults", o->with_faults, "Allow faults of links and disks too ('pessoa dev fault')");
  add_site_flags(app, o->spread);
  app.add_parsed("--parent", o->owner, parse_running_process,
                 "End with the process of this id instead, if a shell or a wrapper starts the command");
  app.callback([&inv, o] { inv.run = [&term = inv.term, o] { return dev_serve(term, *o); }; });
}

} // namespace pessoa::dev
