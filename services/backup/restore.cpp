// pessoa restore DIR [--topic PATTERN] [--access] [--no-schemas]
// pessoa restore DIR --access-only
// pessoa restore BUCKET [--archive ID] [--no-retention] [--rehearse] [--allow-gaps]
#include "pessoa/bucket_admin.hpp"
#include "schema/error_reasons.hpp"
#include "schema/internal_topics.hpp"
#include "schema/topic_config.hpp"
#include "services/backup/access_backup.hpp"
#include "services/backup/applications.hpp"
#include "services/backup/bucket_restore.hpp"
#include "services/backup/changed_topics.hpp"
#include "services/backup/commands.hpp"
#include "services/backup/group_restore.hpp"
#include "services/backup/ownership_restore.hpp"
#include "services/backup/partition_restore.hpp"
#include "services/backup/queue_restore.hpp"
#include "services/backup/report.hpp"
#include "services/backup/saved_schemas.hpp"

namespace pessoa::backup {

namespace {

struct restore_options : backup_options {
  bool with_access = false, only_access = false, without_schemas = false;
  bucket_restore_options bucket;
};

// Settings that this release cannot read are left to the cluster, which reports them.
int64_t batch_bytes_max_of(const saved_topic& saved) {
  const auto settings = topic_config::from(saved.config);
  return (settings ? *settings : topic_config{}).max_message_bytes;
}

class restore_run {
public:
  restore_run(const client::cluster& cluster, const backup_directory& directory, transfer_report& report)
      : admin_(cluster), bucket_(cluster), access_(cluster), directory_(directory), report_(report),
        queues_(cluster, *directory.finished(), report) {}

  // Nothing is created unless every topic and queue can be.
  client::result<void> run(const std::vector<const saved_topic*>& topics, bool of_all_topics) {
    PESSOA_CHECK(check_names_are_free(topics));
    PESSOA_CHECK(queues_.plan(topics, of_all_topics));
    PESSOA_CHECK(verify_files(topics));
    PESSOA_TRY(changed_, find_changed_topics(admin_, *directory_.finished()));
    PESSOA_CHECK(queues_.create());
    // All are marked first, so that no client creates one of the later names meanwhile.
    std::vector<client::topic_info> created;
    for (const auto* saved : topics) {
      PESSOA_TRY(auto topic, create(*saved));
      if (saved->columns && topic.restoring)
        PESSOA_CHECK(admin_.publish_columns(topic.name, *saved->columns, true));
      if (topic.restoring) PESSOA_CHECK(restore_ownership(admin_, topic, saved->ownership));
      created.push_back(std::move(topic));
    }
    PESSOA_CHECK(note_limits(topics, created));
    std::vector<transfer> transfers;
    for (size_t i = 0; i < topics.size(); ++i)
      if (created[i].restoring) PESSOA_CHECK(add_transfers(*topics[i], created[i], transfers));
    PESSOA_CHECK(run_transfers(transfers, "restoring", report_));
    // A group that reads several topics gets all its offsets before it can read any of them.
    for (size_t i = 0; i < topics.size(); ++i)
      if (created[i].restoring) PESSOA_CHECK(restore_groups(*topics[i]));
    PESSOA_CHECK(queues_.set_progress());
    for (size_t i = 0; i < topics.size(); ++i) {
      if (!created[i].restoring)
        report_.note("topic " + created[i].name
                     + " was restored from this backup before, and stays as it is");
      PESSOA_CHECK(access_.finish_restore(created[i]));
      report_.finished(*topics[i]);
    }
    return {};
  }

private:
  [[nodiscard]] std::vector<partition_file> files_of(const saved_topic& saved, size_t partition) const {
    const auto file = [&](const saved_file& one, file_kind kind) {
      return partition_file{directory_.path_of(saved.file_name(partition, one.generation, kind)), one};
    };
    const auto& [stable, tail] = saved.partitions[partition];
    std::vector out{file(stable, file_kind::stable)};
    if (tail) out.push_back(file(*tail, file_kind::tail));
    return out;
  }

  [[nodiscard]] client::result<client::topic_info> create(const saved_topic& saved) const {
    const client::new_topic wanted{saved.name, static_cast<int32_t>(saved.partitions.size()), saved.replicas,
                                   saved.config};
    auto origins = saved.restored_origins();
    if (!origins.empty()) origins.front().cut = cut_beside(changed_, saved.cut);
    auto created = access_.begin_restore(wanted, saved.fingerprint(), origins);
    if (!created && created.error().reason == error_reason::unknown_topic_setting)
      return with_hint({created.error().code, joined("topic ", saved.name, ": ", created.error().message),
                        created.error().reason},
                       "upgrade all nodes to the release that the backup is from");
    return created;
  }

