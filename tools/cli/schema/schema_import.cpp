// pessoa schema import --topic _schemas
#include "client/scan.hpp"
#include "tools/cli/schema/schema.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/printable.hpp"
#include "services/program/json.hpp"
#include "services/registry/import/import_plan.hpp"
#include "services/registry/store/provenance_notes.hpp"
#include "tools/cli/queue/queue.hpp"
#include "tools/cli/topic/topic.hpp"

namespace pessoa::cli {

namespace {

using registry::outcome;
using registry::store_view;

struct import_options : schema_verb_options {
  std::string topic;
  bool dry_run = false, skip_invalid = false, skip_unsupported = false, partial = false;
};

client::error stopped(std::string why, std::string remedy) {
  client::error e{ec::invalid_record, std::move(why) + "; nothing was imported"};
  e.hint = std::move(remedy);
  return e;
}

// The one partition that has had records.
client::result<client::partition_ranges> find_range(const client::cluster& cluster,
                                                    const client::topic_info& topic) {
  PESSOA_TRY(const auto all, create_lone_consumer(cluster, {{"isolation.level", "read_uncommitted"}}));
  client::partition_ranges ranges;
  for (int32_t index = 0; index < static_cast<int32_t>(topic.partitions.size()); ++index) {
    PESSOA_TRY(const auto range, all.offsets({topic.name, index}));
    if (range.end > 0) ranges[{topic.name, index}] = range;
  }
  if (ranges.empty())
    return stopped("topic " + topic.name + " is empty", "mirror the other registry's topic into it first");
  if (ranges.size() > 1)
    return stopped("topic " + topic.name + " has records in several partitions, so their order is lost",
                   "mirror it again, into a topic with one partition");
  const auto& [at, range] = *ranges.begin();
  PESSOA_TRY(const auto committed, create_lone_consumer(cluster, {{"isolation.level", "read_committed"}}));
  PESSOA_TRY(const auto stable, committed.offsets(at));
  if (stable.end < range.end)
    return stopped(joined("an open transaction hides the records of topic ", topic.name, " from offset ",
                          stable.end, " on"),
                   "repeat this when it has ended; 'pessoa txn list --open' shows it");
  return ranges;
}

// Returns the first offset that the topic still has.
client::result<int64_t> read_topic(const client::cluster& cluster, const import_options& o,
                                   registry::foreign_topic& folded) {
  PESSOA_TRY(const auto topic, cluster.topic(o.topic));
  PESSOA_TRY(const auto ranges, find_range(cluster, topic));
  const auto [at, range] = *ranges.begin();
  if (range.start > 0 && !o.partial)
    return stopped(
        joined("topic ", o.topic, " has lost its records before offset ", range.start,
               " to retention or a deletion, so schemas may be missing"),
        "mirror it again, into a topic with cleanup.policy=compact; or import the rest with --partial");
  PESSOA_TRY(auto reader, client::scan::open(cluster, {.deleted = client::on_deleted::skip,
                                                       .compaction = client::on_compaction::read_past,
                                                       .settings = {{"isolation.level", "read_committed"}}}));
  PESSOA_CHECK(reader.add(ranges));
  PESSOA_CHECK(reader.visit([&](const client::topic_partition&, const client::received& record) {
    folded.take(record.offset, record.key, record.value);
    return true;
  }));
  PESSOA_TRY(const auto topic_after, cluster.topic(o.topic));
  if (topic_after.id != topic.id || !reader.take_omissions().empty())
    return stopped("topic " + o.topic + " lost records while it was read", "repeat this");
  if (!folded.has_valid_records())
    return stopped("topic " + o.topic + " has no record of a schema registry",
                   "name the mirror of the other registry's topic, usually _schemas");
  return range.start;
}

std::string as_list(const std::vector<std::string>& lines) {
  constexpr size_t shown_max = 20;
  std::string text;
  for (size_t at = 0; at < std::min(lines.size(), shown_max); ++at)
    text += "\n  " + printable(lines[at]);
  return lines.size() > shown_max ? joined(text, "\n  and ", lines.size() - shown_max, " more") : text;
}

outcome<registry::import_plan> plan_or_refuse(const registry::import_source& source, const store_view& view) {
  auto plan = registry::plan_import(source, view);
  if (plan.obstacles.empty()) return plan;
  return registry::refusal{registry::refusal_code::id_mismatch,
                           "the import has " + number_of(std::ssize(plan.obstacles), "conflict") + ":"
                               + as_list(plan.obstacles)};
}

// Each change is planned anew, because others may write in between.
outcome<> write_all_changes(registry::store& store, const registry::import_source& source) {
  for (bool has_more = true; has_more;) {
    PESSOA_TRY(has_more, store.write([&](const store_view& view) -> outcome<registry::decision<bool>> {
      PESSOA_TRY(auto plan, plan_or_refuse(source, view));
      const auto count = plan.steps.size();
      auto steps = registry::first_change(std::move(plan.steps));
      const bool leaves_some = steps.size() < count;
      return registry::decision<bool>{leaves_some, std::move(steps)};
    }));
  }
  return {};
}

struct import_summary {
  int64_t schemas = 0, versions = 0, removed_versions = 0, levels = 0;
  std::set<std::string> subjects; // whose topics may need other ids
  std::vector<std::string> warnings;
};

outcome<import_summary> summarize(const registry::import_source& source, const store_view& view) {
  PESSOA_TRY(auto plan, plan_or_refuse(source, view));
  import_summary out;
  out.warnings = std::move(plan.warnings);
  for (const auto& each : plan.steps) {
    if (const auto* put = std::get_if<registry::put_version>(&each)) {
      ++out.versions;
      out.subjects.insert(put->subject);
    } else if (const auto* removed = std::get_if<registry::remove_version>(&each)) {
      ++out.removed_versions;
      out.subjects.insert(removed->subject);
    } else {
      ++(std::holds_alternative<registry::put_schema>(each) ? out.schemas : out.levels);
    }
  }
  // An earlier import may have ended before it came to these.
  for (const auto& each : source.topic.versions())
    if (view.state.subject(each.first.first).guarded) out.subjects.insert(each.first.first);
  return out;
}

outcome<> carry_out(registry::store& store, const registry::import_source& source,
                    const import_summary& summary) {
  PESSOA_TRY(const auto earlier, registry::find_earlier_records(store));
  PESSOA_CHECK(write_all_changes(store, source));
  if (summary.schemas > 0) PESSOA_CHECK(registry::add_provenance(store, earlier));
  for (const auto& subject : summary.subjects)
    PESSOA_CHECK(store.update_guard(subject));
  return {};
}

void print_summary(program::console& term, const import_options& o, const import_summary& done,
                   size_t skipped, bool is_complete) {
  if (o.as_json)
    return term.data_line(program::print({{"schemas", done.schemas},
                                          {"versions", done.versions},
                                          {"removedVersions", done.removed_versions},
                                          {"levels", done.levels},
                                          {"skippedRecords", skipped},
                                          {"complete", is_complete},
                                          {"dryRun", o.dry_run},
                                          {"warnings", done.warnings}}));
  term.line(joined(o.dry_run ? "would import " : "imported ", number_of(done.schemas, "new schema"), ", ",
                   number_of(done.versions, "new or changed version"), ", ",
                   number_of(done.removed_versions, "permanent deletion"), " and ",
                   number_of(done.levels, "compatibility level")));
}

int import_schemas(program::console& term, const import_options& o) {
  const auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  program::announce(term, *cluster);
  registry::foreign_topic folded;
  const auto start = read_topic(*cluster, o, folded);
  if (!start) return program::fail_at_runtime(term, start.error());
  const auto invalid = folded.invalid_records();
  const auto invalid_text = joined("topic ", o.topic, " has ",
                                   number_of(std::ssize(invalid), "invalid record"), ":", as_list(invalid));
  const auto refuse = [&term](const std::string& list, const char* remedy) {
    term.report_error(list + "\n  try: nothing was imported; " + remedy);
    return program::exit_failed;
  };
  if (!invalid.empty() && !o.skip_invalid)
    return refuse(invalid_text, "--skip-invalid imports the other records");
  if (!invalid.empty()) term.warn(invalid_text);

  const auto topic = cluster->topic(o.topic);
  if (!topic) return program::fail(term, topic.error());
  registry::import_source source{folded};
  source.source_cluster = registry::mirrored_cluster(*topic);
  registry::store store{*cluster};
  const auto summary = store.read([&](const store_view& view) { return summarize(source, view); });
  if (!summary && summary.error().code == registry::refusal_code::id_mismatch)
    return refuse(summary.error().message, "resolve them, and repeat this");
  if (!summary) return fail(term, summary.error());
  if (!source.losses.empty() && !o.skip_unsupported)
    return refuse("Pessoa's registry has no place for:" + as_list(source.losses),
                  "--skip-unsupported imports the schemas without that");
  if (!summary->warnings.empty())
    term.warn("not all can be taken over as it is:" + as_list(summary->warnings));
  if (const auto done = o.dry_run ? outcome<>{} : carry_out(store, source, *summary); !done) {
    term.warn("a part may be imported; repeating the command completes it");
    return fail(term, done.error());
  }
  print_summary(term, o, *summary, invalid.size(), *start == 0);
  if (*start == 0) return program::exit_ok;
  return term.refuse(program::exit_failed,
                     joined("the schemas before offset ", *start, " of topic ", o.topic, " are missing"),
                     "register them with their old ids, by the REST API in the mode IMPORT");
}

} // namespace

void add_schema_import(program::command schema, program::invocation& inv) {
  const auto o = std::make_shared<import_options>();
  const auto verb = add_schema_verb(
      schema, inv, "import",
      "Take over the schemas and ids of Confluent's registry or Karapace from a mirror of its topic", o,
      import_schemas);
  add_topic_name(verb, o->topic);
  verb.add_flag("--dry-run", o->dry_run, "Check and count, but write nothing");
  verb.add_flag("--skip-invalid", o->skip_invalid, "Leave out records that are not understood");
  verb.add_flag("--skip-unsupported", o->skip_unsupported,
                "Leave out metadata, aliases, compatibility groups and policies, and associations");
  verb.add_flag("--partial", o->partial,
                "Import a topic that has lost its first records; the status is then 1");
}

} // namespace pessoa::cli
