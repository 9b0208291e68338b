#include "protocol/metadata/maintenance_rules.hpp"

#include "protocol/metadata/loss_remedies.hpp"
#include "protocol/metadata/pending_copies.hpp"
#include "schema/base/joined.hpp"
#include "schema/probes.hpp"

#include <algorithm>

namespace pessoa::protocol {

namespace {

constexpr int64_t keep_ms_max = int64_t{365} * 24 * 3600 * 1000;

// Sentences about single partitions: the first few, then a count of the others.
class partition_sentences {
public:
  void add(const topic_state& topic, size_t index, const std::string& text) {
    if (++count_ <= named_max) named_.push_back(partition_name(topic, index) + text);
  }
  void append_to(std::vector<std::string>& out) const {
    out.insert(out.end(), named_.begin(), named_.end());
    if (count_ > named_max) out.push_back(joined("likewise ", count_ - named_max, " more partitions"));
  }

private:
  static constexpr size_t named_max = 5;
  std::vector<std::string> named_;
  size_t count_ = 0;
};

result<void> check_nodes(const std::vector<node_id>& nodes, const metadata_image& image) {
  if (nodes.empty()) return error{ec::invalid_argument, "no node is named"};
  for (auto id : nodes) {
    if (image.find_node(id) == nullptr)
      return error{ec::unknown_node, contains(image.removed_nodes(), id)
                                         ? joined("node ", id, " has been removed from the cluster")
                                         : joined("the cluster has no node ", id)};
    if (std::ranges::count(nodes, id) > 1)
      return error{ec::invalid_argument, joined("node ", id, " is named twice")};
  }
  return {};
}

bool has_any(const std::vector<node_id>& list, const std::vector<node_id>& nodes) {
  return std::ranges::find_first_of(list, nodes) != list.end();
}

void check_voters(const std::vector<node_id>& stopping, const std::vector<node_id>& stopped,
                  const quorum_state& quorum, std::vector<std::string>& obstacles) {
  // A voter that is a few entries behind is as good as the others a moment later.
  constexpr int64_t lag_max = 1000;
  size_t voters = 0, left = 0;
  bool concerned = false;
  for (const auto& member : quorum.members) {
    if (!member.voter) continue;
    ++voters;
    concerned = concerned || contains(stopping, member.node);
    if (!contains(stopped, member.node) && member.log_end > offset{0}
        && quorum.committed_end - member.log_end <= lag_max)
      ++left;
  }
  if (concerned && 2 * left <= voters)
    obstacles.push_back(joined(left, " of ", voters,
                               " voters would be up and caught up, and a controller needs ", voters / 2 + 1));
}

result<void> check_enough_nodes(const remove_nodes_request& request, const metadata_image& image) {
  size_t left = 0, up = 0;
  for (const auto& [id, node] : image.nodes()) {
    if (node.marks.leaving || node.marks.lost || contains(request.nodes, id)) continue;
    ++left;
    if (!node.fenced) ++up;
  }
  if (up == 0)
    return error{ec::node_needed, "no node that is up would be left: remove fewer nodes, or add one first"};
  if (request.lower_replicas) return {};
  for (const auto& [name, id] : image.topic_names())
    for (const auto& partition : image.find(id)->partitions)
      if (const auto& replicas = final_replicas(partition);
          replicas.size() > left && has_any(replicas, request.nodes))
        return error{ec::node_needed, joined("topic ", pessoa::quoted(name), " has ", replicas.size(),
                                             " replicas, and ", left, left == 1 ? " node" : " nodes",
                                             " would be left: add nodes first, or pass --lower-replicas")};
  return {};
}

bool is_targeted(node_id node, const metadata_image& image) {
  for (const auto& [id, topic] : image.topics())
    for (const auto& partition : topic.partitions)
      if (contains(partition.target, node)) return true;
  return false;
}

} // namespace

result<operator_decision> check_stop(const std::vector<node_id>& nodes, const metadata_image& image,
                                     const quorum_state& quorum) {
  PESSOA_CHECK(check_nodes(nodes, image));
  std::vector<node_id> drained, stopped = nodes;
  for (const auto& [id, node] : image.nodes()) {
    if (node.marks.drained && !contains(nodes, id)) drained.push_back(id);
    if (node.marks.drained || node.fenced) stopped.push_back(id);
  }
  // A replaced node stays in the in-sync sets until it is fenced, but its records are gone.
  const auto running = predecessors_of_running(image.nodes());
  for (const auto& [id, predecessors] : running)
    stopped.insert(stopped.end(), predecessors.begin(), predecessors.end());
  operator_decision out;
  check_voters(nodes, stopped, quorum, out.obstacles);
  partition_sentences too_few, copied, single;
  for (const auto& [name, id] : image.topic_names()) {
    const auto& topic = *image.find(id);
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      const auto& partition = topic.partitions[i];
      // Without a leader nothing is copied, so waiting would not help.
      if (const auto copying =
              copying_nodes({partition.replicas, partition.isr, partition.target, partition.adding}, running);
          !copying.empty() && partition.leader != node_id{-1}
          && (has_any(copying, nodes) || has_any(partition.isr, nodes)))
        copied.add(topic, i, ": " + describe_copies(copying));
      if (!has_any(partition.replicas, nodes)) continue;
      auto left =
          std::ranges::count_if(partition.isr, [&](node_id node) { return !contains(stopped, node); });
      if (partition.replicas.size() == 1)
        single.add(topic, i, " has a single replica, and is offline while its node is down");
      else if (left < partition.min_in_sync)
        too_few.add(topic, i, joined(" would have ", left, " in sync, and needs ", partition.min_in_sync));
    }
  }
  too_few.append_to(out.obstacles);
  copied.append_to(out.obstacles);
  single.append_to(out.notes);
  if (!out.obstacles.empty() && !drained.empty())
    out.obstacles.push_back("drained, and counted as stopped: " + node_names(drained));
  return out;
}

