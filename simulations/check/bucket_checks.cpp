#include "simulations/check/bucket_checks.hpp"

#include "actors/archive/node_bucket.hpp"
#include "persistence/data_directory.hpp"
#include "schema/base/joined.hpp"
#include "simulations/check/copies.hpp"
#include "simulations/check/node_checks.hpp"

#include <algorithm>

namespace pessoa::sim {

bucket_checks::bucket_checks(world& of, std::function<bool(const topic_id&)> has_topic,
                             std::function<bool(const partition_key&)> is_damaged)
    : world_(of), has_topic_(std::move(has_topic)), is_damaged_(std::move(is_damaged)) {
  of.after_step.emplace_back([this](const process& ran) {
    if (const auto* leader = leader_that_ran(ran))
      for (const auto& node : world_.nodes())
        if (node.life() == &ran) look_at(*leader, node);
  });
  of.bucket().sent = [this](const bucket_change& change) { sent(change); };
  of.bucket().applied = [this](const bucket_change& change, bool existed) { applied(change, existed); };
  of.bucket().read_intact = [this](const std::string& sender, const std::string& key) {
    read_at_[{sender, key}] = world_.now();
  };
  look_at_nodes();
}

void bucket_checks::fail(const char* check, const protocol::object_header& of, const std::string& why) {
  world_.fail(check, joined("object ", of.number, " of ", to_string(of.key), " (epoch ", of.writer_epoch,
                            ", offsets ", of.base, " to ", of.end, ", start ", of.start, ") ", why));
}

// -- leaders and replicas ---

void bucket_checks::disks_went_back() {
  ++returns_;
  is_copy_ = true;
}

void bucket_checks::look_at(const protocol::partition_leader& leader, const node_place& on) {
  auto& known = partitions_[leader.key()];
  auto& epoch = known.epochs[{returns_, leader.epoch()}];
  epoch = {&on, leader.begin(), leader.log_start(), std::max(epoch.last_stable, leader.last_stable()),
           leader.high_watermark()};
  known.passed = std::max(known.passed, leader.log_start());
  note_growth(leader.key(), leader.high_watermark(), on);
}

bucket_checks::leadership bucket_checks::newest_leader(const partition_key& key) const {
  const auto found = partitions_.find(key);
  if (found == partitions_.end() || found->second.epochs.empty()) return {};
  const auto& [id, newest] = *found->second.epochs.rbegin();
  return id.first == returns_ ? newest : leadership{};
}

bool bucket_checks::has_lost_records(const partition& of) {
  offset reached{0};
  for (const auto& [id, epoch] : of.epochs) {
    if (epoch.begin < reached) return true;
    reached = std::max(reached, epoch.high_watermark);
  }
  return false;
}

offset bucket_checks::common_end(const partition& of, epoch_id one, epoch_id other) {
  offset end{INT64_MAX};
  for (const auto& [id, epoch] : of.epochs)
    if (id > std::min(one, other) && id <= std::max(one, other)) end = std::min(end, epoch.begin);
  return end;
}

void bucket_checks::look_at_nodes() {
  world_.time().after(100 * millisecond, [this] { look_at_nodes(); });
  for (const auto& node : world_.nodes()) {
    for (const auto& name : node.disk().names_in(node.settings().data + "/topics"))
      if (const auto key = persistence::parse_partition_name(name); key && has_topic_(key->topic))
        look_at_replica(node, *key);
    const auto* env = node.environment();
    const auto used = env != nullptr && env->bucket ? env->bucket->memory_in_use() : 0;
    if (used > node.settings().bucket_memory_bytes)
      world_.fail(memory, joined(node.name(), " holds ", used, " bytes"));
  }
}

void bucket_checks::look_at_replica(const node_place& node, const partition_key& key) {
  const auto starts = starts_on_disk(node, key);
  look_at_eviction(node, key, starts);
  if (starts.local_start == starts.log_start) return;
  saw_eviction_ = true;
  const auto& known = partitions_[key];
  auto covered = std::max(starts.log_start, known.passed);
  // A new history begins at offsets that the objects before it have had.
  for (const auto& [number, object] : known.objects)
    if (object.header.begin() <= covered) covered = std::max(covered, object.header.end);
  if (covered < starts.local_start)
    world_.fail(evicted, joined(node.name(), " has evicted ", to_string(key), " up to offset ",
                                starts.local_start, ", and the bucket lacks offset ", covered));
}

// -- objects on their way ---

void bucket_checks::sent(const bucket_change& change) {
  if (change.is == bucket_change::kind::remove) return;
  if (!is_key_of_partition(change.key)) return look_at_offsets(change);
  const auto object = parse_object(change.key, change.content);
  if (!object) return world_.fail(committed, change.key + " is malformed: " + object.error().message);
  const auto& header = object->header;
  if (!batches_of(*object)) return fail(committed, header, "is not filled with whole batches");
  const epoch_id writer{returns_, header.writer_epoch};
  senders_[{change.key, crc32c(change.content)}] = writer;
  const auto& known = partitions_[header.key];
  const auto epoch = known.epochs.find(writer);
  if (epoch == known.epochs.end() || epoch->second.node->on().address() != change.sender)
    return fail(committed, header, "comes from " + change.sender + ", which does not lead in that epoch");
  if (!header.blocks.empty() && header.end > epoch->second.last_stable)
    return fail(committed, header, joined("passes the last stable offset ", epoch->second.last_stable));
  if (header.start > known.passed)
    return fail(committed, header, joined("passes the highest log start, ", known.passed));
  look_at_successor(known, header);
}

// Only of an object that would be the newest now: any other can never be.
void bucket_checks::look_at_successor(const partition& of, const protocol::object_header& next) {
  if (of.objects.empty() || of.objects.rbegin()->first + 1 != next.number) return;
  const auto& newest = of.objects.rbegin()->second.header;
  const bool abandons = is_abandoned(next, newest.number);
  if (is_copy_ && (abandons || next.start > newest.start))
    return fail(copies, next, abandons ? "abandons objects" : "raises the start");
  if (abandons && returns_ == 0 && !has_lost_records(of) && !is_damaged_(next.key))
    return fail(abandoning, next, "abandons objects, although no committed record was lost");
  if (abandons && of.writers.at(newest.number) > epoch_id{returns_, next.writer_epoch})
    return fail(abandoning, next, "abandons the objects of its successor");
  if (!abandons && newest.writer_epoch > next.writer_epoch)
    return fail(one_history, next, joined("continues an object of epoch ", newest.writer_epoch));
}

// -- changes of the bucket ---

void bucket_checks::applied(const bucket_change& change, bool existed) {
  if (change.is_late) late_keys_.insert(change.key);
  if (!is_key_of_partition(change.key)) return;
  if (change.is == bucket_change::kind::remove) return removed(change.key);
  if (existed) return world_.fail(immutable, change.sender + " has replaced " + change.key);
  created(change);
}

void bucket_checks::created(const bucket_change& change) {
  auto object = parse_object(change.key, change.content);
  if (!object) return; // it has failed the run when it was sent
  const auto header = object->header;
  auto& known = partitions_[header.key];
  by_key_[change.key] = {header.key, header.number};
  known.objects[header.number] = std::move(*object);
  known.writers[header.number] = senders_[{change.key, crc32c(change.content)}];
  for (const auto& range : header.abandoned)
    for (auto number = range.first; number <= range.last; ++number)
      known.abandoned.insert(number);
  if (has_topic_(header.key.topic)) look_at_path(known);
}

void bucket_checks::removed(const std::string& key) {
  const auto name = by_key_.extract(key);
  if (name.empty()) return;
  const auto [of, number] = name.mapped();
  auto& known = partitions_[of];
  const auto newest = known.objects.rbegin()->second.header;
  const auto header = known.objects.extract(number).mapped().header;
  if (!has_topic_(of.topic)) return;
  if (is_on_path(newest, number)) return fail(deletions, header, "is deleted from the newest object's path");
  if (is_abandoned(newest, number)) return fail(deletions, header, "is deleted while it is set aside");
  if (header.end > known.passed && !known.abandoned.contains(number) && !has_lost_records(known))
    fail(deletions, header, joined("is deleted, and the highest log start is ", known.passed));
}

void bucket_checks::look_at_path(const partition& of) {
  const auto& newest = of.objects.rbegin()->second.header;
  std::optional<offset> reached;
  for (auto number = newest.first; number <= newest.number; ++number) {
    if (is_abandoned(newest, number)) continue;
    const auto found = of.objects.find(number);
    if (found == of.objects.end())
      return fail(paths, newest, joined("lacks object ", number, " on its path"));
    const auto& header = found->second.header;
    if (header.begin() > reached.value_or(newest.start) && header.begin() > newest.start)
      return fail(paths, newest, joined("has a gap before object ", number));
    if (reached && header.base != *reached)
      return fail(paths, newest, joined("has object ", number, ", which does not continue the one before"));
    reached = header.end;
    const auto common = common_end(of, of.writers.at(number), of.writers.at(newest.number));
    if (header.end > std::max(common, newest.start) && !is_damaged_(newest.key))
      return fail(
          one_history, newest,
          joined("continues object ", number, ", which has another history from offset ", common, " on"));
  }
}

} // namespace pessoa::sim
