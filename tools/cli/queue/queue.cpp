// pessoa queue create | list | alter | delete, and the code that all its commands share.
#include "tools/cli/queue/queue.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"
#include "schema/topic_config.hpp"
#include "services/program/table.hpp"
#include "services/program/values.hpp"
#include "services/reports/queue_report.hpp"
#include "tools/cli/group/group_list.hpp"
#include "tools/cli/queue/queue_settings.hpp"
#include "tools/cli/queue/queue_topics.hpp"

#include <algorithm>

namespace pessoa::cli {

namespace {

struct queue_options {
  program::connection_options connection;
  client::new_queue queue;
  bool as_json = false, yes = false, if_not_exists = false;
};

constexpr const char* queue_settings_help =
    "Settings, with the values that this command gives a new queue:\n"
    "  share.auto.offset.reset                    where it begins: earliest, latest, by_duration:PT1H "
    "(earliest)\n"
    "  share.isolation.level                      read_uncommitted also delivers aborted records "
    "(read_committed)\n"
    "  share.delivery.count.limit                 the deliveries after which a failing record is dead (10)\n"
    "  share.retry.backoff.ms                     the delay before a retry; it doubles, up to five minutes "
    "(1s)\n"
    "  share.order                                key delivers the records of a key one after the other "
    "(none)\n"
    "  share.partition.max.record.locks           the unfinished records of one partition (10000)\n"
    "  share.record.lock.duration.ms              how long Kafka's clients hold a record without renewing "
    "(30s)\n"
    "  errors.deadletterqueue.topic.name          the topic for dead letters (NAME.dead)\n"
    "  errors.deadletterqueue.copy.record.enable  whether a letter has the key, value and headers (true)\n"
    "Example: -c share.order=key -c share.retry.backoff.ms=5s";

void add_queue_config(program::command app, std::map<std::string, std::string>& target) {
  app.footer(queue_settings_help);
  app.add_each_taken(
      "-c,--config",
      [&target](const std::string& entry) -> result<void> {
        PESSOA_TRY(const auto setting, program::parse_pair(entry, "a setting"));
        const auto& [key, value] = setting;
        PESSOA_TRY(target[key], queue_setting_without_unit(key, value));
        return {};
      },
      "KEY=VALUE of the queue's settings; may be repeated; an empty value takes the default, or turns dead "
      "letters off");
}

int create_queue(program::console& term, const queue_options& o) {
  const auto& name = o.queue.name;
  auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  program::announce(term, *cluster);
  const auto is_new = client::queue_admin{*cluster}.create(o.queue);
  if (!is_new) return fail_for_queue(term, is_new.error());
  if (!*is_new && !o.if_not_exists)
    return term.refuse(program::exit_failed, "queue " + name + " exists already",
                       "pessoa queue alter changes its settings, and --if-not-exists accepts it as it is");
  term.say("queue " + name + (*is_new ? " is created" : " exists already, and is not changed"));
  if (!o.as_json) return program::exit_ok;
  const auto report = reports::measure_queue(*cluster, name);
  if (!report) return fail_for_queue(term, report.error());
  term.data_line(program::print(reports::queue_as_json(*report)));
  return program::exit_ok;
}

std::string queues_as_text(const reports::group_list& list) {
  program::table text{{"name", ">workers", ">lag", ">held", ">delayed", ">dead", "topics"}};
  for (const auto& row : list.rows) {
    const auto count = [&row](int64_t client::queue_counts::*field) -> std::string {
      return row.counts ? std::to_string((*row.counts).*field) : "?";
    };
    text.row({row.group.id, members_text(row), lag_text(row), count(&client::queue_counts::held),
              count(&client::queue_counts::delayed), count(&client::queue_counts::dead),
              row.topics.empty() ? "-" : program::join(row.topics, ",")});
  }
  return text.text();
}

int list_queues(program::console& term, const queue_options& o) {
  return show_group_list(term, o.connection,
                         {"queue", true, queues_as_text, reports::queue_row_as_json,
                          "there are no queues; one is created by pessoa queue create or pessoa queue work"},
                         o.as_json);
}

int alter_queue(program::console& term, const queue_options& o) {
  if (o.queue.config.empty())
    return term.usage("nothing to alter: name a setting with -c KEY=VALUE", "pessoa queue alter");
  auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  program::announce(term, *cluster);
  const client::queue_admin admin{*cluster};
  const auto before = admin.describe(o.queue.name);
  if (auto altered = admin.alter(o.queue.name, o.queue.config); !altered)
    return fail_for_queue(term, altered.error());
  term.say("queue " + o.queue.name + " is altered");
  // A user may have the right to alter it, and not to describe it.
  const auto queue = admin.describe(o.queue.name);
  if (!queue) return program::exit_ok;
  for (const auto& [key, value] : queue->config)
    if (o.queue.config.contains(key)) term.say("  " + key + " is " + (value.empty() ? "not set" : value));
  if (const auto earlier = before ? letter_topic_of(*before) : "";
      !earlier.empty() && earlier != letter_topic_of(*queue) && queue->counts().dead > 0)
    term.warn(joined("the queue has ", number_of(queue->counts().dead, "dead job"),
                     "; those with a letter in ", earlier,
                     " can be listed and retried only after -c errors.deadletterqueue.topic.name=", earlier));
  return program::exit_ok;
}

int delete_queue(program::console& term, const queue_options& o) {
  const auto& [name, topics, config] = o.queue;
  const auto deleted = topics.empty()
                           ? "queue " + name
                           : "the progress of queue " + name + " in " + program::join(topics, ", ");
  if (!o.yes)
    return term.usage("deleting " + deleted + " forgets which records are finished: confirm with --yes",
                      "pessoa queue delete");
  auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  program::announce(term, *cluster);
  if (auto done = client::queue_admin{*cluster}.remove(name, topics); !done)
    return fail_for_queue(term, done.error());
  term.say(deleted + " is deleted; records and dead letters stay in their topics");
  return program::exit_ok;
}

} // namespace

void add_queue_name(program::command app, std::string& target) {
  app.add_text("NAME,--queue", target, "The queue").required();
}

void add_queue_topics(program::command app, std::vector<std::string>& target, std::string about) {
  app.add_each_taken(
      "--from,--topic",
      [&target](const std::string& text) -> result<void> {
        for (auto& name : split_at(text, ',')) {
          PESSOA_CHECK(check_topic_name(name));
          if (std::ranges::count(target, name) == 0) target.push_back(std::move(name));
        }
        return {};
      },
      std::move(about));
}

void add_queue_letters(program::command app, std::set<int64_t>& target, std::string about) {
  app.add_each_taken(
      "--letter",
      [&target](const std::string& text) -> result<void> {
        for (const auto& part : split_at(text, ',')) {
          PESSOA_TRY(const auto letter, program::parse_integer(part, 0, INT64_MAX, "the number of a letter"));
          target.insert(letter);
        }
        return {};
      },
      std::move(about));
}

int fail_for_queue(program::console& term, const client::error& why) {
  return why.code == ec::invalid_argument ? program::fail_at_runtime(term, why) : program::fail(term, why);
}

std::string number_of(int64_t count, std::string_view thing) {
  return joined(count, " ", thing, count == 1 ? "" : "s");
}

void add_queue(program::command root, program::invocation& inv) {
  auto app =
      root.add_subcommand("queue", "Queues: run a program for each record, with retries and dead letters");
  app.require_subcommand();
  auto o = std::make_shared<queue_options>();
  const auto add_verb = [&](const char* name, const char* about, decltype(&list_queues) run) {
    auto verb = app.add_subcommand(name, about);
    verb.callback([&inv, o, run] { inv.run = [&term = inv.term, o, run] { return run(term, *o); }; });
    return verb;
  };
  add_queue_work(app, inv);
  auto creation = add_verb("create", "Create a queue, and the topic for its dead letters", create_queue);
  add_queue_name(creation, o->queue.name);
  add_queue_topics(creation, o->queue.topics, "TOPIC[,TOPIC]... of the jobs; workers may add more");
  add_queue_config(creation, o->queue.config);
  creation.add_flag("--if-not-exists", o->if_not_exists, "Succeed if the queue already exists");
  program::add_output(creation, o->as_json);
  program::add_connection(creation, o->connection);
  auto listing = add_verb("list", "All queues, with their workers, lag and dead jobs", list_queues);
  program::add_output(listing, o->as_json);
  program::add_connection(listing, o->connection);
  add_queue_describe(app, inv);
  auto change = add_verb("alter", "Change a queue's settings", alter_queue);
  add_queue_name(change, o->queue.name);
  add_queue_config(change, o->queue.config);
  program::add_connection(change, o->connection);
  add_queue_dead(app, inv);
  add_queue_retry(app, inv);
  add_queue_discard(app, inv);
  add_queue_seek(app, inv);
  auto deletion = add_verb("delete", "Delete a queue without workers", delete_queue);
  add_queue_name(deletion, o->queue.name);
  add_queue_topics(deletion, o->queue.topics, "Only its progress in this topic; may be repeated");
  deletion.add_flag("--yes", o->yes, "Do not ask");
  program::add_connection(deletion, o->connection);
}

} // namespace pessoa::cli
