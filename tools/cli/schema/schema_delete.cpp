// pessoa schema delete SUBJECT --yes
#include "tools/cli/schema/schema.hpp"

#include "schema/base/joined.hpp"
#include "services/program/json.hpp"
#include "services/program/values.hpp"
#include "tools/cli/command/confirmation.hpp"

namespace pessoa::cli {

namespace {

using registry::outcome;
using version_list = std::vector<int32_t>;

struct deletion_options : schema_verb_options {
  std::string subject;
  std::optional<int32_t> version;
  bool permanent = false, yes = false;
};

// The API deletes permanently only what is deleted already. Here both are one change, so a refusal leaves all as it was.
outcome<registry::decision<version_list>> decide(const registry::store_state& state,
                                                 const deletion_options& o) {
  auto version = o.version;
  if (version == registry::latest_version)
    if (const auto latest = state.find_version(o.subject, *version)) version = latest->version;
  auto soft = registry::decide_deletion(state, o.subject, version, false);
  if (!o.permanent) return soft;
  using enum registry::refusal_code;
  if (!soft && soft.error().code != subject_soft_deleted && soft.error().code != version_soft_deleted
      && version != registry::latest_version)
    return soft;
  auto steps = soft ? soft->steps : std::vector<registry::step>{};
  auto after = state;
  after.apply({state.revision() + 1, "", steps});
  PESSOA_TRY(auto both, registry::decide_deletion(after, o.subject, version, true));
  both.steps.insert(both.steps.begin(), steps.begin(), steps.end());
  return both;
}

int fail_to_delete(program::console& term, const registry::refusal& why, const std::string& target) {
  using enum registry::refusal_code;
  if (why.code != subject_soft_deleted && why.code != version_soft_deleted) return fail(term, why);
  return term.refuse(program::exit_not_found, target + " is deleted already",
                     "--permanent removes it for ever");
}

int delete_versions(program::console& term, const deletion_options& o) {
  const auto subject = "subject " + o.subject;
  const auto target = !o.version ? subject
                      : o.version == registry::latest_version
                          ? "the latest version of " + subject
                          : joined("version ", *o.version, " of ", subject);
  const auto effect = "this deletes " + target + (o.permanent ? " for ever" : "");
  if (!o.yes && !term.input_is_terminal())
    return term.usage(effect + ": confirm with --yes", "pessoa schema delete");
  const auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  program::announce(term, *cluster);
  if (!o.yes && !confirmed_by_name(term, effect + ". Type the subject's name to confirm:", o.subject)) {
    term.say("nothing was deleted");
    return program::exit_failed;
  }
  registry::store store{*cluster};
  const auto deleted =
      store.write([&](const registry::store_view& view) { return decide(view.state, o); }, o.subject);
  if (!deleted) return fail_to_delete(term, deleted.error(), target);
  if (o.as_json)
    term.data_line(
        program::print({{"subject", o.subject}, {"versions", *deleted}, {"permanent", o.permanent}}));
  else
    term.say(joined("deleted ", o.permanent ? "permanently " : "", "from ", subject, ": version",
                    deleted->size() == 1 ? " " : "s ", program::join(*deleted, ", ")));
  const auto updated = store.update_guard(o.subject);
  if (updated) return program::exit_ok;
  term.warn("the topic still takes the deleted schemas, until 'pessoa schema require' is run for it");
  return fail(term, updated.error());
}

} // namespace

void add_schema_delete(program::command schema, program::invocation& inv) {
  const auto o = std::make_shared<deletion_options>();
  const auto verb =
      add_schema_verb(schema, inv, "delete", "Delete a subject, or one of its versions", o, delete_versions);
  add_subject_name(verb, o->subject).required();
  verb.add_parsed("--version", o->version, parse_schema_version, "Only this version: a number, or latest");
  verb.add_flag("--permanent", o->permanent,
                "Also from the deleted versions, so that the REST API no longer serves its id");
  verb.add_flag("--yes", o->yes, "Do not ask");
}

} // namespace pessoa::cli
