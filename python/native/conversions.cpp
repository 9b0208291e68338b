#include "python/native/conversions.hpp"

#include <algorithm>
#include <cmath>

namespace pessoa::python {

namespace {

template <class Field>
nb::object field_to_python(const Field& field) {
  if constexpr (std::is_same_v<Field, nb::object>)
    return field;
  else
    return to_python(field);
}

// The fields are in the order of the class.
template <class... Fields>
nb::object construct(const char* type, const Fields&... fields) {
  return python_type(type)(field_to_python(fields)...);
}

std::string_view category_name(error_category category) {
  switch (category) {
  case error_category::none:
    return "none";
  case error_category::retriable:
    return "retriable";
  case error_category::refresh:
    return "refresh";
  case error_category::unknown:
    return "unknown";
  case error_category::request:
    return "request";
  case error_category::environment:
    return "environment";
  case error_category::fatal:
    break;
  }
  return "fatal";
}

} // namespace

void raise_error(const client::error& why) {
  const auto exception = to_python(why);
  PyErr_SetObject(exception.type().ptr(), exception.ptr());
  throw nb::python_error{};
}

client::settings to_settings(const setting_map& entries) {
  client::settings out;
  value_or_raise(out.set_all(entries));
  return out;
}

client::topic_partition to_partition(const partition_name& name) { return {name.first, name.second}; }

std::vector<client::topic_partition> to_partitions(const std::vector<partition_name>& names) {
  std::vector<client::topic_partition> out;
  for (const auto& name : names)
    out.push_back(to_partition(name));
  return out;
}

std::map<client::topic_partition, int64_t> to_offsets(const offset_map& offsets) {
  std::map<client::topic_partition, int64_t> out;
  for (const auto& [name, offset] : offsets)
    out.emplace(to_partition(name), offset);
  return out;
}

std::chrono::milliseconds to_timeout(double seconds) {
  constexpr double seconds_max = 1e9; // a deadline in nanoseconds must not overflow
  if (std::isnan(seconds) || seconds < 0)
    throw nb::value_error("a timeout is a number of seconds, 0 or more");
  return std::chrono::milliseconds{static_cast<int64_t>(std::ceil(std::min(seconds, seconds_max) * 1000))};
}

nb::object python_type(const char* name) { return nb::module_::import_("pessoa.types").attr(name); }

nb::object to_python(std::string_view text) {
  return steal_or_raise(PyUnicode_DecodeUTF8(text.data(), static_cast<Py_ssize_t>(text.size()), "replace"));
}

nb::object to_python(const setting_map& entries) {
  nb::dict out;
  for (const auto& [key, value] : entries)
    out[to_python(key)] = to_python(value);
  return out;
}

nb::object to_python(const client::error& why) {
  auto out = construct("Error", describe(why.code).name, why.message, why.hint, category_name(why.category),
                       why.attempts, why.last_causes, why.reason_name());
  if (why.present_offset) out.attr("present_offset") = *why.present_offset;
  return out;
}

nb::object to_python(const client::topic_partition& at) {
  return construct("TopicPartition", at.topic, at.partition);
}

nb::object to_python(const client::received& record) {
  nb::list headers;
  for (const auto& header : record.headers)
    headers.append(nb::make_tuple(to_python(header.key), optional_bytes(header.value)));
  return python_type("Record")(to_python(record.topic), record.partition, record.offset, record.timestamp_ms,
                               optional_bytes(record.key), optional_bytes(record.value), nb::tuple{headers});
}

nb::object to_python(const client::delivery& stored) {
  return construct("Delivery", stored.partition, stored.offset, stored.timestamp_ms);
}

nb::object to_python(const client::keyed_record& record) {
  nb::list headers;
  for (const auto& header : record.headers)
    headers.append(nb::make_tuple(to_python(header.key), optional_bytes(header.value)));
  return python_type("KeyedRecord")(record.partition, record.offset, record.timestamp_ms,
                                    optional_bytes(record.value), nb::tuple{headers});
}

nb::object to_python(const client::history_page& page) {
  return construct("HistoryPage", page.records, page.next, page.has_more, page.may_lack_records);
}

nb::object to_python(const client::omission& left_out) {
  const std::string cause = "deleted"; // until_end() waits for open transactions
  return construct("Omission", left_out.at, left_out.missing.start, left_out.missing.end, cause);
}

nb::object to_python(const client::offset_gap& gap) {
  return construct("OffsetGap", gap.at, gap.from, gap.to);
}

nb::object to_python(const client::offset_range& range) {
  return construct("OffsetRange", range.start, range.end);
}

nb::object to_python(const client::producer::statistics& counts) {
  return construct("ProducerStats", counts.records_sent, counts.records_stored, counts.records_failed,
                   counts.batches_sent, counts.batches_repeated, counts.bytes_sent, counts.buffered_bytes);
}

nb::object to_python(const client::node_info& node) {
  return construct("Node", node.id, node.rpc, node.kafka, node.http, node.peer, node.rack, node.state,
                   node.voter, node.leaders, node.replicas, node.marks);
}

nb::object to_python(const client::cluster_info& cluster) {
  return construct("ClusterInfo", cluster.cluster_id, cluster.controller, cluster.nodes,
                   cluster.default_retention_ms);
}

nb::object to_python(const client::cluster_health& health) {
  return construct("Health", health.healthy, health.reasons, health.nodes_down, health.leaderless,
                   health.under_replicated, health.below_wanted, health.notes, health.under_min_isr,
                   health.remedies);
}

nb::object to_python(const client::partition_info& partition) {
  return construct("Partition", partition.index, partition.leader, partition.epoch, partition.replicas,
                   partition.isr, partition.pinned);
}

nb::object to_python(const client::topic_origin& origin) {
  return construct("TopicOrigin", origin.id, origin.cut, origin.ends, origin.stable_ends);
}

nb::object to_python(const client::topic_info& topic) {
  return construct("Topic", topic.name, topic.id, topic.wanted_replicas, topic.partitions, topic.config,
                   topic.restore_source, topic.restoring, topic.origins, topic.mirror, topic.columns_digest,
                   topic.owner, topic.committed_only);
}

nb::object to_python(const client::published_columns& columns) {
  return construct("PublishedColumns", columns.publisher, columns.json, columns.owner);
}

nb::object to_python(const client::partition_description& partition) {
  return construct("PartitionDescription", partition.partition, partition.log_start, partition.high_watermark,
                   partition.log_end, partition.bytes, partition.error, partition.local_start,
                   partition.tombstones_end, partition.owner);
}

nb::object to_python(const client::topic_description& topic) {
  return construct("TopicDescription", topic.topic, topic.partitions, topic.chosen_config);
}

nb::object to_python(const client::group_info& group) {
  return construct("Group", group.id, group.state, group.protocol_type);
}

nb::object to_python(const client::group_member& member) {
  return construct("GroupMember", member.id, member.instance_id, member.client_id, member.host,
                   member.assignment);
}

nb::object to_python(const client::group_description& group) {
  nb::dict offsets, metadata;
  for (const auto& offset : group.offsets) {
    offsets[to_python(offset.at)] = offset.committed;
    if (!offset.metadata.empty()) metadata[to_python(offset.at)] = to_python(offset.metadata);
  }
  return python_type("GroupDescription")(to_python(group.group), group.epoch, to_python(group.protocol),
                                         to_python(group.members), offsets, metadata,
                                         to_python(group.unassigned));
}

nb::object to_python(const client::job_counts& counts) {
  return construct("JobCounts", counts.accepted, counts.released, counts.rejected, counts.lost);
}

nb::object to_python(const client::queue_counts& counts) {
  return construct("QueueCounts", counts.ready, counts.delayed, counts.held, counts.dying, counts.dead,
                   counts.expired, counts.scheduled);
}

nb::object to_python(const client::queue_partition_description& partition) {
  return construct("QueuePartition", partition.at, partition.start, partition.end, partition.counts,
                   partition.log_start, partition.high_watermark, partition.next, partition.lag(),
                   partition.next_due_ms, partition.scheduled_unread, partition.overdue,
                   partition.has_counted_jobs);
}

nb::object to_python(const client::queue_description& queue) {
  return construct("QueueDescription", queue.name, queue.config, queue.chosen_config, queue.workers,
                   queue.partitions, queue.hidden_topics, queue.topics(), queue.counts(), queue.lag(),
                   queue.next_due_ms(), queue.letters_chosen_by, queue.letter_refusal, queue.letter_remedy);
}

nb::object to_python(const client::expired_letter& letter) {
  return construct("ExpiredLetter", letter.letter, letter.at, letter.offset);
}

nb::object to_python(const client::retry_report& report) {
  return construct("RetryReport", report.letter_topic, report.retried, report.expired, report.foreign,
                   report.left, report.deleted, report.discarded);
}

nb::object to_python(const client::dead_job& job) {
  return construct("DeadJob", job.letter, job.at, job.offset, job.deliveries, job.died_ms, job.reason,
                   optional_bytes(job.key_start), optional_bytes(job.value_start));
}

nb::object to_python(const client::dead_job_page& page) {
  return construct("DeadJobPage", page.letter_topic, page.jobs, page.next, page.dead, page.hidden_topics);
}

nb::object to_python(const client::transaction_info& transaction) {
  return construct("Transaction", transaction.id, transaction.state, transaction.producer_id,
                   transaction.producer_epoch, std::chrono::duration<double>{transaction.timeout}.count(),
                   transaction.started_ms, transaction.partitions);
}

nb::object to_python(const client::decision& decision) {
  return construct("Decision", decision.obstacles, decision.notes);
}

nb::object to_python(const client::move_info& move) {
  return construct("Move", move.at, move.replicas, move.target, move.reason, move.waits_for,
                   move.bytes_copied, move.bytes_left);
}

nb::object to_python(const client::removal_info& removal) {
  return construct("Removal", removal.node, removal.replicas, removal.waits_for);
}

nb::object to_python(const client::move_report& report) {
  return construct("MoveReport", report.moves, report.total, report.removals, report.paused,
                   report.bytes_per_second, report.settled(), report.balancing, report.load_moves);
}

nb::object to_python(const client::load_move& move) {
  return construct("LoadMove", move.at, move.from, move.to, move.copies, move.time_ms, move.why);
}

nb::object to_python(const client::load_info& load) {
  return construct("Load", load.produced, load.consumed, load.replicated, load.stored_bytes);
}

nb::object to_python(const client::node_load& node) {
  return construct("NodeLoad", node.node, node.load, node.free_bytes);
}

nb::object to_python(const client::topic_load& topic) {
  return construct("TopicLoad", topic.topic, topic.load);
}

nb::object to_python(const client::partition_load& partition) {
  return construct("PartitionLoad", partition.at, partition.leader, partition.load, partition.is_too_heavy);
}

nb::object to_python(const client::cluster_load& load) {
  return construct("ClusterLoad", load.nodes, load.topics, load.partitions);
}

nb::object to_python(const client::bucket_node& node) {
  return construct("BucketNode", node.id, node.state, node.bucket, node.may_upload, node.has_permit,
                   node.foreign_catalogs, node.problem, node.memory_bytes, node.error, node.may_evict,
                   node.eviction_problems);
}

nb::object to_python(const client::bucket_lack& lack) {
  std::optional<double> waiting_for;
  if (lack.waiting_for) waiting_for = std::chrono::duration<double>{*lack.waiting_for}.count();
  return construct("BucketLack", lack.kind, lack.name, lack.reason, lack.node, waiting_for);
}

nb::object to_python(const client::bucket_partition& partition) {
  std::optional<double> waiting_for;
  if (partition.waiting_for) waiting_for = std::chrono::duration<double>{*partition.waiting_for}.count();
  return construct("BucketPartition", partition.at, partition.leader, partition.state, partition.reason,
                   partition.log_start, partition.local_start, partition.uploaded_end, partition.objects,
                   partition.bucket_bytes, partition.abandoned_objects, partition.waiting_bytes, waiting_for,
                   partition.damage, partition.saved_start);
}

nb::object to_python(const client::bucket_status& status) {
  return construct("BucketStatus", status.bucket, status.archive, status.nodes, status.partitions,
                   status.folders, status.other_archives, status.survey_error, status.complete(),
                   status.rehearsal, status.waiting, status.left_out);
}

nb::object to_python(const client::partition_verification& verified) {
  return construct("Verification", verified.replicas, verified.bytes, verified.problems);
}

nb::object to_python(const client::remaining_copy& copy) {
  return construct("RemainingCopy", copy.kind, copy.message, copy.remedy);
}

nb::object to_python(const client::topic_compaction& done) { return construct("Compaction", done.remaining); }

nb::object to_python(const client::node_event& event) {
  return construct("Event", event.recorded_by, event.time_ms, event.index, event.kind, event.from_metadata,
                   event.node, event.topic, event.partition, event.epoch, event.records, event.text);
}

nb::object to_python(const client::event_position& position) {
  return construct("EventPosition", position.process, position.sequence);
}

nb::object to_python(const client::event_page& page) {
  return construct("EventPage", page.events, page.next, page.missed, page.more, page.error);
}

nb::object to_python(const client::actor_info& actor) {
  return construct("Actor", actor.role, actor.depth, actor.partition, actor.epoch, actor.other_node,
                   actor.group, actor.count);
}

nb::object to_python(const client::user_info& user) {
  return construct("User", user.name, user.admin, user.mechanisms);
}

nb::object to_python(const client::acl_rule& rule) {
  return construct("Rule", rule.user, name_of(rule.operation), name_of(rule.resource), rule.name, rule.deny,
                   rule.host, rule.literal);
}

nb::object to_python(const client::access_verdict& verdict) {
  return construct("Verdict", verdict.allowed, verdict.reason);
}

nb::object to_python(const client::quota_info& quota) {
  return construct("Quota", quota.entity.user, quota.entity.client_id, name_of(quota.kind), quota.rate);
}

} // namespace pessoa::python
