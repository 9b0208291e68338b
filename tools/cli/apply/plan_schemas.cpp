// Plans subjects by making the registry's own decisions on a copy of its state, so that one subject can refer to another's new version.
#include "schema/base/joined.hpp"
#include "services/registry/store/rules.hpp"
#include "services/registry/store/topic_guards.hpp"
#include "tools/cli/apply/planner.hpp"

namespace pessoa::cli::apply {

namespace {

class schema_planner {
public:
  explicit schema_planner(planner& p) : p_(p), state_(p.found.schemas) {}

  void run() {
    auto pruned = p_.settle(kinds::subject, names_in(p_.wanted.subjects), subject_identities(state_));
    for (const auto& entry : p_.wanted.subjects)
      plan_after_references(entry.first);
    // A subject can go only after those that refer to it.
    while (std::erase_if(pruned, [this](const std::string& name) { return prune(name).ok(); }) > 0) {
    }
    for (const auto& name : pruned)
      p_.refuse(0, joined("schema ", name, " cannot be pruned: ", prune(name).error().message));
  }

private:
  template <class T>
  registry::outcome<T> rehearse(const registry::outcome<registry::decision<T>>& decided) {
    if (!decided) return decided.error();
    if (!decided->steps.empty()) state_.apply({state_.revision() + 1, "", decided->steps});
    return decided->answer;
  }

  // Of the topic that the subject is for, if that stays.
  [[nodiscard]] std::optional<schema_guard> find_guard(const std::string& subject) const {
    const auto part = registry::guarded_part::of_subject(subject);
    if (!part || !p_.found.topics.contains(part->topic) || p_.pruned_topics.contains(part->topic))
      return std::nullopt;
    const auto guard = schema_guard::parse(part->setting(),
                                           value_in(p_.found.topics.at(part->topic).config, part->setting()));
    return guard ? std::optional{*guard} : std::nullopt;
  }

  [[nodiscard]] std::vector<int32_t> live_ids(const std::string& subject) const {
    std::set<int32_t> ids;
    for (const auto& entry : state_.subject(subject).versions)
      if (!entry.second.deleted) ids.insert(entry.second.id);
    return {ids.begin(), ids.end()};
  }

  void plan_after_references(const std::string& name) {
    const auto subject = p_.wanted.subjects.find(name);
    if (subject == p_.wanted.subjects.end() || !visited_.insert(name).second) return;
    for (const auto& reference : subject->second.schema.references)
      plan_after_references(reference.subject);
    plan_subject(name, subject->second);
  }

  void plan_subject(const std::string& name, const wanted_subject& subject) {
    const auto refuse = [&](const std::string& key, const registry::refusal& why) {
      p_.refuse(subject.lines.of(key), joined("schema ", name, ": ", why.message));
    };
    const auto action = live_ids(name).empty() ? verb::create : verb::alter;
    subject_update update;
    std::vector<std::string> details;
    if (state_.subject(name).level != subject.level) {
      if (const auto set = rehearse(registry::decide_compatibility(state_, name, subject.level)); !set)
        return refuse("compatibility", set.error());
      update = {true, subject.level};
      details.push_back(joined("compatibility ", to_string(state_.level_of(name)),
                               subject.level ? "" : " (the global level)"));
    }
    const auto added = rehearse(registry::decide_registration({state_, cache_}, {name, subject.schema}));
    if (!added) return refuse(subject.lines.keys.contains("file") ? "file" : "text", added.error());
    if (added->is_new) {
      update.schema = subject.schema;
      details.push_back(joined("version ", added->version));
    } else if (const auto latest = state_.subject(name).version_numbers(false).back();
               latest != added->version) {
      p_.note(joined("the file has version ", added->version, " of schema ", name,
                     ", whose latest version stays ", latest));
    }
    plan_guard(name, subject, update, details);
    if (!details.empty())
      p_.out.changes.push_back({action, {kinds::subject, name}, std::move(update), std::move(details)});
  }

  void plan_guard(const std::string& name, const wanted_subject& subject, subject_update& update,
                  std::vector<std::string>& details) {
    const auto guard = find_guard(name);
    if (subject.required ? guard && guard->ids == live_ids(name) : !guard) return;
    const auto topic = registry::guarded_part::of_subject(name).value().topic;
    if (!p_.future_config(topic))
      p_.refuse(subject.lines.of("required"), joined("schema ", name, " is required by topic ", topic,
                                                     ", which is missing: add the topic to the file"));
    update.required = subject.required;
    details.push_back(joined(subject.required ? "" : "no longer ", "required by topic ", topic));
  }

  registry::outcome<> prune(const std::string& name) {
    PESSOA_CHECK(rehearse(registry::decide_deletion(state_, name, std::nullopt, false)));
    subject_update update{.removes = true};
    std::vector<std::string> details;
    if (find_guard(name)) {
      update.required = false;
      details.emplace_back("its topic no longer requires a schema");
    }
    p_.removals.push_back({verb::remove, {kinds::subject, name}, std::move(update), std::move(details)});
    return {};
  }

  planner& p_;
  registry::store_state state_;
  registry::schema_cache cache_;
  std::set<std::string> visited_;
};

} // namespace

void plan_schemas(planner& p) { schema_planner{p}.run(); }

} // namespace pessoa::cli::apply
