#include "protocol/metadata/due_partitions.hpp"

#include <limits>
#include <optional>
#include <utility>

namespace pessoa::protocol {

namespace {

template <class... Kinds>
bool is_record_of(const metadata_record& record) {
  return (std::holds_alternative<Kinds>(record) || ...);
}

// The topic whose partitions, settings or replication factor the record changes.
std::optional<topic_id> changed_topic(const metadata_record& record) {
  if (const auto* r = std::get_if<topic_created>(&record)) return r->topic;
  if (const auto* r = std::get_if<topic_deleted>(&record)) return r->topic;
  if (const auto* r = std::get_if<partitions_added>(&record)) return r->topic;
  if (const auto* r = std::get_if<topic_config_changed>(&record)) return r->topic;
  if (const auto* r = std::get_if<topic_replicas_changed>(&record)) return r->topic;
  return std::nullopt;
}

template <class State>
bool is_moving(const State& partition) {
  return !partition.target.empty() || !partition.adding.empty() || !partition.removing.empty();
}

void erase_topic(std::set<partition_key>& keys, const topic_id& topic) {
  keys.erase(keys.lower_bound({topic, partition_id{0}}),
             keys.upper_bound({topic, partition_id{std::numeric_limits<int32_t>::max()}}));
}

} // namespace

void due_partitions::note_record(const metadata_record& record, const metadata_image& before) {
  if (is_record_of<producer_ids_allocated, term_began, node_id_reserved, records_lost, losses_acknowledged,
                   access_changed, hold_changed, columns_published, ownership_changed, compaction_requested,
                   moved_for_load>(record))
    return;
  last_change_ = before.last() + 1;
  if (all_) return;
  if (const auto* next = std::get_if<partition_changed>(&record)) return note_partition(*next, before);
  const auto topic = changed_topic(record);
  if (!topic) return note_all();
  moves_due_ = true;
  erase_topic(changed_, *topic);
  erase_topic(postponed_, *topic);
  if (is_record_of<topic_deleted>(record))
    topics_.erase(*topic);
  else
    topics_.insert(*topic);
}

void due_partitions::note_partition(const partition_changed& next, const metadata_image& before) {
  const partition_key key{next.topic, next.partition};
  const auto* now = before.find(key);
  if (now == nullptr) return; // the image refuses the record
  postponed_.erase(key);
  changed_.insert(key);
  if (is_moving(*now) || is_moving(next) || now->replicas != next.replicas || now->pinned != next.pinned)
    moves_due_ = true;
}

void due_partitions::note_snapshot(const metadata_image& image) {
  last_change_ = image.last();
  note_all();
}

void due_partitions::note_conditions(node_conditions now) {
  if (now != conditions_) note_all();
  conditions_ = std::move(now);
}

void due_partitions::note_all() {
  all_ = moves_due_ = true;
  topics_.clear();
  changed_.clear();
  postponed_.clear();
}

void due_partitions::visit(const metadata_image& image, const visitor& look) {
  if (all_) return visit_all(image, look);
  for (const auto& id : std::exchange(topics_, {}))
    for (size_t i = 0; i < image.topics().at(id).partitions.size(); ++i)
      changed_.insert({id, partition_id{static_cast<int32_t>(i)}});
  const auto look_at = [&](const partition_key& key) {
    return look(image.topics().at(key.topic), static_cast<size_t>(key.index.value()));
  };
  for (auto next = changed_.begin(); next != changed_.end();) {
    const auto found = look_at(*next);
    if (found == verdict::stop) return;
    if (found == verdict::postponed) postponed_.insert(*next);
    next = found == verdict::again ? std::next(next) : changed_.erase(next);
  }
  for (auto next = postponed_.begin(); next != postponed_.end();) {
    const auto found = look_at(*next);
    if (found == verdict::stop || found == verdict::postponed) return;
    next = found == verdict::again ? std::next(next) : postponed_.erase(next);
  }
}

void due_partitions::visit_all(const metadata_image& image, const visitor& look) {
  all_ = false;
  for (const auto& [id, topic] : image.topics())
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      const auto found = look(topic, i);
      if (found == verdict::settled) continue;
      auto& keys = found == verdict::postponed ? postponed_ : changed_;
      keys.insert(keys.end(), {id, partition_id{static_cast<int32_t>(i)}});
    }
}

bool due_partitions::is_due(const partition_key& key) const {
  return all_ || topics_.contains(key.topic) || changed_.contains(key) || postponed_.contains(key);
}

} // namespace pessoa::protocol
