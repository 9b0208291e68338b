#include "protocol/metadata/in_sync_rules.hpp"

#include "protocol/metadata/partition_draft.hpp"
#include "schema/base/joined.hpp"
#include "schema/probes.hpp"

#include <algorithm>

namespace pessoa::protocol {

namespace {

struct place_of_partition {
  const topic_state* topic;
  size_t index;
  [[nodiscard]] const partition_state& state() const { return topic->partitions[index]; }
};

result<place_of_partition> find(const partition_key& key, const metadata_image& image) {
  auto* topic = image.find(key.topic);
  if (topic == nullptr)
    return error{ec::unknown_topic_id, joined("there is no topic with the id ", key.topic)};
  if (key.index < partition_id{0} || static_cast<size_t>(key.index.value()) >= topic->partitions.size())
    return error{ec::unknown_partition,
                 joined("topic ", pessoa::quoted(topic->name), " has no partition ", key.index)};
  return place_of_partition{topic, static_cast<size_t>(key.index.value())};
}

bool lives(const member_life& member, const metadata_image& image) {
  auto* known = image.find_node(member.node);
  return known != nullptr && known->life == member.life;
}

partition_decision committed(const partition_draft& draft) {
  auto record = draft.record();
  return {{record}, record, {}};
}

// Why the set cannot be what the leader proposes; empty: it can.
std::string wrong_in(const change_in_sync_request& request, const partition_state& now,
                     const metadata_image& image) {
  living_nodes living{image};
  std::vector<node_id> members;
  for (auto& member : request.isr) {
    if (contains(members, member.node)) return joined("node ", member.node, " is named twice");
    if (!living(member.node)) return joined("node ", member.node, " is down");
    if (!lives(member, image)) return joined("node ", member.node, " was seen in an earlier incarnation");
    bool stays =
        contains(now.replicas, member.node) && !(request.swap && contains(now.removing, member.node));
    bool comes = request.swap && contains(now.adding, member.node);
    if (!stays && !comes) return joined("node ", member.node, " is no replica");
    members.push_back(member.node);
  }
  if (members.empty()) return "no replica would be in sync";
  if (!request.swap) {
    bool enough = members.size() >= static_cast<size_t>(now.min_in_sync);
    return enough || contains(members, now.leader) ? "" : "too few would be in sync without the leader";
  }
  if (now.adding.empty() && now.removing.empty()) return "no replica is being added or removed";
  for (auto node : now.adding)
    if (!contains(members, node)) return joined("node ", node, " is being added, and not in sync yet");
  if (now.adding.empty() && members.size() < in_sync_after_removal(now))
    return "too few would be left in sync";
  return "";
}

} // namespace

partition_decision change_in_sync(const change_in_sync_request& request, const metadata_image& image,
                                  const std::vector<node_id>& avoided) {
  auto found = find(request.key, image);
  if (!found) return {{}, std::nullopt, found.error()};
  auto& now = found->state();
  if (request.candidate) {
    if (request.candidate->last_epoch > peer::epoch_max)
      return {{},
              record_of(request.key, now),
              {ec::invalid_argument, joined("no log can have epoch ", request.candidate->last_epoch)}};
    if (now.leader == node_id{-1} && request.epoch == now.epoch && lives(request.leader, image))
      return {{}, record_of(request.key, now), {}};
    return {{},
            record_of(request.key, now),
            {ec::fenced_leader_epoch,
             joined("node ", request.leader.node, " cannot lead ", to_string(request.key), " in epoch ",
                    request.epoch, ": that epoch or incarnation is stale")}};
  }
  if (request.epoch != now.epoch || request.partition_epoch != now.partition_epoch
      || request.leader.node != now.leader || !lives(request.leader, image)) {
    return {{},
            record_of(request.key, now),
            {ec::fenced_leader_epoch,
             joined(to_string(request.key), " is at leader epoch ", now.epoch, " and partition epoch ",
                    now.partition_epoch, ", the proposal was made at ", request.epoch, " and ",
                    request.partition_epoch)}};
  }
  partition_draft draft{*found->topic, found->index, living_nodes{image}.avoiding(avoided)};
  if (auto why = wrong_in(request, now, image); !why.empty()) {
    auto decision = committed(draft);
    decision.refused = {ec::invalid_argument,
                        "the in-sync set of " + to_string(request.key) + " stays: " + why};
    return decision;
  }
  std::vector<node_id> isr;
  for (auto& member : request.isr)
    isr.push_back(member.node);
  std::sort(isr.begin(), isr.end());
  if (request.swap) {
    auto replicas = now.replicas.size() + now.adding.size() - now.removing.size();
    draft.swap(std::move(isr), effective_min_in_sync(found->topic->settings, replicas));
    if (now.adding.empty()) PESSOA_PROBE("replica_only_removed");
  } else if (auto first = request.isr.front().node;
             first != now.leader && std::ranges::is_permutation(isr, now.isr)) {
    // The leader reaches too few replicas. Its successor becomes the preferred one, or the partition would return.
    if (draft.elect(first)) draft.prefer(first);
  } else {
    const bool hands_over = !contains(isr, now.leader);
    draft.set_in_sync(std::move(isr));
    if (hands_over) draft.elect_any();
  }
  return committed(draft);
}

partition_decision replica_failed(const replica_failed_request& request, const metadata_image& image,
                                  const std::vector<node_id>& avoided) {
  auto found = find(request.key, image);
  if (!found) return {{}, std::nullopt, found.error()};
  auto& now = found->state();
  auto node = request.replica.node;
  if (!lives(request.replica, image))
    return {{},
            record_of(request.key, now),
            {ec::fenced_leader_epoch,
             joined("incarnation ", request.replica.life, " of node ", node, " is over")}};
  auto can_lead = [&](node_id other) { return contains(now.isr, other) || contains(now.eligible, other); };
  bool others = std::any_of(now.replicas.begin(), now.replicas.end(),
                            [&](node_id other) { return other != node && can_lead(other); });
  partition_draft draft{*found->topic, found->index, living_nodes{image}.without(node).avoiding(avoided)};
  if (can_lead(node) && others) {
    draft.lose(node);
    if (now.leader == node)
      draft.elect_any();
    else
      draft.raise_epoch(); // the leader forgets how far this copy had come
  } else if (contains(now.adding, node)) {
    draft.drop_plan();
  } else if (!can_lead(node) && now.leader != node_id{-1}) {
    draft.raise_epoch(); // an open proposal could still admit this copy, which is about to be replaced
  }
  if (!draft.changed()) return {{}, record_of(request.key, now), {}};
  return committed(draft);
}

result<metadata_records> record_loss(const record_loss_request& request, const metadata_image& image) {
  const auto& loss = request.loss;
  PESSOA_CHECK(find(loss.key, image));
  if (request.epoch != no_epoch) {
    const auto& now = *image.find(loss.key);
    if (now.leader != request.leader || now.epoch != request.epoch)
      return error{ec::fenced_leader_epoch, joined("node ", request.leader, " does not lead ",
                                                   to_string(loss.key), " in epoch ", request.epoch)};
    return metadata_records{loss};
  }
  auto& known = image.losses();
  if (std::find(known.begin(), known.end(), loss) != known.end()) return metadata_records{};
  return metadata_records{loss};
}

} // namespace pessoa::protocol