  client::result<void> note_limits(const std::vector<const saved_topic*>& topics,
                                   const std::vector<client::topic_info>& created) {
    std::set<std::string> cuts;
    for (const auto* topic : topics)
      if (topic->name != schemas_topic) cuts.insert(topic->cut);
    if (cuts.size() > 1)
      report_.note("the topics were saved by different runs, so they are not one moment of the cluster");
    if (!changed_.empty() && std::ranges::any_of(created, &client::topic_info::restoring))
      report_.note(
          "topic " + changed_.front().name
          + " has been used since it was restored, so the topics of this run are not one moment with it");
    PESSOA_TRY(const auto present, admin_.list_topics());
    report_.note(missing_state_notes(*directory_.finished(), topics, present));
    return {};
  }

  client::result<void> check_names_are_free(const std::vector<const saved_topic*>& topics) const {
    PESSOA_TRY(const auto existing, admin_.list_topics());
    std::map<std::string, uint64_t> sources;
    for (const auto& topic : existing)
      sources.emplace(topic.name, topic.restore_source);
    for (const auto* saved : topics)
      if (const auto found = sources.find(saved->name);
          found != sources.end() && found->second != saved->fingerprint())
        return with_hint(
            {ec::topic_exists,
             "topic " + saved->name + " exists, and is not from this backup; nothing was restored"},
            hint_for_taken_name());
    return {};
  }

  [[nodiscard]] std::string hint_for_taken_name() const {
    if (const auto status = bucket_.status(); !status || status->bucket.empty())
      return "a restore never overwrites: delete the topic, or choose the others with --topic";
    return "a restore never overwrites: choose the others with --topic, or use --access-only. Deleting the "
           "topic would also delete its records in the bucket, which the backup may lack";
  }

  client::result<void> verify_files(const std::vector<const saved_topic*>& topics) {
    std::vector<transfer> checks;
    for (const auto* saved : topics) {
      const auto batch_bytes_max = batch_bytes_max_of(*saved);
      for (size_t i = 0; i < saved->partitions.size(); ++i)
        for (const auto& file : files_of(*saved, i))
          checks.push_back({file.saved.bytes, batch_bytes_max, [saved, file](transfer_progress& progress) {
                              return verify_file(*saved, file, progress);
                            }});
    }
    return run_transfers(checks, "checking", report_);
  }

  static client::result<void> verify_file(const saved_topic& saved, const partition_file& file,
                                          transfer_progress& progress) {
    const auto intact = verify_partition_file(file, progress);
    if (intact) return {};
    return with_hint(
        {intact.error().code,
         "topic " + saved.name + ": " + intact.error().message + "; nothing was restored",
         intact.error().reason},
        "use another copy of the backup, run 'pessoa backup' again, or choose the other topics with --topic");
  }

  client::result<void> add_transfers(const saved_topic& saved, const client::topic_info& topic,
                                     std::vector<transfer>& transfers) const {
    PESSOA_TRY(const auto now, admin_.describe_topic(topic.name));
    const auto batch_bytes_max = batch_bytes_max_of(saved);
    for (size_t i = 0; i < saved.partitions.size(); ++i) {
      const restore_job job{topic, static_cast<int32_t>(i), saved.partitions[i], files_of(saved, i),
                            i < now.partitions.size() ? now.partitions[i].high_watermark : 0};
      transfers.push_back({job.saved.bytes(), batch_bytes_max, [this, job](transfer_progress& progress) {
                             return restore_records(job, progress);
                           }});
    }
    return {};
  }

  client::result<void> restore_records(const restore_job& job, transfer_progress& progress) const {
    PESSOA_CHECK(restore_partition(access_, job, progress));
    if (job.saved.start() > 0)
      PESSOA_CHECK(admin_.delete_records({job.topic.name, job.index}, job.saved.start()));
    return {};
  }

  client::result<void> restore_groups(saved_topic saved) {
    // An earlier release may have saved fewer records than a group had read.
    report_.note(limit_group_offsets(saved));
    for (const auto& [group, offsets] : saved.groups) {
      std::vector<client::group_offset> wanted;
      for (const auto& one : offsets)
        wanted.push_back({{saved.name, one.partition}, one.committed, one.metadata});
      PESSOA_CHECK(restore_group(access_, group, wanted));
    }
    return {};
  }

