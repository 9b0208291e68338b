// pessoa mirror promote --from HOST:PORT [--topic PATTERN] [--keep-group NAME] [--timeout DURATION], or --force
#include "schema/base/joined.hpp"
#include "services/backup/backup_directory.hpp"
#include "services/backup/report.hpp"
#include "services/mirror/group_copier.hpp"
#include "services/mirror/last_pass.hpp"
#include "services/mirror/mirror.hpp"
#include "services/mirror/status_text.hpp"
#include "services/program/values.hpp"

namespace pessoa::mirror {

namespace {

struct promote_options : mirror_options {
  bool is_forced = false;
  std::chrono::milliseconds timeout = std::chrono::minutes{1};
};

// Only the reports say where a copy is from, by the addresses that its mirror was given.
void keep_mirrors_of(const std::string& from, std::vector<client::topic_info>& topics, promotion& out) {
  std::map<std::string, std::string> sources;
  for (const auto& one : out.last.partitions)
    if (one.report) sources[one.at.topic] = one.report->source;
  std::erase_if(topics, [&](const client::topic_info& topic) {
    if (sources[topic.name] == from) return false;
    out.notes.push_back(joined("topic ", topic.name, " stays a mirror: its source is ",
                               sources[topic.name].empty() ? "unknown" : sources[topic.name]));
    return true;
  });
}

client::result<void> promote_by_force(program::console& term, const promote_options& o, promotion& out) {
  PESSOA_TRY(const auto cluster, program::connect(o.connection, term));
  program::announce(term, cluster);
  PESSOA_TRY(auto topics, cluster.topics());
  std::erase_if(topics, [&](const auto& topic) { return !topic.mirror || !o.selection.has(topic.name); });
  std::vector<std::string> names;
  for (const auto& topic : topics)
    names.push_back(topic.name);
  PESSOA_CHECK(backup::check_patterns(o.selection.patterns, names, "the mirrors"));
  std::erase_if(topics, [](const auto& topic) { return !topic.restoring; });
  // The topics are needed more than their lag.
  const auto status = reports::read_mirror_status(cluster, topics);
  if (!status) out.notes.push_back("the lag is unknown: " + reason_of(status.error()));
  out.last = status ? *status : reports::mirror_status_of(topics, {}, 0);
  if (!o.from.empty()) keep_mirrors_of(o.from, topics, out);
  if (topics.empty())
    return backup::with_hint({ec::not_found, "no selected mirror is still to be promoted"},
                             o.from.empty()
                                 ? "'pessoa topic list' shows the mirrors; -b names the destination"
                                 : "give --from as 'pessoa mirror status' shows it, or leave it out");
  out.notes.emplace_back(
      "groups may repeat input and its results, and a transaction may have only a part of its records");
  if (std::ranges::any_of(out.last.partitions, [](const reports::mirrored_partition& one) {
        return one.report && one.report->state != mirror_state::copying;
      }))
    out.notes.emplace_back(
        "group offsets have not waited for the records that a stopped or incomplete copy lacks: "
        "move the groups that write there back with 'pessoa group seek'");
  out.notes.push_back(joined("any queues of the source are not copied: ", new_queue_advice));
  return finish_mirrors(cluster, std::move(topics), o.selection, {}, out);
}

client::result<void> promote_mirrors(program::console& term, const promote_options& o, promotion& out) {
  if (o.is_forced) return promote_by_force(term, o, out);
  PESSOA_TRY(const auto mirror, mirror_context::open(o, term));
  return promote_after_last_pass(*mirror, o.timeout, out);
}

void print_promotion(program::console& term, const promote_options& o, promotion done) {
  std::erase_if(done.last.partitions,
                [&](const auto& one) { return std::ranges::count(done.topics, one.at.topic) == 0; });
  if (o.as_json) {
    program::json out{
        {"topics", done.topics}, {"groups", done.groups}, {"forced", o.is_forced}, {"notes", done.notes}};
    out.update(reports::mirror_status_as_json(done.last));
    return term.data_line(program::print(out));
  }
  term.line("before the promotion:");
  print_mirror_status(term, done.last, false);
  term.line(joined("promoted ", backup::counted(done.topics.size(), "topic"),
                   o.is_forced ? "; the lag above is the last known one, and is not copied"
                               : " and the offsets of " + backup::counted(done.groups, "group")));
}

int run_promote(program::console& term, const promote_options& o) {
  if (o.from.empty() && !o.is_forced)
    return term.usage("give --from, or --force if the source is gone", "pessoa mirror promote");
  promotion done;
  const auto outcome = promote_mirrors(term, o, done);
  for (const auto& note : done.notes)
    term.say(note);
  if (outcome || !done.topics.empty()) print_promotion(term, o, std::move(done));
  return outcome ? program::exit_ok : program::fail(term, outcome.error());
}

} // namespace

void add_mirror_promote(program::command mirror, program::invocation& inv) {
  auto app = mirror.add_subcommand("promote", "Copy the rest, and open the mirrored topics to producers");
  app.footer(
      "Stop the source's producers and consumers first. It waits until the source has stood still for 2 s.\n"
      "The exit status is 3 if the copies cannot be completed, or if the source has grown afterwards.");
  auto o = std::make_shared<promote_options>();
  o->is_promotion = true;
  add_mirror_options(app, *o);
  app.add_texts("--keep-group", o->kept_groups,
                "Accept this group although it is further here, has members at the source, or cannot be "
                "copied; may be repeated");
  app.add_flag("--force", o->is_forced,
               "Promote the copies as they are, without the source: their lag is lost");
  app.add_parsed("--timeout", o->timeout, program::parse_duration,
                 "How long to wait for the source to stand still, and for the copies (default 1m)");
  app.callback([&inv, o] { inv.run = [&term = inv.term, o] { return run_promote(term, *o); }; });
}

} // namespace pessoa::mirror