result<operator_decision> drain_node(const drain_node_request& request, const metadata_image& image,
                                     const quorum_state& quorum, timestamp now) {
  PESSOA_CHECK(check_nodes({request.node}, image));
  if (request.keep_ms < 0 || request.keep_ms > keep_ms_max)
    return error{ec::invalid_argument, "a drained node is kept for 0 to 365 days"};
  const auto& before = image.find_node(request.node)->marks;
  operator_decision out;
  if (request.drain && !before.drained) {
    PESSOA_TRY(out, check_stop({request.node}, image, quorum));
    if (!out.obstacles.empty() && !request.force) {
      auto text = joined("node ", request.node, " cannot stop: ");
      for (const auto& obstacle : out.obstacles)
        text += obstacle + "; ";
      return error{ec::node_needed, text + "wait with 'pessoa node can-stop -e', or pass --force"};
    }
  }
  auto marks = before;
  marks.drained = request.drain;
  marks.kept_until = request.drain && request.keep_ms > 0 ? now + request.keep_ms : no_timestamp;
  if (marks != before) out.records.emplace_back(node_marked{request.node, marks});
  return out;
}

result<operator_decision> remove_nodes(remove_nodes_request request, const metadata_image& image) {
  operator_decision out;
  for (const auto id : image.removed_nodes())
    if (!request.cancel && std::erase(request.nodes, id) > 0)
      out.notes.push_back(joined("node ", id, " has been removed already"));
  if (request.nodes.empty() && !out.notes.empty()) return out;
  PESSOA_CHECK(check_nodes(request.nodes, image));
  if (!request.cancel) PESSOA_CHECK(check_enough_nodes(request, image));
  for (auto id : request.nodes) {
    const auto& before = image.find_node(id)->marks;
    auto marks = before;
    marks.leaving = !request.cancel;
    marks.lower_replicas = marks.leaving && (request.lower_replicas || before.lower_replicas);
    if (marks != before) out.records.emplace_back(node_marked{id, marks});
  }
  if (request.cancel) return out;
  partition_sentences leaderless;
  for (const auto& [name, id] : image.topic_names()) {
    const auto& topic = *image.find(id);
    for (size_t i = 0; i < topic.partitions.size(); ++i)
      if (const auto& partition = topic.partitions[i];
          partition.leader == node_id{-1} && has_any(partition.replicas, request.nodes))
        leaderless.add(
            topic, i,
            joined(" has no leader, so the removal waits: start ",
                   node_names(partition.eligible.empty() ? partition.replicas : partition.eligible), ", or ",
                   loss_remedies(name, i, topic.settings, image.bucket())));
  }
  leaderless.append_to(out.notes);
  return out;
}

bool replaces(const node_state& newer, const node_state& older) {
  return replaces(newer.registration, older.registration);
}

metadata_records mark_lost(const metadata_image& image, const std::set<node_id>& overdue) {
  metadata_records out;
  for (const auto& entry : image.nodes()) {
    const auto& node = entry.second;
    if (!node.fenced || node.marks.lost) continue;
    auto takes_its_place = [&](auto& other) { return !other.second.fenced && replaces(other.second, node); };
    if (!overdue.contains(entry.first) && std::ranges::none_of(image.nodes(), takes_its_place)) continue;
    auto marks = node.marks;
    marks.lost = true;
    out.emplace_back(node_marked{entry.first, marks});
  }
  return out;
}

bool awaits_removal(const node_state& node, const metadata_image& image) {
  // A member that has restarted may only have swapped addresses with a stopped one.
  const auto has_joined_in_its_place = [&node](const auto& other) {
    return !other.second.fenced && other.second.registration.starts <= 1 && replaces(other.second, node);
  };
  const bool is_replaced = node.marks.lost && std::ranges::any_of(image.nodes(), has_joined_in_its_place);
  return node.marks.leaving || is_replaced;
}

metadata_records release_nodes(const metadata_image& image, const std::set<node_id>& emptied) {
  metadata_records out;
  const auto& voters = image.voters();
  for (auto id : emptied) {
    const auto* node = image.find_node(id);
    if (node == nullptr || !awaits_removal(*node, image) || image.load(id).replicas > 0
        || is_targeted(id, image))
      continue;
    // The first node votes as long as no record names the voters.
    const bool votes = voters.voters.empty()
                           ? id == node_id{1}
                           : std::ranges::count(voters.voters, id, &voter::node) > 0
                                 || std::ranges::count(voters.leaving, id, &voter::node) > 0;
    if (votes) continue;
    PESSOA_PROBE("node_removed");
    out.emplace_back(node_removed{id});
  }
  return out;
}

} // namespace pessoa::protocol
