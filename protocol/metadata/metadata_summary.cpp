// An image as few records, and back. They are the log's kinds of records, so that a snapshot is read as the log is, old ones by
// newer software too. Here they say how things are, not what has changed:
//
//   node_registered, then node_fenced or node_unfenced   a node, and the incarnation that it has
//   topic_created, then partition_changed                a topic, and its partitions that are not as on its first day
//   topic_deleted                                        a topic that is gone, and its last leader epoch
//   node_removed                                         a node that is gone
//   term_began                                           a term of the history, and where it began
#include "protocol/metadata/metadata_image.hpp"

#include <algorithm>

namespace pessoa::protocol {

namespace {

void add_topic(const topic_state& topic, metadata_records& out) {
  topic_created created{topic.id, topic.name, topic.wanted_replicas, topic.config, {}, topic.restore};
  for (auto& partition : topic.partitions)
    created.partitions.push_back({partition.replicas});
  out.emplace_back(created);
  if (!topic.columns.empty()) out.emplace_back(columns_published{topic.id, topic.columns.get()});
  if (topic.settings.ownership != topic_ownership{})
    out.emplace_back(ownership_changed{topic.id, topic.settings.ownership});
  if (topic.settings.compaction.number() > 0)
    out.emplace_back(compaction_requested{topic.id, topic.settings.compaction});
  for (size_t i = 0; i < topic.partitions.size(); ++i)
    if (topic.partitions[i] != first_state(created.partitions[i], topic.settings))
      out.emplace_back(record_of({topic.id, partition_id{static_cast<int32_t>(i)}}, topic.partitions[i]));
}

} // namespace

metadata_records metadata_image::summary() const {
  if (cluster_.is_nil()) return {};
  metadata_records out{cluster_created{cluster_, cluster_name_, founders_}};
  if (feature_level_ > 0) out.emplace_back(feature_level_raised{feature_level_});
  for (auto& [id, node] : nodes_) {
    out.emplace_back(node.registration);
    if (node.fenced)
      out.emplace_back(node_fenced{id, node.life, node.left});
    else
      out.emplace_back(node_unfenced{id, node.life});
    if (node.marks != node_marks{}) out.emplace_back(node_marked{id, node.marks});
  }
  auto last_reserved = node_id{next_node_id_.value() - 1};
  if (last_reserved >= node_id{1} && !find_node(last_reserved))
    out.emplace_back(node_id_reserved{last_reserved});
  if (!voters_.voters.empty()) out.emplace_back(voters_);
  if (!recovery_.removed.empty()) out.emplace_back(recovery_);
  for (auto node : removed_nodes_)
    out.emplace_back(node_removed{node});
  if (move_settings_ != moves_configured{}) out.emplace_back(move_settings_);
  if (!bucket_.archive.is_nil()) out.emplace_back(bucket_);
  for (auto& change : access()->as_changes())
    out.emplace_back(std::move(change));
  if (next_producer_id_ > producer_id{0})
    out.emplace_back(producer_ids_allocated{nodes_.begin()->first, next_producer_id_});
  out.insert(out.end(), deleted_.begin(), deleted_.end());
  for (auto& [id, topic] : topics_)
    add_topic(topic, out);
  for (const auto& [id, hold] : holds_)
    out.emplace_back(hold_changed{id, hold.renewals, {hold.topics.begin(), hold.topics.end()}});
  out.insert(out.end(), losses_.begin(), losses_.end());
  for (auto& term : history_.terms())
    out.emplace_back(term_began{node_id{-1}, term.nonce, term.index});
  return out;
}

result<metadata_image> metadata_image::restored(const metadata_records& summary, metadata_index last) {
  metadata_image out;
  for (auto& record : summary)
    if (auto taken = out.restore(record); !taken)
      return error{ec::corrupt_data,
                   "a snapshot of the metadata contradicts itself: " + taken.error().message};
  if (out.cluster_.is_nil() || last < metadata_index{0})
    return error{ec::corrupt_data, "a snapshot of the metadata names no cluster"};
  out.last_ = last;
  return out;
}

result<void> metadata_image::restore(const metadata_record& record) {
  auto give_life = [this](node_id node, incarnation life) {
    if (auto found = nodes_.find(node); found != nodes_.end()) found->second.life = life;
  };
  if (auto* r = std::get_if<node_fenced>(&record)) give_life(r->node, r->life);
  if (auto* r = std::get_if<node_unfenced>(&record)) give_life(r->node, r->life);
  if (auto* r = std::get_if<topic_deleted>(&record)) {
    remember_deleted(*r);
    return {};
  }
  if (auto* r = std::get_if<node_removed>(&record)) {
    removed_nodes_.push_back(r->node);
    return {};
  }
  if (auto* r = std::get_if<partition_changed>(&record)) {
    PESSOA_TRY(auto* partition, partition_of(*r));
    return replace(*partition, state_of(*r));
  }
  if (auto* r = std::get_if<term_began>(&record)) return take(*r, r->index);
  return std::visit([&](auto& r) { return take(r, metadata_index{0}); }, record);
}

} // namespace pessoa::protocol
