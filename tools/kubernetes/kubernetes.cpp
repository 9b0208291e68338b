#include "tools/kubernetes/kubernetes.hpp"

#include "schema/base/joined.hpp"
#include "schema/topic_config.hpp"
#include "services/program/values.hpp"
#include "tools/kubernetes/rules.hpp"
#include "tools/kubernetes/steps.hpp"

namespace pessoa::kubernetes {

namespace {

struct step_options {
  std::string name;
  wanted_shape wanted;
  std::optional<std::chrono::milliseconds> timeout;
  bool allows_pause = false;
  std::vector<std::string> deployments;
};

// Names become parts of URLs.
result<std::string> parse_object_name(const std::string& text) {
  if (text.empty() || text.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-.") != std::string::npos)
    return error{ec::invalid_argument, pessoa::quoted(text) + " is no name of a Kubernetes object"};
  return text;
}

result<std::string> parse_storage_size(const std::string& text) {
  if (!parse_quantity(text))
    return error{ec::invalid_argument, pessoa::quoted(text) + " is no size such as 20Gi"};
  return text;
}

result<int32_t> parse_node_count(const std::string& text) {
  PESSOA_TRY(const auto count, program::parse_integer(text, 1, INT32_MAX, "a count of nodes"));
  return static_cast<int32_t>(count);
}

client::result<std::string> await_job(release& of) {
  PESSOA_TRY(const auto job, of.api().get(of.api().path_of("jobs", of.name())));
  if (job.is_null())
    return with_remedy(ec::not_found, "the Job " + of.name() + " is gone",
                       "see whether a later upgrade has replaced it");
  if (has_condition(job, "Complete")) return std::string{};
  if (!has_condition(job, "Failed")) return "the Job " + of.name() + ", whose log has the progress";
  PESSOA_TRY(const auto pods, of.api().list("pods", "job-name", of.name()));
  auto message = "the Job " + of.name() + " has failed";
  for (const auto& pod : pods)
    message += trouble_of_pod(pod);
  return with_remedy(ec::invalid_config, message, "mend the cause, and upgrade again");
}

// A rack that all nodes share would let two replicas be on one machine.
client::result<void> print_rack(release& of) {
  constexpr const char* zone_label = "topology.kubernetes.io/zone";
  PESSOA_TRY(const auto machine, of.api().get("/api/v1/nodes/" + of.name()));
  if (machine.is_null()) return {ec::not_found, "Kubernetes has no machine " + of.name()};
  const auto zone = text_at(machine, {"metadata", "labels", zone_label});
  PESSOA_TRY(const auto elsewhere, of.api().get(joined("/api/v1/nodes?limit=1&labelSelector=", zone_label,
                                                       ',', zone_label, "!%3D", zone)));
  of.term().line(zone.empty() || field_at(elsewhere, {"items"}).empty() ? of.name() : zone);
  return {};
}

using step_function = std::function<client::result<void>(release&, const step_options&)>;

int run_step(program::console& term, const step_options& options, const step_function& step) {
  auto api = api_server::in_pod(term);
  if (!api) return program::fail(term, api.error());
  release of{term, std::move(*api), options.name, options.timeout};
  const auto done = step(of, options);
  return done ? program::exit_ok : program::fail_at_runtime(term, done.error());
}

void add_steps(program::command parent, program::invocation& inv) {
  const auto o = std::make_shared<step_options>();
  const auto add = [&](const char* verb, const char* about, const char* about_name,
                       const step_function& step) {
    auto app = parent.add_subcommand(verb, about);
    app.add_parsed("NAME", o->name, parse_object_name, about_name).required();
    app.add_parsed("--timeout", o->timeout, program::parse_duration,
                   "How long each wait may take (no limit)");
    app.callback(
        [&inv, o, step] { inv.run = [&term = inv.term, o, step] { return run_step(term, *o, step); }; });
    return app;
  };

  const auto before = add("prepare", "Remove the nodes beyond a count, and grow the volumes", "The release",
                          [](release& of, const step_options& given) { return prepare(of, given.wanted); });
  before.add_parsed("--replicas", o->wanted.replicas, parse_node_count, "The wanted count of nodes")
      .required();
  before.add_parsed("--storage", o->wanted.storage, parse_storage_size, "The wanted size of each volume")
      .required();
  before.add_text("--storage-class", o->wanted.storage_class, "The wanted class of the volumes");
  before.add_each_taken(
      "--setting",
      [o](const std::string& name) {
        o->wanted.settings.insert(name);
        return result<void>{};
      },
      "The name of a setting that the nodes will get");
  before.add_flag("--lower-replicas", o->wanted.lowers_replication,
                  "Drop the replicas that no remaining node can take");

  add("roll", "Replace outdated pods one at a time, each when its node can stop", "The release",
      [](release& of, const step_options& given) { return roll(of, given.allows_pause); })
      .add_flag("--allow-pause", o->allows_pause, "Also stop a node if writes then pause");

  add("start-deployments", "Let new Deployments start, and wait for all", "The release",
      [](release& of, const step_options& given) { return start_deployments(of, given.deployments); })
      .add_each_taken(
          "--deployment",
          [o](const std::string& text) -> result<void> {
            PESSOA_TRY(o->deployments.emplace_back(), parse_object_name(text));
            return {};
          },
          "One of the release's Deployments");

  add("wait", "Wait for a Job, and say why it has failed", "The Job",
      [](release& of, const step_options&) { return of.wait_until([&of] { return await_job(of); }); });

  add("rack", "Print a machine's zone if there are several zones, and otherwise its name", "The machine",
      [](release& of, const step_options&) { return print_rack(of); });
}

} // namespace

} // namespace pessoa::kubernetes

namespace pessoa::kubernetes {

void add_kubernetes(program::command root, program::invocation& inv) {
  const auto app = root.add_subcommand("kubernetes", "The steps that the Helm chart runs in its pods");
  app.require_subcommand();
  kubernetes::add_steps(app, inv);
}

} // namespace pessoa::kubernetes