  const client::admin admin_;
  const client::bucket_admin bucket_;
  const client::backup_access access_;
  const backup_directory& directory_;
  transfer_report& report_;
  queue_restore queues_;
  std::vector<client::topic_info> changed_;
};

client::result<void> restore_backup(program::console& term, const restore_options& o,
                                    transfer_report& report) {
  PESSOA_TRY(const auto directory, backup_directory::open(o.directory, backup_directory::access::read));
  std::vector<const saved_topic*> topics;
  std::vector<std::string> names;
  for (const auto& [name, topic] : directory.finished()->topics) {
    if (!is_selected(o.patterns, name)) continue;
    if (name != schemas_topic) topics.push_back(&topic);
    names.push_back(name);
  }
  PESSOA_CHECK(check_patterns(o.patterns, names, "the backup"));
  PESSOA_TRY(const auto cluster, program::connect(o.connection, term));
  program::announce(term, cluster);
  access_changed missing;
  if (o.with_access || o.only_access) {
    PESSOA_TRY(missing, find_missing_access(cluster, directory, report));
  }
  if (o.only_access) return restore_access(cluster, std::move(missing), report);
  const auto& saved = directory.finished()->topics;
  const auto store = saved.find(std::string{schemas_topic});
  const bool with_schemas = store != saved.end() && !o.without_schemas;
  std::vector<registry::set_provenance> earlier_records;
  if (with_schemas) {
    PESSOA_TRY(const bool is_needed, needs_schema_store(cluster, directory, store->second, report));
    PESSOA_TRY(earlier_records, find_records_before_store(cluster, directory));
    if (is_needed)
      topics.insert(topics.begin(), &store->second); // so that no record can be read before its schema
  }
  restore_run run{cluster, directory, report};
  PESSOA_CHECK(run.run(topics, o.patterns.empty()));
  PESSOA_CHECK(note_restored_ids(cluster, directory, topics, std::move(earlier_records), report));
  PESSOA_CHECK(update_restored_guards(cluster, topics, with_schemas, report));
  // After the topics, so that no restored rule or quota gets in their way.
  if (o.with_access) return restore_access(cluster, std::move(missing), report);
  if (directory.has_access_file())
    report.note("the saved users, access rules and quotas are left out: --access restores them");
  return {};
}

int restore_backup_or_bucket(program::console& term, const restore_options& o) {
  const bool is_bucket = o.bucket.archive || names_a_bucket(o.directory);
  if (is_bucket && (!o.patterns.empty() || o.with_access || o.only_access || o.without_schemas))
    return term.usage(
        "--topic, --access, --access-only and --no-schemas are for a backup: a bucket is restored as a whole",
        "pessoa restore");
  if (o.only_access && !o.patterns.empty())
    return term.usage("--access-only restores no topic: use --access with --topic", "pessoa restore");
  for (const auto& [flag, is_given] : {std::pair{"--no-retention", o.bucket.no_retention},
                                       {"--rehearse", o.bucket.rehearse},
                                       {"--allow-gaps", o.bucket.allow_gaps}})
    if (!is_bucket && is_given)
      return term.usage(std::string{flag} + " is for a bucket, and " + pessoa::quoted(o.directory)
                            + " is none",
                        "pessoa restore");
  transfer_report report{term};
  return report.end(is_bucket ? restore_bucket(term, o, o.bucket, report) : restore_backup(term, o, report),
                    "restored", o.as_json);
}

} // namespace

void add_restore(program::command root, program::invocation& inv) {
  auto app = root.add_subcommand(
      "restore",
      "Create the topics of a backup or a bucket, with the same offsets, on a cluster of any size");
  app.footer("No topic is overwritten. Run it again to continue after an interruption; until it has "
             "finished, its topics\n"
             "refuse other clients. A bucket needs a cluster that was started with it as --bucket, and has "
             "no topics.");
  auto o = std::make_shared<restore_options>();
  add_backup_options(app, *o,
                     "The directory of the backup, or the bucket: s3://NAME/PREFIX or its directory");
  app.add_flag("--access", o->with_access,
               "Also add the saved users, access rules and quotas that the cluster lacks");
  app.add_flag("--access-only", o->only_access, "Add only those, and no topic, schema or queue");
  app.add_flag("--no-schemas", o->without_schemas,
               "Leave out the saved schemas, which otherwise come also with --topic");
  app.add_text("--archive", o->bucket.archive, "The id of one of the bucket's archives, if it has several");
  app.add_flag("--no-retention", o->bucket.no_retention,
               "Give the bucket's topics retention.ms=-1, so that old records stay");
  app.add_flag("--rehearse", o->bucket.rehearse,
               "Only read the bucket's archive, now and later, so that its cluster can go on");
  app.add_flag("--allow-gaps", o->bucket.allow_gaps,
               "Restore a bucket although objects are missing; they are named, and the status is 1");
  app.callback([&inv, o] { inv.run = [&term = inv.term, o] { return restore_backup_or_bucket(term, *o); }; });
}

} // namespace pessoa::backup
