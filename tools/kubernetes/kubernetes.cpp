#include "tools/kubernetes/kubernetes.hpp"

#include "schema/base/joined.hpp"
#include "schema/files/small_file.hpp"
#include "schema/topic_config.hpp"
#include "services/program/values.hpp"
#include "tools/kubernetes/rules.hpp"
#include "tools/kubernetes/steps.hpp"

namespace pessoa::kubernetes {

namespace {

struct step_options {
  std::string name, revision;
  wanted_shape wanted;
  std::optional<std::chrono::milliseconds> timeout;
  bool allows_pause = false;
  std::vector<std::string> deployments;
  deployment_rights rights;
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

result<program::json> read_object(const std::string& path) {
  PESSOA_TRY(const auto text, read_text_file(path));
  auto object = json_io::try_parse<program::json>(text);
  if (!object.is_object()) return error{ec::invalid_argument, pessoa::quoted(path) + " has no JSON object"};
  return object;
}

result<void> add_rights(const std::string& path, deployment_rights& into) {
  PESSOA_TRY(const auto deployment, parse_object_name(path.substr(path.rfind('/') + 1)));
  PESSOA_TRY(const auto text, read_text_file(path));
  PESSOA_TRY(into[deployment], program::needed_rights::parse(text));
  PESSOA_CHECK(rules_for(deployment, into[deployment]));
  return check_workers_apart(into);
}

client::result<void> print_occasion(release& of, const std::string& revision) {
  PESSOA_TRY(const auto found, of.find_occasion(revision));
  of.term().line(found == occasion::rollback ? "rollback" : "upgrade");
  return {};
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
  // Only Helm gives each attempt's Jobs new names.
  return with_remedy(ec::invalid_config, message,
                     is_applied_by_helm(job)
                         ? "mend the cause, and upgrade again"
                         : "mend the cause, delete the release's failed Jobs, and apply the chart again");
}

// A rack that all nodes share would let two replicas be on one machine.
client::result<void> print_rack(release& of) {
  constexpr const char* zone_label = "topology.kubernetes.io/zone";
  PESSOA_TRY(const auto machine, of.api().get("/api/v1/nodes/" + of.name()));
  if (machine.is_null()) return {ec::not_found, "Kubernetes has no machine " + of.name()};
  const auto zone = text_at(machine, {"metadata", "labels", zone_label});
  PESSOA_TRY(const bool has_other_zone, has_any_item([&](const std::string& token) {
               return of.api().get(joined("/api/v1/nodes?limit=1&labelSelector=", zone_label, ',', zone_label,
                                          "!%3D", zone, "&continue=", token));
             }));
  of.term().line(zone.empty() || !has_other_zone ? of.name() : zone);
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

void add_wanted_shape(program::command app, wanted_shape& wanted) {
  app.add_parsed("--replicas", wanted.replicas, parse_node_count, "The wanted count of nodes").required();
  app.add_parsed("--storage", wanted.storage, parse_storage_size, "The wanted size of each volume")
      .required();
  app.add_text("--storage-class", wanted.storage_class, "The wanted class of the volumes");
  app.add_parsed("--stateful-set", wanted.stateful_set, read_object,
                 "A file with the wanted StatefulSet, as JSON")
      .required();
  app.add_each_taken(
      "--setting",
      [&wanted](const std::string& text) -> result<void> {
        PESSOA_TRY(const auto setting, program::parse_pair(text, "--setting"));
        wanted.settings[setting.first] = setting.second;
        return {};
      },
      "NAME=VALUE of a setting that the nodes will get");
  app.add_flag("--lower-replicas", wanted.lowers_replication,
               "Drop the replicas that no remaining node can take");
  app.add_flag("--create-secret", wanted.creates_secret, "Create the Secret NAME if it is missing");
}

// All steps of a Job get the same words for these.
void add_revision(program::command app, step_options& o) {
  app.add_parsed("--revision", o.revision, parse_object_name, "The end of the names of this upgrade's Jobs")
      .required();
  app.add_each_taken(
      "--deployment",
      [&o](const std::string& text) -> result<void> {
        PESSOA_TRY(o.deployments.emplace_back(), parse_object_name(text));
        return {};
      },
      "One of the release's Deployments");
  app.add_each_taken(
      "--rights", [&o](const std::string& path) { return add_rights(path, o.rights); },
      "A file with the name of a Deployment that gets a login, and with the rights of its user");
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

  const auto add_of_release = [&](const char* verb, const char* about, const step_function& step) {
    auto app = add(verb, about, "The name of the release's nodes", step);
    add_revision(app, *o);
    return app;
  };

  add_wanted_shape(add_of_release("prepare",
                                  "Check the values, remove the nodes beyond a count, and grow the volumes",
                                  [](release& of, const step_options& given) {
                                    return prepare(of, given.wanted, given.revision);
                                  }),
                   o->wanted);

  add_of_release(
      "roll", "Replace outdated pods one at a time, each when its node can stop",
      [](release& of, const step_options& given) { return roll(of, given.allows_pause, given.rights); })
      .add_flag("--allow-pause", o->allows_pause, "Also stop a node if writes then pause");

  add_of_release("occasion", "Print whether this is an upgrade or a rollback",
                 [](release& of, const step_options& given) { return print_occasion(of, given.revision); });

  add_of_release("start-deployments", "Start the Deployments with their logins, and enforce security",
                 [](release& of, const step_options& given) {
                   return start_deployments(of, given.deployments, given.rights);
                 });

  add_of_release("end-wait", "After a failure, end Helm's wait for the Deployments",
                 [](release& of, const step_options& given) {
                   return end_helm_wait(of, given.deployments, given.revision);
                 });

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
