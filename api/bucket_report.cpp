#include "api/bucket_report.hpp"

#include "api/bucket_lacks.hpp"
#include "api/rights.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/base/utf8.hpp"
#include "schema/internal_topics.hpp"

#include <kj/vector.h>

#include <algorithm>

namespace pessoa::api {

namespace {

using archive_state = actors::archive_report::state;
using bucket_state = actors::bucket_status::state;

// Parts of a message come from the store's server.
std::string store_text(std::string text) {
  constexpr size_t bytes_max = 700;
  text = abbreviated(text, bytes_max);
  std::ranges::replace_if(
      text, [](unsigned char c) { return c < ' ' || c == 0x7f; }, ' ');
  return text;
}

const char* bucket_state_name(bucket_state state) {
  switch (state) {
  case bucket_state::starting:
    return "starting";
  case bucket_state::ready:
    return "ready";
  case bucket_state::waiting:
    return "waiting";
  case bucket_state::failing:
    return "failing";
  case bucket_state::no_catalog:
    return "no_catalog";
  case bucket_state::restoring:
    return "restoring";
  case bucket_state::rehearsing:
    return "rehearsing";
  case bucket_state::shared:
    break;
  }
  return "shared";
}

// The other states are steps of a rolling restart, which waits for a healthy cluster between two nodes.
bool needs_a_person(bucket_state state) {
  return state == bucket_state::failing || state == bucket_state::no_catalog || state == bucket_state::shared
         || state == bucket_state::restoring;
}

// Empty if the node has the cluster's bucket, or if one of the two is not known.
std::string why_wrong_bucket(node_id id, const actors::routing_snapshot& routes) {
  const auto node = routes.nodes.find(id);
  if (routes.archive.is_nil() || node == routes.nodes.end()) return "";
  const auto& own = node->second.registration.bucket;
  if (!own || *own == routes.bucket.bucket) return "";
  return joined("node ", id, own->empty() ? " has no --bucket" : " has --bucket " + store_text(*own),
                ", and the cluster's records are in ", store_text(routes.bucket.bucket),
                ": restart it with that --bucket");
}

std::string give_up_command(const std::string& topic, partition_id partition, const char* flag = "") {
  return cited(command_for("bucket give-up", topic, "-p", partition, flag));
}

constexpr const char* lost_in_rehearsal = "; this is a rehearsal, and the archive's cluster may have deleted "
                                          "the records: run 'pessoa cluster verify --bucket' "
                                          "there, and delete the topic here or rehearse in a new cluster";

std::string why_stuck(const actors::archive_report& report, const std::string& topic, partition_id partition,
                      const actors::bucket_access& access) {
  const bool has_intact = report.uploaded_end > report.log_start && report.uploaded_end < report.local_start;
  const auto lack =
      joined("the bucket lacks evicted records at offsets ",
             has_intact ? report.uploaded_end : report.log_start, " to ", report.local_start.value() - 1);
  if (access.rehearses) return lack + lost_in_rehearsal;
  return joined(
      "uploads have stopped, because ", lack,
      has_intact
          ? ": put the objects back, or copy the earlier records and then delete all evicted ones with "
          : ": put the objects back, or delete these records with ",
      give_up_command(topic, partition));
}

std::string describe_damage(const error& damage, const actors::archive_report& report,
                            const std::string& topic, partition_id partition,
                            const actors::bucket_access& access) {
  if (access.rehearses) return store_text(damage.message) + lost_in_rehearsal;
  const auto on_disks = report.local_start < report.uploaded_end
                            ? joined("; no record from offset ", report.local_start,
                                     " on is lost, because the disks have them, but eviction stops before a "
                                     "damaged or missing object, so they may fill up")
                            : std::string{};
  return joined(store_text(damage.message), on_disks,
                ": put the object back, wait for retention, or copy the readable records and then delete all "
                "up to its end with ",
                give_up_command(topic, partition, "--before OFFSET"));
}

std::string why_local_only(const actors::topic_route& topic) {
  if (topic.config.compacts()) return "compacted topics stay on the disks";
  return topic.config.remote_storage ? "" : "remote.storage.enable is false";
}

std::string why_unsaved(const actors::archive_report& report, const actors::bucket_access& access) {
  if (std::max(report.saved_start, offset{0}) >= report.log_start)
    return "its newest records are uploaded at the end of --bucket-interval";
  return joined("a restore would bring back deleted records below offset ", report.log_start,
                ": that log start is saved ",
                access.has_permit ? "within --bucket-interval"
                                  : "when its leader is sure that no other cluster uses the archive; 'pessoa "
                                    "status' says if that needs a claim");
}

std::string describe_kept(const actors::kept_records& kept, const std::string& topic, partition_id partition,
                          node_id self) {
  return joined(
      topic, "[", partition, "]: node ", self, " keeps offsets ", kept.from, " to ", kept.to - 1,
      " on its disk", kept.is_outrun ? ", and so cannot catch up" : "",
      ", because it does not find them in the bucket: ", store_text(kept.why.message),
      kept.is_damage ? joined(
          "; its disk may have their last copy: check that the node sees the same bucket as the others, put "
          "the object back, or delete all records up to its end with ",
          give_up_command(topic, partition, "--before OFFSET"))
                     : std::string{});
}

// `is_shown`: by a topic's name. Failures of the store are left out while the node's own problem names them.
std::vector<std::string> eviction_problems(const node_view& view,
                                           const std::function<bool(const std::string&)>& is_shown) {
  constexpr size_t named_max = 5;
  std::vector<std::string> out;
  const auto status = view.bucket->status();
  if (status && !status->expiry.empty())
    out.push_back(joined("node ", view.self, ": ", store_text(status->expiry)));
  size_t count = 0;
  for (const auto& [key, kept] : view.bucket->kept()) {
    const auto* topic = view.routes->find(key.topic);
    if (topic == nullptr || (!kept.is_damage && status && !status->problem.empty()) || !is_shown(topic->name))
      continue;
    if (++count <= named_max) out.push_back(describe_kept(kept, topic->name, key.index, view.self));
  }
  if (count > named_max)
    out.push_back(joined("and ", count - named_max, " more partitions whose records node ", view.self,
                         " keeps for such reasons"));
  return out;
}

std::string why_waiting(const actors::archive_report& report, const actors::topic_route& topic,
                        partition_id partition, const actors::bucket_access& access) {
  if (report.what == archive_state::stuck) return why_stuck(report, topic.name, partition, access);
  if (report.failure) return store_text(report.failure->message);
  if (report.what == archive_state::local_only) return why_local_only(topic);
  if (topic.restore.awaits_archive()) return "'pessoa restore' has not finished";
  if (report.what == archive_state::listing) return "its leader is looking for the newest object";
  if (report.what == archive_state::waiting) return why_unsaved(report, access);
  if (report.what == archive_state::rehearsing) return "a rehearsal uploads nothing";
  if (report.what == archive_state::unconfirmed)
    return access.only_reads ? "the store has not passed its leader's probe"
                             : "its leader has not found the cluster's catalog yet";
  if (report.what == archive_state::no_permit)
    return "its leader may not delete objects until it is sure that no copy of the cluster uses them";
  return "";
}

bucket_partition_report local_partition(const node_view& view, const actors::topic_route& topic,
                                        partition_id index) {
  bucket_partition_report out{{topic.id, index}, topic.name, view.self};
  auto report = view.bucket ? view.bucket->report_of(out.key) : std::nullopt;
  if (!report || report->epoch != topic.find(index)->epoch) {
    report.emplace();
    report->log_start = report->local_start = no_offset;
    if (!view.bucket) report->what = archive_state::unconfirmed;
    if (!topic.config.uploads()) report->what = archive_state::local_only;
  }
  // The archiver may learn of an open transaction only at the next upkeep.
  const bool is_held =
      (report->what == archive_state::current || report->what == archive_state::waiting)
      && topic.config.uploads()
      && std::ranges::find(view.open_transactions, out.key, &actors::open_transaction::partition)
             != view.open_transactions.end();
  if (is_held) report->what = archive_state::waiting;
  out.state = name_of(report->what);
  out.reason =
      view.bucket ? why_waiting(*report, topic, index, view.bucket->access()) : "its leader has no --bucket";
  if (is_held && std::max(report->saved_start, offset{0}) >= report->log_start)
    out.reason = "the records of an open transaction, and all behind them, are uploaded when it has ended";
  out.log_start = report->log_start;
  out.local_start = report->local_start;
  out.uploaded_end = report->uploaded_end;
  out.saved_start = report->saved_start;
  out.objects = report->objects;
  out.bucket_bytes = report->bucket_bytes;
  out.abandoned_objects = report->abandoned_objects;
  out.waiting_bytes = report->waiting_bytes;
  if (report->waiting_since)
    out.waiting_ms = std::max<int64_t>(
        0, std::chrono::duration_cast<std::chrono::milliseconds>(view.now - *report->waiting_since).count());
  if (report->damage)
    out.damage = describe_damage(*report->damage, *report, topic.name, index, view.bucket->access());
  return out;
}

void add_local_node(const front& caller, const node_view& view, bucket_report& out) {
  auto& node = out.nodes.emplace_back();
  node.id = view.self;
  node.state = "no_bucket";
  node.problem = why_wrong_bucket(view.self, *view.routes);
  if (!view.bucket) return;
  const auto published = view.bucket->status();
  const auto status = published ? *published : actors::bucket_status{};
  node.state = bucket_state_name(status.what);
  node.bucket = view.bucket->store().name();
  node.may_upload = status.may_upload;
  node.has_permit = status.has_permit;
  node.foreign_catalogs = status.foreign_catalogs;
  if (node.problem.empty()) node.problem = store_text(status.problem);
  node.memory_bytes = view.bucket->memory_in_use();
  node.may_evict = view.bucket->may_evict();
  node.eviction_problems =
      eviction_problems(view, [&caller](const std::string& topic) { return sees_topic(caller, topic); });
  out.waiting = unsaved_at_node(*view.bucket, *view.routes, view.self, view.now);
  if (auto queues = left_out_queues(*view.bucket, *view.routes, view.self))
    out.left_out.push_back(std::move(*queues));
  for (const auto& id : status.strays.topics)
    out.folders.push_back(to_string(id));
  for (const auto& id : status.strays.archives)
    out.other_archives.push_back(to_string(id));
}

// All with the state "unknown".
void add_page(const front& node, const node_view& view, const bucket_cursor& from, bucket_report& out) {
  for (const auto& [name, id] : view.routes->by_name) {
    if (name < from.topic || is_internal_topic(name) || !sees_topic(node, name)) continue;
    const auto& partitions = view.routes->find(id)->partitions;
    for (size_t i = name == from.topic ? from.partition : 0; i < partitions.size(); ++i) {
      if (out.partitions.size() == bucket_partitions_max) {
        out.next = bucket_cursor{name, i};
        return;
      }
      if (auto lack = i == 0 ? left_out_topic(*view.routes->find(id)) : std::nullopt)
        out.left_out.push_back(std::move(*lack));
      const auto leader = partitions[i].leader;
      auto& added = out.partitions.emplace_back(
          bucket_partition_report{{id, partition_id{static_cast<int32_t>(i)}}, name, leader});
      added.reason = store_text(why_not_served(partitions[i], *view.routes, view.self));
      if (added.reason.empty()) added.reason = joined("node ", leader, " has not reported on it");
    }
  }
}

void merge_answer(bucket_report& page, size_t node, bucket_report answer, bool has_folders) {
  if (answer.nodes.size() == 1) page.nodes[node] = std::move(answer.nodes.front());
  std::ranges::move(answer.waiting, std::back_inserter(page.waiting));
  for (auto& lack : answer.left_out)
    if (std::ranges::count(page.left_out, lack.kind, &bucket_lack::kind) == 0)
      page.left_out.push_back(std::move(lack));
  std::map<partition_key, bucket_partition_report*> by_key;
  for (auto& partition : answer.partitions)
    by_key[partition.key] = &partition;
  for (auto& partition : page.partitions)
    if (const auto found = by_key.find(partition.key); found != by_key.end())
      partition = std::move(*found->second);
  if (!has_folders) return;
  page.folders = std::move(answer.folders);
  page.other_archives = std::move(answer.other_archives);
}

kj::Promise<bucket_report> ask_all_nodes(front& node, other_nodes& others, const bucket_cursor& from,
                                         bool has_surveyed) {
  const auto view = node.view();
  auto page = std::make_shared<bucket_report>();
  page->bucket = bucket_name(*view.routes);
  page->archive = view.routes->archive;
  if (page->bucket.empty()) return std::move(*page);
  page->rehearsal = view.routes->bucket.rehearsal;
  page->waiting = unsaved_without_node(*view.routes);
  add_page(node, view, from, *page);
  if (auto access = left_out_access(*view.routes)) page->left_out.push_back(std::move(*access));
  kj::Vector<kj::Promise<void>> asked;
  for (const auto& [id, route] : view.routes->nodes) {
    std::vector<partition_key> keys;
    for (const auto& partition : page->partitions)
      if (partition.leader == id) keys.push_back(partition.key);
    const auto place = page->nodes.size();
    page->nodes.push_back({id});
    const bool has_folders = id == (has_surveyed ? view.self : view.metadata_leader);
    if (id == view.self) {
      merge_answer(*page, place, local_bucket_report(node, keys), has_folders);
      continue;
    }
    asked.add(others.bucket_reports(id, keys).then(
        [page, place, has_folders](result<std::shared_ptr<bucket_report>> answer) {
          if (answer)
            merge_answer(*page, place, std::move(**answer), has_folders);
          else
            page->nodes[place].silence = answer.error();
        }));
  }
  return kj::joinPromises(asked.releaseAsArray()).then([page] {
    std::ranges::stable_sort(page->waiting, {}, &bucket_lack::node);
    return std::move(*page);
  });
}

// False if the listing goes on.
kj::Promise<result<bool>> survey_bucket(front& node, survey_kind kind) {
  using action = actors::bucket_command::action;
  constexpr std::chrono::seconds patience{3};
  actors::bucket_command command;
  command.what = kind == survey_kind::fresh ? action::survey : action::await_survey;
  return node.command_bucket(std::move(command))
      .then([](const result<actors::bucket_outcome>& done) -> result<bool> {
        if (done) return true;
        return error{done.error().code, store_text(done.error().message), done.error().reason};
      })
      .exclusiveJoin(node.after(patience).then([] { return result<bool>{false}; }));
}

void add_partition_problems(const node_view& view, bool names_failures, std::vector<std::string>& out) {
  constexpr size_t named_max = 5;
  size_t troubles = 0, failing = 0;
  std::string failure;
  for (const auto& [key, report] : view.bucket->reports()) {
    if (report.what != archive_state::stuck && report.what != archive_state::failing && !report.damage)
      continue;
    const auto* partition = view.routes->find_partition(key);
    if (partition == nullptr || partition->leader != view.self || partition->epoch != report.epoch) continue;
    const auto& topic = view.routes->find(key.topic)->name;
    const auto name = joined(topic, "[", key.index, "]: ");
    if (report.what == archive_state::stuck) {
      if (++troubles <= named_max)
        out.push_back(name + why_stuck(report, topic, key.index, view.bucket->access()));
    } else if (report.damage) {
      if (++troubles <= named_max)
        out.push_back(name
                      + describe_damage(*report.damage, report, topic, key.index, view.bucket->access()));
    } else if (++failing == 1 && report.failure) {
      failure = name + store_text(report.failure->message);
    }
  }
  if (troubles > named_max)
    out.push_back(joined("and ", troubles - named_max, " more partitions of node ", view.self,
                         " that lack objects: 'pessoa bucket' lists them"));
  if (failing > 0 && names_failures)
    out.push_back(joined("node ", view.self, ": the bucket fails for ", failing,
                         failing == 1 ? " partition" : " partitions", ", whose records stay on the disks; ",
                         failure));
}

} // namespace

const char* name_of(archive_state state) {
  switch (state) {
  case archive_state::listing:
    return "listing";
  case archive_state::current:
    return "current";
  case archive_state::waiting:
    return "waiting";
  case archive_state::rehearsing:
    return "rehearsing";
  case archive_state::uploading:
    return "uploading";
  case archive_state::local_only:
    return "local_only";
  case archive_state::unconfirmed:
    return "unconfirmed";
  case archive_state::no_permit:
    return "no_permit";
  case archive_state::failing:
    return "failing";
  case archive_state::stuck:
    break;
  }
  return "stuck";
}

std::string bucket_name(const actors::routing_snapshot& routes) {
  if (!routes.archive.is_nil()) return routes.bucket.bucket;
  for (const auto& [id, node] : routes.nodes)
    if (const auto& name = node.registration.bucket; name && !name->empty()) return *name;
  return "";
}

bucket_report local_bucket_report(const front& node, const std::vector<partition_key>& keys) {
  const auto view = node.view();
  bucket_report out;
  out.bucket = bucket_name(*view.routes);
  out.archive = view.routes->archive;
  add_local_node(node, view, out);
  for (const auto& key : keys) {
    const auto* partition = view.routes->find_partition(key);
    if (partition == nullptr || partition->leader != view.self || partition->local == nullptr) continue;
    const auto& topic = *view.routes->find(key.topic);
    if (sees_topic(node, topic.name)) out.partitions.push_back(local_partition(view, topic, key.index));
  }
  return out;
}

kj::Promise<bucket_report> gather_bucket_report(front& node, other_nodes& others, const bucket_cursor& from,
                                                survey_kind survey) {
  if (survey == survey_kind::none || node.routes()->archive.is_nil())
    return ask_all_nodes(node, others, from, false);
  return survey_bucket(node, survey).then([&node, &others, from](const result<bool>& ended) {
    return ask_all_nodes(node, others, from, ended && *ended).then([ended](bucket_report report) {
      report.is_surveying = ended && !*ended;
      if (report.is_surveying)
        report.survey_error = {ec::timed_out, "the listing takes more than 3 s, and goes on"};
      if (!ended) report.survey_error = ended.error();
      return report;
    });
  });
}

void add_bucket_health(const node_view& view, health_verdict& verdict) {
  for (const auto& [id, node] : view.routes->nodes)
    if (auto why = why_wrong_bucket(id, *view.routes); !node.fenced && !why.empty())
      verdict.reasons.push_back(std::move(why));
  if (view.routes->bucket.rehearsal)
    verdict.notes.push_back(joined("this cluster rehearses a restore: it only reads archive ",
                                   view.routes->archive, ", and what is written to it stays on its disks"));
  if (view.routes->bucket.inherited && !view.routes->bucket.restoring)
    verdict.add({.message = std::string{actors::inherited_archive},
                 .remedy = std::string{actors::claim_remedy},
                 .is_note = true});
  if (!view.bucket || !why_wrong_bucket(view.self, *view.routes).empty()) return;
  const auto status = view.bucket->status();
  if (status && !status->problem.empty())
    (needs_a_person(status->what) ? verdict.bucket_problems : verdict.transaction_notes)
        .push_back(joined("node ", view.self, ": ", store_text(status->problem)));
  // Offsets that wait do not explain why partitions fail.
  const bool only_offsets_wait =
      status && status->what == bucket_state::failing && status->may_upload && !status->failure;
  add_partition_problems(view, verdict.bucket_problems.empty() || only_offsets_wait, verdict.bucket_problems);
  std::ranges::move(eviction_problems(view, [](const std::string& /*topic*/) { return true; }),
                    std::back_inserter(verdict.bucket_problems));
  verdict.reasons.insert(verdict.reasons.end(), verdict.bucket_problems.begin(),
                         verdict.bucket_problems.end());
}

} // namespace pessoa::api
