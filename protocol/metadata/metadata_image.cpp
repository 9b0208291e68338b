#include "protocol/metadata/metadata_image.hpp"

#include "protocol/forming/founding.hpp"
#include "protocol/metadata/partition_deltas.hpp"
#include "schema/default_retention.hpp"
#include "schema/feature_level.hpp"
#include "schema/internal_topics.hpp"
#include "schema/limits.hpp"
#include "schema/probes.hpp"

#include <algorithm>
#include <sstream>

namespace pessoa::protocol {

namespace {

template <class... Ts>
error wrong(const Ts&... parts) {
  std::ostringstream out;
  (out << ... << parts);
  return {ec::internal, out.str()};
}

int16_t majority(size_t of) { return static_cast<int16_t>(of / 2 + 1); }

bool has_repetition(std::vector<node_id> nodes) {
  std::sort(nodes.begin(), nodes.end());
  return std::adjacent_find(nodes.begin(), nodes.end()) != nodes.end();
}

// FNV-1a, 64 bit. Every field has a fixed width or its length before it, so that no two states read the same.
class fnv {
public:
  void add(int64_t x) {
    auto bits = static_cast<uint64_t>(x);
    for (int i = 0; i < 8; ++i)
      byte(static_cast<uint8_t>(bits >> (8 * i)));
  }
  void add(std::string_view text) {
    add(static_cast<int64_t>(text.size()));
    for (char c : text)
      byte(static_cast<uint8_t>(c));
  }
  template <class Tag>
  void add(const uuid_of<Tag>& id) {
    for (auto b : id.raw())
      byte(b);
  }
  void add(const std::vector<node_id>& nodes) {
    add(static_cast<int64_t>(nodes.size()));
    for (auto node : nodes)
      add(node.value());
  }
  [[nodiscard]] uint64_t value() const { return hash_; }

private:
  void byte(uint8_t b) { hash_ = (hash_ ^ b) * 0x100000001b3ull; }
  uint64_t hash_ = 0xcbf29ce484222325ull;
};

// It is stored in snapshots. Two names with one hash do no harm: a topic then begins at a higher epoch than it has to.
uint64_t hash_of_name(std::string_view name) {
  fnv out;
  out.add(name);
  return out.value();
}

result<void> check_removable(const metadata_image& image, node_id node) {
  if (image.load(node).replicas > 0) return wrong("node ", node, " is removed, and has replicas");
  for (const auto& [id, topic] : image.topics())
    for (const auto& partition : topic.partitions)
      if (contains(partition.target, node)) return wrong("node ", node, " is removed, and in a target");
  return {};
}

} // namespace

bool contains(const std::vector<node_id>& nodes, node_id node) {
  return std::find(nodes.begin(), nodes.end(), node) != nodes.end();
}

partition_changed record_of(const partition_key& key, const partition_state& state) {
  return {key.topic,      key.index,     state.leader,          state.epoch,
          state.replicas, state.isr,     state.partition_epoch, state.min_in_sync,
          state.eligible, state.suspect, state.adding,          state.removing,
          state.stale,    state.target,  state.reason,          state.pinned,
          state.doubt};
}

partition_state state_of(const partition_changed& record) {
  return {record.leader,      record.epoch,    record.replicas, record.isr,    record.partition_epoch,
          record.min_in_sync, record.eligible, record.suspect,  record.adding, record.removing,
          record.stale,       record.target,   record.reason,   record.pinned, record.doubt};
}

int16_t effective_min_in_sync(const topic_config& settings, size_t replicas) {
  auto said = settings.min_insync_replicas;
  if (said == 0) return replicas <= 2 ? int16_t{1} : majority(replicas);
  return static_cast<int16_t>(std::min<size_t>(static_cast<size_t>(said), std::max<size_t>(replicas, 1)));
}

size_t in_sync_after_removal(const partition_state& partition) {
  return std::min(static_cast<size_t>(partition.min_in_sync),
                  partition.replicas.size() - partition.removing.size());
}

const std::vector<node_id>& final_replicas(const partition_state& partition) {
  return partition.target.empty() ? partition.replicas : partition.target;
}

partition_state first_state(const partition_assignment& assignment, const topic_config& settings) {
  auto& replicas = assignment.replicas;
  partition_state first{replicas.empty() ? node_id{-1} : replicas.front(), leader_epoch{0}, replicas,
                        replicas};
  first.min_in_sync = effective_min_in_sync(settings, replicas.size());
  return first;
}

result<void> metadata_image::apply(const metadata_record& record, metadata_index index) {
  auto refuse = [&](const error& why) { return wrong("metadata record ", index, ": ", why.message); };
  if (index != last_ + 1) return refuse(wrong("the last one applied is ", last_));
  if (cluster_.is_nil() && !std::holds_alternative<cluster_created>(record)) {
    return refuse(wrong("the log does not begin with the cluster"));
  }
  auto taken = std::visit([&](auto& r) { return take(r, index); }, record);
  if (!taken.ok()) return refuse(taken.error());
  last_ = index;
  if (founders_ != 0 && has_formed(static_cast<size_t>(founders_), nodes_.size(), voters_)) founders_ = 0;
  return {};
}

const node_state* metadata_image::find_node(node_id node) const {
  auto found = nodes_.find(node);
  return found == nodes_.end() ? nullptr : &found->second;
}

const topic_state* metadata_image::find(const topic_id& id) const {
  auto found = topics_.find(id);
  return found == topics_.end() ? nullptr : &found->second;
}

const topic_state* metadata_image::find(std::string_view name) const {
  auto found = names_.find(name);
  return found == names_.end() ? nullptr : find(found->second);
}

const partition_state* metadata_image::find(const partition_key& key) const {
  auto* topic = find(key.topic);
  auto index = static_cast<size_t>(key.index.value());
  return topic != nullptr && index < topic->partitions.size() ? &topic->partitions[index] : nullptr;
}

// -- the cluster and its nodes ---

result<void> metadata_image::take(const cluster_created& r, metadata_index) {
  if (!cluster_.is_nil()) return wrong("cluster ", cluster_, " is created a second time, as ", r.id);
  if (r.id.is_nil()) return wrong("the cluster has no id");
  if (r.founders < 0) return wrong("the cluster has ", r.founders, " founders");
  cluster_ = r.id;
  founders_ = r.founders;
  cluster_name_ = r.name;
  return {};
}

result<void> metadata_image::take(const node_registered& r, metadata_index index) {
  if (r.node < node_id{1}) return wrong("node ", r.node, " is registered");
  if (r.directory.is_nil()) return wrong("node ", r.node, " is registered without a directory");
  if (contains(recovery_.removed, r.node) || contains(removed_nodes_, r.node))
    return wrong("node ", r.node, " is registered after its removal");
  // A node is its directory: with another one it would be a voter and a replica that has forgotten everything
  // (failures C22, R22).
  for (auto& [id, known] : nodes_) {
    auto same_node = id == r.node, same_directory = known.registration.directory == r.directory;
    if (same_node != same_directory) {
      return wrong("node ", r.node, " is registered with directory ", r.directory, ", and node ", id,
                   " is known with directory ", known.registration.directory);
    }
  }
  auto marks = nodes_[r.node].marks;
  marks.diverged = false; // a node registers only with a leader whose history it has checked
  marks.lost = false;
  nodes_[r.node] = {.registration = r, .life = incarnation{index.value()}, .marks = marks};
  next_node_id_ = std::max(next_node_id_, node_id{r.node.value() + 1});
  return {};
}

// Below that level, nodes left the history out of their snapshots.
result<void> metadata_image::take(const term_began& r, metadata_index index) {
  if (feature_level_ >= level_with_history) history_.add({index, r.nonce});
  return {};
}

result<void> metadata_image::take(const node_marked& r, metadata_index) {
  auto found = nodes_.find(r.node);
  if (found == nodes_.end()) return wrong("node ", r.node, " is marked, and unknown");
  found->second.marks = r.marks;
  return {};
}

result<void> metadata_image::take(const node_removed& r, metadata_index) {
  if (find_node(r.node) == nullptr) return wrong("node ", r.node, " is removed, and unknown");
  PESSOA_CHECK(check_removable(*this, r.node));
  if (nodes_.size() == 1) return wrong("the last node is removed");
  nodes_.erase(r.node);
  removed_nodes_.push_back(r.node);
  return {};
}

result<void> metadata_image::take(const moves_configured& r, metadata_index) {
  if (r.bytes_per_second == 0) return wrong("moves get no bytes");
  move_settings_ = r;
  return {};
}

result<void> metadata_image::take(const bucket_chosen& r, metadata_index /*index*/) {
  if (r.archive.is_nil()) return wrong("a bucket is chosen without an archive");
  if (r.archive == r.former) return wrong("archive ", r.archive, " follows itself");
  bucket_ = r;
  return {};
}

result<void> metadata_image::take(const access_changed& r, metadata_index) {
  auto next = std::make_shared<access_state>(*access());
  next->apply(r);
  access_.state = std::move(next);
  return {};
}

result<void> metadata_image::take(const hold_changed& r, metadata_index /*index*/) {
  for (const auto* ids : {&r.added, &r.released})
    for (const auto& id : *ids)
      if (find(id) == nullptr) return wrong("topic ", id, " is in a hold and does not exist");
  auto& hold = holds_[r.hold];
  hold.renewals = r.renewals;
  hold.topics.insert(r.added.begin(), r.added.end());
  for (const auto& id : r.released)
    hold.topics.erase(id);
  if (r.ended) holds_.erase(r.hold);
  for (const auto* ids : {&r.added, &r.released})
    for (const auto& id : *ids)
      topics_.at(id).settings.held_for_backup =
          std::ranges::any_of(holds_, [&](const auto& each) { return each.second.topics.contains(id); });
  return {};
}

result<void> metadata_image::take(const topic_replicas_changed& r, metadata_index) {
  auto found = topics_.find(r.topic);
  if (found == topics_.end()) return wrong("topic ", r.topic, " gets replicas and does not exist");
  if (r.wanted_replicas < 1) return wrong("topic ", r.topic, " wants ", r.wanted_replicas, " replicas");
  found->second.wanted_replicas = r.wanted_replicas;
  return {};
}

result<void> metadata_image::take(const records_lost& r, metadata_index) {
  if (find(r.key) == nullptr) return wrong(to_string(r.key), " has lost records, and does not exist");
  // A leader's report is committed even if it is known.
  const bool known =
      feature_level_ >= level_with_distinct_losses && std::ranges::find(losses_, r) != losses_.end();
  if (!known && losses_.size() < losses_max) losses_.push_back(r);
  return {};
}

result<void> metadata_image::take(const losses_acknowledged&, metadata_index) {
  losses_.clear();
  return {};
}

result<node_state*> metadata_image::present_life(node_id node, incarnation life) {
  auto found = nodes_.find(node);
  if (found == nodes_.end()) return wrong("node ", node, " is fenced or not, and unknown");
  if (found->second.life != life)
    return wrong("incarnation ", life, " of node ", node, " is fenced or not, and ", found->second.life,
                 " lives");
  return &found->second;
}

result<void> metadata_image::take(const node_fenced& r, metadata_index) {
  PESSOA_TRY(auto* node, present_life(r.node, r.life));
  node->fenced = true;
  node->left = r.left;
  return {};
}

result<void> metadata_image::take(const node_unfenced& r, metadata_index) {
  PESSOA_TRY(auto* node, present_life(r.node, r.life));
  node->fenced = node->left = node->marks.lost = false;
  return {};
}

result<void> metadata_image::take(const node_id_reserved& r, metadata_index) {
  if (r.node < next_node_id_)
    return wrong("node id ", r.node, " is given out again, ", next_node_id_, " is the next");
  next_node_id_ = node_id{r.node.value() + 1};
  return {};
}

result<void> metadata_image::take(const voters_changed& r, metadata_index) {
  if (r.voters.empty()) return wrong("the list of voters is empty");
  voters_ = r;
  return {};
}

result<void> metadata_image::take(const cluster_recovered& r, metadata_index) {
  if (r.removed.empty()) return wrong("a recovery removes no node");
  for (auto node : r.removed)
    PESSOA_CHECK(check_removable(*this, node));
  auto removed = [&](auto& entry) { return contains(r.removed, entry.first); };
  if (std::all_of(nodes_.begin(), nodes_.end(), removed)) return wrong("a recovery leaves no node");
  std::erase_if(nodes_, removed);
  recovery_ = r;
  founders_ = 0;
  return {};
}

result<void> metadata_image::take(const feature_level_raised& r, metadata_index) {
  if (r.level <= feature_level_) return wrong("feature level ", r.level, " follows level ", feature_level_);
  // In one step with the level, so that no topic's retention changes at any index. A snapshot has the level before its topics.
  if (r.level >= level_with_safe_defaults)
    for (auto& [id, topic] : topics_)
      topic.config = with_implied_retention(topic.name, std::move(topic.config), feature_level_);
  feature_level_ = r.level;
  return {};
}

result<void> metadata_image::take(const producer_ids_allocated& r, metadata_index) {
  if (!find_node(r.node)) return wrong("producer ids for node ", r.node, ", which is unknown");
  if (r.next <= next_producer_id_) {
    return wrong("producer ids up to ", r.next, " are handed out again, ", next_producer_id_, " is the next");
  }
  PESSOA_PROBE("producer_ids_allocated");
  next_producer_id_ = r.next;
  return {};
}

// -- topics ---

result<void> metadata_image::check(const partition_state& partition) const {
  auto &replicas = partition.replicas, &isr = partition.isr;
  auto leader = partition.leader;
  if (replicas.empty()) return wrong("it has no replica");
  for (auto node : replicas) {
    if (!find_node(node)) return wrong("node ", node, " is unknown");
  }
  if (has_repetition(replicas)) return wrong("a node is named twice");
  if (has_repetition(isr)) return wrong("a node is in sync twice");
  for (auto node : isr) {
    if (!contains(replicas, node)) return wrong("node ", node, " is in sync and no replica");
  }
  if (leader != node_id{-1} && !contains(isr, leader)) return wrong("its leader ", leader, " is not in sync");
  if (partition.min_in_sync < 1 || static_cast<size_t>(partition.min_in_sync) > replicas.size())
    return wrong("of ", replicas.size(), " replicas ", partition.min_in_sync, " must be in sync");
  for (auto node : partition.eligible)
    if (!contains(replicas, node) || contains(isr, node))
      return wrong("node ", node, " is eligible, and in sync or no replica");
  for (auto node : partition.suspect)
    if (!contains(partition.eligible, node)) return wrong("node ", node, " is suspect, and not eligible");
  for (auto node : partition.stale)
    if (!contains(partition.suspect, node)) return wrong("node ", node, " is stale, and not suspect");
  for (auto node : partition.adding)
    if (!find_node(node) || contains(replicas, node))
      return wrong("node ", node, " is to come, and unknown or there");
  for (auto node : partition.removing)
    if (!contains(replicas, node)) return wrong("node ", node, " is to go, and no replica");
  for (auto node : partition.target)
    if (!find_node(node)) return wrong("node ", node, " is in the target, and unknown");
  if (has_repetition(partition.target)) return wrong("a node is in the target twice");
  if (partition.target.empty() != (partition.reason == move_reason::none))
    return wrong("it has a target without a reason, or a reason without a target");
  return {};
}

void metadata_image::count(std::span<const partition_state> partitions, bool come) {
  auto change = [this, come](node_id node, size_t node_load::*number) {
    auto& load = loads_[node];
    come ? ++(load.*number) : --(load.*number);
    if (load == node_load{}) loads_.erase(node); // equal states have equal images
  };
  for (auto& partition : partitions) {
    if (partition.leader != node_id{-1}) change(partition.leader, &node_load::leaders);
    for (auto* nodes : {&partition.replicas, &partition.adding})
      for (auto node : *nodes)
        change(node, &node_load::replicas);
  }
}

node_load metadata_image::load(node_id node) const {
  auto found = loads_.find(node);
  return found == loads_.end() ? node_load{} : found->second;
}

result<std::vector<partition_state>>
metadata_image::first_states(const std::vector<partition_assignment>& wanted,
                             const topic_config& settings) const {
  std::vector<partition_state> out;
  out.reserve(wanted.size());
  for (auto& assignment : wanted) {
    out.push_back(first_state(assignment, settings));
    PESSOA_CHECK(check(out.back()));
  }
  return out;
}

result<void> metadata_image::take(const topic_created& r, metadata_index) {
  if (r.topic.is_nil()) return wrong("topic ", pessoa::quoted(r.name), " has no id");
  if (find(r.topic)) return wrong("topic id ", r.topic, " exists");
  if (find(r.name)) return wrong("topic ", pessoa::quoted(r.name), " exists");
  PESSOA_CHECK(check_topic_name(r.name));
  if (r.wanted_replicas < 1)
    return wrong("topic ", pessoa::quoted(r.name), " wants ", r.wanted_replicas, " replicas");
  if (r.partitions.empty() || r.partitions.size() > static_cast<size_t>(partitions_per_topic_max)) {
    return wrong("topic ", pessoa::quoted(r.name), " has ", r.partitions.size(), " partitions");
  }
  PESSOA_TRY(auto settings,
             settings_in_force(r.name, with_implied_retention(r.name, r.config, feature_level_)));
  settings.note_partitions(r.partitions.size());
  PESSOA_TRY(auto partitions, first_states(r.partitions, settings));
  count(partitions, true);
  topics_.emplace(r.topic, topic_state{r.topic, r.name, r.wanted_replicas, r.config, settings,
                                       std::move(partitions), r.restore});
  names_.emplace(r.name, r.topic);
  // An interrupted restore may have created it before.
  if (!r.restore.archived.archive.is_nil())
    std::erase_if(deleted_, [&](const topic_deleted& deleted) { return deleted.topic == r.topic; });
  return {};
}

result<void> metadata_image::take(const partition_resumed& r, metadata_index /*index*/) {
  if (find(r.key) == nullptr) return wrong(to_string(r.key), " is resumed and does not exist");
  auto& origins = topics_.at(r.key.topic).restore.archived.partitions;
  const auto index = static_cast<size_t>(r.key.index.value());
  if (origins.size() <= index) origins.resize(index + 1);
  origins[index] = r.origin;
  return {};
}

result<void> metadata_image::take(const origins_changed& r, metadata_index /*index*/) {
  const auto found = topics_.find(r.topic);
  if (found == topics_.end()) return wrong("topic ", r.topic, " gets origins and does not exist");
  auto& mark = found->second.restore;
  if (!mark.mirror || !mark.running) return wrong("topic ", r.topic, " gets origins and is no mirror");
  mark.origins = r.origins;
  return {};
}

result<void> metadata_image::take(const columns_published& r, metadata_index /*index*/) {
  const auto found = topics_.find(r.topic);
  if (found == topics_.end()) return wrong("topic ", r.topic, " gets a description and does not exist");
  found->second.columns = shared_columns{r.columns};
  return {};
}

result<void> metadata_image::take(const ownership_changed& r, metadata_index /*index*/) {
  const auto found = topics_.find(r.topic);
  if (found == topics_.end()) return wrong("topic ", r.topic, " gets an owner and does not exist");
  found->second.settings.note_ownership(found->second.name, r.ownership);
  return {};
}

result<void> metadata_image::take(const compaction_requested& r, metadata_index /*index*/) {
  const auto found = topics_.find(r.topic);
  if (found == topics_.end()) return wrong("topic ", r.topic, " is to be compacted and does not exist");
  found->second.settings.compaction = r.request;
  return {};
}

result<void> metadata_image::take(const topic_restored& r, metadata_index) {
  auto found = topics_.find(r.topic);
  if (found == topics_.end()) return wrong("topic ", r.topic, " is restored and does not exist");
  found->second.restore.running = false;
  return {};
}

result<void> metadata_image::take(const topic_deleted& r, metadata_index) {
  auto found = topics_.find(r.topic);
  if (found == topics_.end()) return wrong("topic ", r.topic, " is deleted and does not exist");
  names_.erase(found->second.name);
  count(found->second.partitions, false);
  const auto newest = std::ranges::max_element(found->second.partitions, {}, &partition_state::epoch);
  remember_deleted({r.topic, hash_of_name(found->second.name), newest->epoch});
  topics_.erase(found);
  for (auto& [id, hold] : holds_)
    hold.topics.erase(r.topic);
  std::erase_if(losses_, [&](auto& loss) { return loss.key.topic == r.topic; });
  return {};
}

void metadata_image::remember_deleted(const topic_deleted& deleted) {
  constexpr size_t deleted_max = 10'000;
  deleted_.push_back(deleted);
  if (deleted_.size() > deleted_max) deleted_.pop_front();
}

bool metadata_image::was_deleted(const topic_id& id) const {
  return std::ranges::find(deleted_, id, &topic_deleted::topic) != deleted_.end();
}

leader_epoch metadata_image::last_epoch_of_deleted(std::string_view name) const {
  const auto hash = hash_of_name(name);
  auto last = no_epoch;
  for (const auto& deleted : deleted_)
    if (deleted.name_hash == hash) last = std::max(last, deleted.last_epoch);
  return last;
}

result<void> metadata_image::take(const topic_config_changed& r, metadata_index) {
  auto found = topics_.find(r.topic);
  if (found == topics_.end()) return wrong("topic ", r.topic, " is configured and does not exist");
  const auto& name = found->second.name;
  PESSOA_TRY(auto settings, settings_in_force(name, with_implied_retention(name, r.config, feature_level_)));
  settings.held_for_backup = found->second.settings.held_for_backup;
  settings.compaction = found->second.settings.compaction;
  settings.note_ownership(found->second.name, found->second.settings.ownership);
  settings.note_partitions(found->second.partitions.size());
  found->second.config = r.config;
  found->second.settings = settings;
  return {};
}

result<void> metadata_image::take(const partitions_added& r, metadata_index) {
  auto found = topics_.find(r.topic);
  if (found == topics_.end()) return wrong("topic ", r.topic, " gets partitions and does not exist");
  auto& partitions = found->second.partitions;
  if (r.added.empty() || r.added.size() > static_cast<size_t>(partitions_per_topic_max) - partitions.size()) {
    return wrong("topic ", r.topic, " with ", partitions.size(), " partitions gets ", r.added.size(),
                 " more");
  }
  PESSOA_TRY(auto added, first_states(r.added, found->second.settings));
  count(added, true);
  partitions.insert(partitions.end(), added.begin(), added.end());
  return {};
}

result<partition_state*> metadata_image::partition_of(const partition_changed& r) {
  auto found = topics_.find(r.topic);
  if (found == topics_.end()) return wrong("topic ", r.topic, " changes and does not exist");
  auto& partitions = found->second.partitions;
  if (r.partition < partition_id{0} || static_cast<size_t>(r.partition.value()) >= partitions.size()) {
    return wrong("partition ", r.partition, " of topic ", r.topic, " changes, it has ", partitions.size());
  }
  return &partitions[static_cast<size_t>(r.partition.value())];
}

result<void> metadata_image::replace(partition_state& now, partition_state next) {
  PESSOA_CHECK(check(next));
  count({&now, 1}, false);
  now = std::move(next);
  count({&now, 1}, true);
  return {};
}

result<void> metadata_image::take(const partition_changed& r, metadata_index) {
  PESSOA_TRY(auto* found, partition_of(r));
  auto& now = *found;
  const auto where = [&r] { return to_string(partition_key{r.topic, r.partition}); };
  if (r.epoch < now.epoch) return wrong(where(), " goes back from epoch ", now.epoch, " to ", r.epoch);
  if (r.epoch == now.epoch && r.leader != now.leader) {
    return wrong(where(), " has leaders ", now.leader, " and ", r.leader, " in epoch ", r.epoch);
  }
  // Records of format version 1 say neither: each was a change of its own, under the topic's settings.
  bool says_all = r.min_in_sync > 0;
  if (says_all && r.partition_epoch <= now.partition_epoch)
    return wrong(where(), " goes from partition epoch ", now.partition_epoch, " to ", r.partition_epoch);
  auto next = state_of(r);
  if (!says_all) {
    next.partition_epoch = now.partition_epoch + 1;
    next.min_in_sync = effective_min_in_sync(topics_.at(r.topic).settings, r.replicas.size());
  }
  if (auto replaced = replace(now, std::move(next)); !replaced)
    return wrong(where(), ": ", replaced.error().message);
  return {};
}

result<void> metadata_image::take(const partitions_changed& r, metadata_index /*index*/) {
  const partition_key* last = nullptr;
  for (const auto& [key, delta] : r.entries) {
    const auto* partition = find(key);
    if (partition == nullptr) return wrong(to_string(key), " changes and does not exist");
    if (last != nullptr && key <= *last) return wrong(to_string(key), " changes out of order, or twice");
    if (const auto* why = find_contradiction(*partition, delta)) return wrong(to_string(key), ": ", why);
    last = &key;
  }
  for (const auto& [key, delta] : r.entries) {
    auto& partition = topics_.at(key.topic).partitions[static_cast<size_t>(key.index.value())];
    // A leader has a replica, so its node stays in the map.
    if (partition.leader != node_id{-1}) --loads_.at(partition.leader).leaders;
    apply_delta(partition, delta);
    if (partition.leader != node_id{-1}) ++loads_.at(partition.leader).leaders;
  }
  return {};
}

// -- digest ---

uint64_t metadata_image::digest() const {
  fnv out;
  out.add(last_.value());
  out.add(cluster_);
  out.add(cluster_name_);
  if (founders_ != 0) out.add(founders_);
  out.add(feature_level_);
  out.add(next_producer_id_.value());
  out.add(next_node_id_.value());
  for (auto* list : {&voters_.voters, &voters_.leaving}) {
    out.add(static_cast<int64_t>(list->size()));
    for (auto& each : *list) {
      out.add(each.node.value());
      out.add(each.directory);
    }
  }
  out.add(static_cast<int64_t>(nodes_.size()));
  for (auto& [id, node] : nodes_) {
    auto& r = node.registration;
    out.add(id.value());
    out.add(node.life.value());
    out.add(node.fenced ? 1 : 0);
    out.add(node.left ? 1 : 0);
    out.add(static_cast<int64_t>(r.process));
    out.add(r.directory);
    for (auto* text : {&r.rpc, &r.peer, &r.kafka, &r.http, &r.rack, &r.version})
      out.add(*text);
    for (auto& [name, address] : r.kafka_listeners) {
      out.add(name);
      out.add(address);
    }
    if (feature_level_ < level_with_history) continue; // its snapshots lack the rest
    out.add(static_cast<int64_t>(r.starts));
    auto& marks = node.marks;
    for (bool mark : {marks.low, marks.full, marks.diverged, marks.lost, marks.drained, marks.leaving,
                      marks.lower_replicas})
      out.add(mark ? 1 : 0);
    out.add(marks.kept_until.value());
  }
  out.add(static_cast<int64_t>(topics_.size()));
  for (auto& [id, topic] : topics_) {
    out.add(id);
    out.add(topic.name);
    out.add(topic.wanted_replicas);
    if (topic.restore.source != 0) {
      out.add(static_cast<int64_t>(topic.restore.source));
      out.add(topic.restore.running ? 1 : 0);
      if (topic.restore.mirror) out.add(1);
    }
    for (const auto& origin : topic.restore.archived.partitions)
      out.add(origin.end.value());
    for (const auto& origin : topic.restore.origins) {
      out.add(origin.topic);
      out.add(origin.cut);
    }
    if (!topic.columns.empty()) out.add(static_cast<int64_t>(topic.columns.digest()));
    if (const auto& ownership = topic.settings.ownership; ownership.committed_only) {
      out.add(ownership.owner);
      out.add(ownership.unchecked ? 1 : 0);
    }
    out.add(static_cast<int64_t>(topic.config.size()));
    for (auto& [key, value] : topic.config) {
      out.add(key);
      out.add(value);
    }
    out.add(static_cast<int64_t>(topic.partitions.size()));
    for (auto& partition : topic.partitions) {
      out.add(partition.leader.value());
      out.add(partition.epoch.value());
      out.add(partition.replicas);
      out.add(partition.isr);
      out.add(partition.partition_epoch);
      out.add(partition.min_in_sync);
      for (auto* nodes : {&partition.eligible, &partition.suspect, &partition.adding, &partition.removing})
        out.add(*nodes);
      if (!partition.stale.empty()) out.add(partition.stale);
      if (partition.target.empty() && !partition.pinned) continue;
      out.add(partition.target);
      out.add(2 * static_cast<int64_t>(partition.reason) + (partition.pinned ? 1 : 0));
    }
  }
  out.add(static_cast<int64_t>(deleted_.size()));
  for (const auto& deleted : deleted_)
    out.add(deleted.topic);
  if (!recovery_.removed.empty()) { // other images keep the digest of earlier releases
    out.add(recovery_.removed);
    out.add(recovery_.acknowledged ? 1 : 0);
  }
  if (!removed_nodes_.empty()) out.add(removed_nodes_);
  for (auto& [name, account] : access()->users) {
    out.add(name);
    out.add(account.admin ? 1 : 0);
    for (auto& verifier : account.verifiers)
      out.add(verifier.salt);
  }
  for (auto& rule : access()->rules)
    out.add(to_string(rule));
  for (const auto& [key, rate] : access()->quotas)
    out.add(to_string(key) + std::to_string(rate));
  if (access()->mode != security_mode::none) out.add(static_cast<int64_t>(access()->mode));
  if (access()->relaxed) out.add(1);
  if (move_settings_ != moves_configured{}) {
    out.add(move_settings_.paused ? 1 : 0);
    out.add(static_cast<int64_t>(move_settings_.bytes_per_second));
  }
  for (const auto& [id, hold] : holds_) {
    out.add(id.value());
    for (const auto& topic : hold.topics)
      out.add(topic);
  }
  if (!bucket_.archive.is_nil()) {
    out.add(bucket_.archive);
    out.add(bucket_.bucket);
    out.add(bucket_.former);
    out.add((bucket_.restoring ? 1 : 0) + (bucket_.rehearsal ? 2 : 0) + (bucket_.inherited ? 4 : 0));
  }
  for (auto& term : history_.terms()) {
    out.add(term.index.value());
    out.add(static_cast<int64_t>(term.nonce));
  }
  for (auto& loss : losses_) {
    out.add(loss.key.topic);
    for (auto number : {int64_t{loss.key.index.value()}, loss.from.value(), loss.end.value(),
                        int64_t{loss.kept_by.value()}})
      out.add(number);
    if (loss.in_bucket) out.add(1);
  }
  return out.value();
}

} // namespace pessoa::protocol
