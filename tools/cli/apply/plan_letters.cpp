// Plans the dead-letter settings of present queues. A run that sets one becomes the chooser, and lends its rights to the letters of every
// topic that the queue has or gets. So it replaces another chooser only if no reader of the letters can gain by that.
#include "node/entry_checks.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/shell_word.hpp"
#include "tools/cli/apply/planner.hpp"

#include <algorithm>

namespace pessoa::cli::apply {

namespace {

// Whether the plan may take from the chooser of a queue's dead letters what they need. Without one, any rule may matter.
bool may_stop_letters(const plan& planned, const std::string& chooser) {
  const auto concerns = [&](const std::string& principal) {
    return chooser.empty() || principal == chooser || principal == "User:*";
  };
  const auto narrows = [&](const change& next) {
    const auto* access = std::get_if<access_update>(&next.how);
    if (access == nullptr) return false;
    const auto& made = access->change;
    return std::ranges::any_of(
               made.users,
               [&](const auto& user) { return user.admin != true && concerns("User:" + user.name); })
           || std::ranges::any_of(made.removed, concerns, &access_rule::principal)
           || std::ranges::any_of(made.added, [&](const auto& rule) {
                return chooser.empty() || (rule.deny && concerns(rule.principal));
              });
  };
  return chooser != letter_chooser::secret && std::ranges::any_of(planned.changes, narrows);
}

// One who may not read every topic. Only a rule for all topics matches the empty name, and only a denial takes something from that.
const access_rule* find_limited_reader(const node::access_state& access, const std::string& letters) {
  const auto* found = node::find_wider_reader(access, letters, "");
  for (const auto& rule : access.rules)
    if (found == nullptr && rule.deny && rule.kind == resource_kind::topic)
      found = node::find_wider_reader(access, letters, rule.name);
  return found;
}

// Against the run as the chooser of the topic `letters`; empty if there is none. Queues change before rules do, so both states count.
std::string find_objection(const planner& p, const std::string& letters) {
  if (!p.found.knows_rules) return "this login may not see who reads topic " + letters;
  node::access_state present{.users = {}, .rules = p.found.rules, .quotas = {}};
  for (const auto& [name, user] : p.found.users)
    present.users[name].admin = user.admin == true;
  auto future = present;
  for (const auto& next : p.out.changes)
    if (const auto* access = std::get_if<access_update>(&next.how)) future.apply(access->change);
  for (const auto* access : {&present, &future})
    if (const auto* reader = find_limited_reader(*access, letters))
      return joined(reader->principal, " reads topic ", letters,
                    ", and may not read every topic that the queue has or gets");
  return {};
}

std::string command_to_choose(const std::string& name, const wanted_queue& queue) {
  const auto setting = [&](const std::string& key) { return joined(key, '=', value_in(queue.config, key)); };
  return command_for("queue alter", name, "-c", setting(dead_letter_topic_setting), "-c",
                     setting(dead_letter_copy_setting));
}

// Before any change of rules, so that the letters never lack a chooser with rights.
change& change_of_queue(plan& planned, const std::string& name) {
  const resource what{kinds::queue, name};
  const auto at = std::ranges::find_if(planned.changes, [&](const change& next) {
    return next.what == what || std::holds_alternative<access_update>(next.how);
  });
  if (at != planned.changes.end() && at->what == what) return *at;
  return *planned.changes.insert(at, {verb::alter, what, queue_update{}});
}

void choose_letters(planner& p, const client::queue_description& present, const wanted_queue& queue) {
  auto& next = change_of_queue(p.out, present.name);
  auto& update = std::get<queue_update>(next.how);
  for (const auto& key : letter_settings)
    plan_queue_setting(present, queue, key, update, next.details);
  const auto before = value_in(present.config, dead_letter_topic_setting);
  if (update.config.contains(dead_letter_topic_setting) && !before.empty() && present.counts().dead > 0)
    p.note(joined("queue ", present.name, " has dead jobs; those with a letter in ", before,
                  " can be listed and retried only while that is its dead-letter topic"));
  if (changes_letters(present, queue)) return;
  update.config[dead_letter_topic_setting] = before;
  next.details.push_back(joined("dead letters go to ", before, " with the rights of this run's login"));
}

void keep_chooser(planner& p, const client::queue_description& present, const wanted_queue& queue,
                  const std::string& objection) {
  const resource what{kinds::queue, present.name};
  const auto why = joined(
      "; this run does not choose its dead letters, because ", objection,
      ". If its readers may see the jobs, run as an administrator: ", command_to_choose(present.name, queue));
  if (changes_letters(present, queue))
    p.leave(what, "keeps dead-letter settings that differ from the file's" + why);
  else if (!present.letter_refusal.empty())
    p.leave(what, "cannot write dead letters, because " + present.letter_refusal + why);
  else
    p.note(what.text() + " may lose the right to write dead letters by this plan" + why);
  if (const auto kept = value_in(present.config, dead_letter_topic_setting);
      kept != value_in(queue.config, dead_letter_topic_setting) && p.pruned_topics.contains(kept))
    p.refuse(0, joined("topic ", kept, " cannot be pruned, because it stays the dead-letter topic of queue ",
                       present.name, why));
}

void plan_letters_of(planner& p, const client::queue_description& present, const wanted_queue& queue) {
  const auto letters = value_in(queue.config, dead_letter_topic_setting);
  const auto& chooser = present.letters_chosen_by;
  const bool is_own = chooser == "User:" + p.found.login;
  if (changes_letters(present, queue)) {
    // In these cases the letters gain no rights.
    if (letters.empty() || is_own || chooser == letter_chooser::secret || !p.found.has_login)
      return choose_letters(p, present, queue);
  } else if (letters.empty()
             || (present.letter_refusal.empty() && (is_own || !may_stop_letters(p.out, chooser)))) {
    return;
  }
  if (const auto objection = find_objection(p, letters); !objection.empty())
    return keep_chooser(p, present, queue, objection);
  choose_letters(p, present, queue);
}

} // namespace

bool changes_letters(const client::queue_description& present, const wanted_queue& queue) {
  return std::ranges::any_of(letter_settings, [&](const std::string& key) {
    return value_in(present.chosen_config, key) != value_in(queue.config, key);
  });
}

void plan_letter_choices(planner& p) {
  for (const auto& [name, queue] : p.wanted.queues)
    if (const auto present = p.found.queues.find(name); present != p.found.queues.end())
      plan_letters_of(p, present->second, queue);
}

} // namespace pessoa::cli::apply
