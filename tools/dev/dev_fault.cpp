// pessoa dev fault|heal, and the unlisted verb that runs the guardian of `dev up`.
#include "schema/base/printable.hpp"
#include "services/program/values.hpp"
#include "tools/dev/cluster_lock.hpp"
#include "tools/dev/dev.hpp"
#include "tools/dev/guardian/control_socket.hpp"
#include "tools/dev/guardian/guardian.hpp"

namespace pessoa::dev {

namespace {

struct fault_options {
  std::optional<std::string> name;
  program::json request = program::json::object();
  bool one_way = false;
  bool as_json = false;
  std::string directory; // of the guardian
};

result<program::json> send_to_guardian(program::console& term, const fault_options& o, const char* command) {
  PESSOA_TRY(const auto chosen, choose_cluster(term, o.name));
  PESSOA_TRY(const auto cluster, chosen.load());
  announce_dev(term, cluster);
  // Another verb may hold the lock while it waits for a node that only `heal` can help.
  if (!ask_guardian(cluster.control_socket(), {{"command", "identify"}})) {
    const cluster_lock lock{cluster.directory};
    PESSOA_CHECK(ensure_guardian(cluster));
  }
  auto request = o.request;
  request["command"] = command;
  return ask_guardian(cluster.control_socket(), request);
}

int strike_fault(program::console& term, fault_options o) {
  if (o.one_way) o.request["one_way"] = true;
  if (auto valid = read_fault(o.request); !valid)
    return term.usage(valid.error().message, "pessoa dev fault");
  auto answer = send_to_guardian(term, o, "fault");
  if (!answer) return term.fail(answer.error());
  const auto& struck = (*answer)["fault"];
  term.data_line(o.as_json ? program::print(struck)
                           : "fault " + program::print(struck["id"]) + ": " + printable(summary_of(struck)));
  if (const auto kind = read_fault(o.request)->kind; is_signal(kind) && struck["struck"] == false)
    term.warn("no signal was sent: " + scalar_text(struck["who"]) + " is down already");
  return program::exit_ok;
}

int heal_faults(program::console& term, const fault_options& o) {
  auto answer = send_to_guardian(term, o, "heal");
  if (!answer) return term.fail(answer.error());
  if (o.as_json) {
    term.data_line(program::print(*answer));
    return program::exit_ok;
  }
  for (auto& ended : (*answer)["faults"])
    term.line("fault " + program::print(ended["id"]) + " has ended: " + scalar_text(ended["do"]) + " "
              + scalar_text(ended["who"]) + (ended["struck"] == true ? "" : ", which never struck"));
  if ((*answer)["faults"].empty()) term.say("no fault was in force");
  return program::exit_ok;
}

int run_guardian(program::console& term, const fault_options& o) {
  dev_cluster identity{o.name.value_or("dev"), o.directory};
  auto listener = listen_for_control(identity.control_socket());
  if (!listener) return term.fail(listener.error());
  auto* serving = new guardian{identity, term.env(), std::move(*listener)};
  term.line("ready");
  term.flush();
  serving->serve(-1);
  ::_exit(program::exit_ok); // threads of connections may still run
}

} // namespace

void add_dev_faults(program::command dev, program::invocation& inv) {
  auto o = std::make_shared<fault_options>();
  const auto add_key = [o](program::command to, const char* flag, const char* key, const char* about) {
    const auto take = [o, key](const std::string& text) {
      o->request[key] = text;
      return result<void>{};
    };
    return to.add_taken(flag, take, about);
  };
  const auto add_verb = [&](const char* name, const char* about, auto run) {
    auto verb = dev.add_subcommand(name, about);
    verb.callback([&inv, o, run] { inv.run = [&term = inv.term, o, run] { return run(term, *o); }; });
    return verb;
  };

  auto strike =
      add_verb("fault", "Make the cluster fail: pessoa dev fault cut_off \"node 2\" --for 20s", strike_fault);
  add_key(strike, "KIND", "do",
          "kill, stop, pause, bucket_down; on a cluster with --faults also cut_off, cut_link, slow_link, "
          "slow_disk, "
          "hung_disk, "
          "full_disk, drop_ack")
      .required();
  add_key(strike, "TARGET", "who",
          "\"node ID\", \"leader TOPIC/PARTITION\", \"follower TOPIC/PARTITION\", controller, \"coordinator "
          "GROUP\", \"site NAME\" or all");
  add_key(strike, "--for", "for", "How long it lasts (until 'pessoa dev heal')");
  add_key(strike, "--to", "to", "cut_link, slow_link: the target at the other end");
  strike.add_flag("--one-way", o->one_way, "cut_link, slow_link: only from TARGET to the other end");
  add_key(strike, "--delay", "delay", "slow_link, slow_disk: of each transfer or operation (100ms)");
  add_key(strike, "--free", "free", "full_disk: the space that is left (0)");
  add_key(strike, "--topic", "topic", "drop_ack: only acknowledgements for this topic");
  add_key(strike, "--count", "count", "drop_ack: how many to drop (1; with --for, all)");

  auto heal =
      add_verb("heal", "End all faults, resume paused nodes, and start those that are down", heal_faults);
  add_key(heal, "ID", "id", "End only this fault");

  for (auto verb : {strike, heal}) {
    add_dev_name(verb, o->name);
    program::add_output(verb, o->as_json);
  }

  auto guard = add_verb("guardian", "", run_guardian);
  add_dev_name(guard, o->name);
  guard.add_text("--dir", o->directory, "The cluster's directory").required();
}

} // namespace pessoa::dev
