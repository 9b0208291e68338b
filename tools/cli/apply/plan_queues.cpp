// Plans queues, and checks that all queues still have usable topics after the plan.
#include "schema/base/joined.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/records/queue_defaults.hpp"
#include "services/program/values.hpp"
#include "tools/cli/apply/planner.hpp"

#include <algorithm>

namespace pessoa::cli::apply {

namespace {

void check_queue_topics(planner& p, const std::string& name, const wanted_queue& queue,
                        const std::vector<std::string>& present_topics) {
  const auto letters = value_in(queue.config, dead_letter_topic_setting);
  const auto line = queue.lines.of(dead_letter_topic_setting);
  for (const auto& topic : queue.topics)
    if (!p.future_config(topic))
      p.refuse(queue.lines.of("topics"),
               joined("queue ", name, " reads topic ", topic,
                      p.pruned_topics.contains(topic) ? ", which would be pruned" : ", which does not exist",
                      ": add the topic to the file"));
  if (std::ranges::count(queue.topics, letters) + std::ranges::count(present_topics, letters) > 0)
    p.refuse(line, joined("queue ", name, " reads its dead-letter topic ", letters, ": give it another one"));
  if (const auto config = p.future_config(letters); config && config->compacts())
    p.refuse(line, joined("queue ", name, " would lose dead letters, because topic ", letters,
                          " is compacted: limit them with retention.ms instead"));
  if (p.pruned_topics.contains(letters))
    p.refuse(line, joined("the dead-letter topic ", letters, " of queue ", name,
                          " would be pruned: add it to the file"));
}

void plan_new_queue(planner& p, const std::string& name, const wanted_queue& queue) {
  if (p.found.other_groups.contains(name))
    p.refuse(queue.lines.first, joined("queue ", name, " has the name of a consumer group: choose another"));
  check_queue_topics(p, name, queue, {});
  change next{verb::create, {kinds::queue, name}, client::new_queue{name, queue.topics, queue.config}};
  if (!queue.topics.empty()) next.details.push_back("reads " + program::join(queue.topics, " and "));
  const auto defaults = with_queue_defaults(name);
  for (const auto& [key, value] : queue.config)
    if (value != value_in(defaults, key)) next.details.push_back(joined(key, '=', value));
  p.out.changes.push_back(std::move(next));
}

void plan_present_queue(planner& p, const client::queue_description& present, const wanted_queue& queue) {
  const auto topics = present.topics();
  check_queue_topics(p, present.name, queue, topics);
  queue_update update;
  std::vector<std::string> details;
  for (const auto& topic : queue.topics)
    if (std::ranges::count(topics, topic) == 0) update.new_topics.push_back(topic);
  if (!update.new_topics.empty())
    details.push_back("also reads " + program::join(update.new_topics, " and "));
  for (const auto& topic : topics)
    if (!queue.topics.empty() && std::ranges::count(queue.topics, topic) == 0
        && !p.pruned_topics.contains(topic))
      p.leave({kinds::queue, present.name},
              joined("keeps topic ", topic, ", which the file does not give it; ",
                     cited(command_for("queue delete", present.name, "--topic", topic, "--yes")),
                     " forgets its progress there"));
  auto keys = names_in(queue.config);
  keys.merge(names_in(present.chosen_config));
  for (const auto& key : keys)
    if (std::ranges::count(letter_settings, key) == 0)
      plan_queue_setting(present, queue, key, update, details);
  if (!details.empty())
    p.out.changes.push_back(
        {verb::alter, {kinds::queue, present.name}, std::move(update), std::move(details)});
}

void check_remaining_queue(planner& p, const client::queue_description& queue) {
  const auto letters = value_in(queue.config, dead_letter_topic_setting);
  auto used = queue.topics();
  if (!p.wanted.queues.contains(queue.name)) {
    used.push_back(letters);
    if (const auto topic = p.wanted.topics.find(letters);
        topic != p.wanted.topics.end() && p.future_config(letters)->compacts())
      p.refuse(topic->second.lines.of("cleanup.policy"),
               joined("topic ", letters, " has the dead letters of queue ", queue.name,
                      ", and compaction would lose some: limit them with retention.ms instead"));
  } else if (!p.wanted.queues.at(queue.name).topics.empty()) {
    return; // the file says which topics it needs
  }
  for (const auto& topic : used)
    if (p.pruned_topics.contains(topic))
      p.refuse(0, joined("topic ", topic, " cannot be pruned, because queue ", queue.name,
                         " uses it: keep the topic in the file, or delete the queue"));
}

} // namespace

void plan_queue_setting(const client::queue_description& present, const wanted_queue& queue,
                        const std::string& key, queue_update& update, std::vector<std::string>& details) {
  const auto before = value_in(present.chosen_config, key), after = value_in(queue.config, key);
  if (before == after) return;
  update.config[key] = after;
  details.push_back(joined(key, before.empty() ? "" : " from " + before, " to ",
                           !after.empty()                     ? after
                           : key == dead_letter_topic_setting ? "none"
                                                              : "the default"));
}

void plan_queues(planner& p) {
  const auto pruned = p.settle(kinds::queue, names_in(p.wanted.queues), p.found.queue_identities);
  for (const auto& [name, queue] : p.wanted.queues) {
    if (const auto present = p.found.queues.find(name); present != p.found.queues.end())
      plan_present_queue(p, present->second, queue);
    else
      plan_new_queue(p, name, queue);
  }
  for (const auto& [name, queue] : p.found.queues) {
    if (!pruned.contains(name)) {
      check_remaining_queue(p, queue);
      continue;
    }
    if (queue.workers > 0)
      p.refuse(0, joined("queue ", name,
                         " cannot be pruned while it has workers: stop them, or keep it in the file"));
    p.removals.push_back(
        {verb::remove, {kinds::queue, name}, queue_removal{}, {}, {"it forgets which jobs are finished"}});
  }
}

} // namespace pessoa::cli::apply
