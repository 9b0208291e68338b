#include "protocol/metadata/election_rules.hpp"

#include "protocol/metadata/loss_remedies.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/shell_word.hpp"

#include <algorithm>
#include <tuple>

namespace pessoa::protocol {

namespace {

using reported_logs = std::map<node_id, log_tip>;

result<operator_decision> elect_preferred(const topic_state& topic, size_t index,
                                          const living_nodes& living) {
  const auto& now = topic.partitions[index];
  const auto preferred = now.replicas.front();
  const auto name = partition_name(topic, index);
  if (now.leader == preferred)
    return error{ec::election_not_needed, joined(name, " is led by its preferred replica, node ", preferred)};
  partition_draft draft{topic, index, living};
  if (living.is_drained(preferred) || !draft.elect(preferred))
    return error{ec::preferred_leader_not_available,
                 joined("node ", preferred, ", the preferred replica of ", name, ", is ",
                        living.is_drained(preferred) ? "drained" : "not in sync")};
  return operator_decision{{draft.record()}, {}, {}};
}

// A node without a replica may lead only when every replica is down.
result<node_id> choose_unclean(node_id named, const std::string& name, const partition_state& now,
                               const reported_logs& logs, const living_nodes& living,
                               const std::string& rather) {
  auto refuse = [](const auto&... why) { return error{ec::eligible_leader_not_available, joined(why...)}; };
  for (auto node : now.replicas)
    if (living(node) && !logs.contains(node) && (named == node || named == node_id{-1}))
      return refuse("node ", node, " has not reported its log of ", name,
                    " yet: try again in a moment, or name another node with --node");
  if (named == node_id{-1}) {
    if (logs.empty())
      return refuse("no replica of ", name, " is up; ", rather, rather.empty() ? "" : "; ",
                    "to begin the partition again without its records, name a node with --node");
    return std::ranges::max_element(logs, {}, [](auto& entry) { return entry.second; })->first;
  }
  if (!living(named)) return refuse("node ", named, " is down");
  if (!logs.contains(named) && !logs.empty())
    return refuse("node ", named, " has no replica of ", name, ", and node ", logs.begin()->first,
                  " has one");
  return named;
}

std::vector<std::string> describe_logs(const partition_state& now, const reported_logs& logs) {
  std::vector<std::string> out;
  for (const auto& [node, tip] : logs)
    out.push_back(joined("node ", node, ": its log ends at offset ", tip.end, ", in epoch ", tip.last_epoch));
  for (auto node : now.replicas)
    if (!logs.contains(node))
      out.push_back(joined("node ", node, ": its log is unknown",
                           contains(now.eligible, node) ? ", and had all committed records" : ""));
  return out;
}

// A log begins at its origin only when it is created, so the node must have no copy.
result<node_id> choose_to_resume(node_id named, const std::string& name, const partition_state& now,
                                 const metadata_image& image, const living_nodes& living) {
  const auto has_copy = [&](node_id node) {
    return contains(now.replicas, node) || contains(now.adding, node);
  };
  if (named != node_id{-1}) {
    if (living(named) && !has_copy(named)) return named;
    return error{ec::eligible_leader_not_available,
                 joined("node ", named, living(named) ? " has a replica of " + name : " is down",
                        ": name another node, or leave --node out")};
  }
  std::vector<std::tuple<bool, size_t, node_id>> nodes;
  for (const auto& [id, node] : image.nodes())
    if (living(id) && !has_copy(id))
      nodes.emplace_back(node.marks.leaving || node.marks.drained || node.marks.full, image.load(id).replicas,
                         id);
  if (nodes.empty())
    return error{ec::eligible_leader_not_available,
                 joined("every node that is up has a replica of ", name, ": add a node")};
  return std::get<node_id>(std::ranges::min(nodes));
}

result<operator_decision> resume_from_bucket(const elect_leader_request& request, const topic_state& topic,
                                             const reported_logs& logs, const metadata_image& image,
                                             const living_nodes& living) {
  const auto index = static_cast<size_t>(request.partition.value());
  const auto& now = topic.partitions[index];
  const auto name = partition_name(topic, index);
  const auto& origin = *request.origin;
  if (image.bucket().rehearsal || topic.restore.awaits_archive())
    return error{ec::invalid_argument, joined("the objects of ", name, " belong to another cluster")};
  auto newest = origin.writer_epoch;
  for (const auto node : now.replicas) {
    const auto log = logs.find(node);
    if (log == logs.end() && living(node))
      return error{ec::eligible_leader_not_available, joined("node ", node, " has not reported its log of ",
                                                             name, " yet: try again in a moment")};
    if (log == logs.end()) continue;
    if (log->second.end >= origin.end)
      return error{ec::eligible_leader_not_available,
                   joined("the log of ", name, " on node ", node, " ends at offset ", log->second.end,
                          ", and the bucket has no more: use --unclean instead")};
    newest = std::max(newest, log->second.last_epoch);
  }
  PESSOA_TRY(const auto leader, choose_to_resume(request.node, name, now, image, living));
  partition_draft draft{topic, index, living};
  draft.elect_unclean(leader, {origin.last_epoch, origin.end}, newest);
  const partition_key key{topic.id, request.partition};
  operator_decision out{{partition_resumed{key, origin}, draft.record(), records_lost{key, origin.end}},
                        {},
                        describe_logs(now, logs)};
  out.notes.push_back(joined("with node ", leader, " as the leader, ", name,
                             " keeps the records that the bucket has, from offset ", origin.start,
                             " to below ", origin.end,
                             "; later ones are lost, and a replica that returns sets them aside"));
  return out;
}

result<operator_decision> end_wait(const topic_state& topic, size_t index, const metadata_image& image,
                                   const living_nodes& living, const std::set<node_id>& up,
                                   const candidates& said) {
  const auto& now = topic.partitions[index];
  const auto name = partition_name(topic, index);
  const partition_key key{topic.id, partition_id{static_cast<int32_t>(index)}};
  if (const auto best = said.best(key, now, image, up, candidates::patience::none))
    if (auto records = elect_chosen({topic, index, living}, *best); !records.empty())
      return operator_decision{std::move(records), {}, {}};
  const auto logs = said.reported(key, image, up);
  const auto is_starting = [&](node_id node) { return living(node) && !logs.contains(node); };
  if (!now.isr.empty() || std::ranges::any_of(now.replicas, is_starting))
    return error{ec::leader_not_available, joined("the replicas of ", name, " have not all reported yet")};
  return error{
      ec::eligible_leader_not_available,
      joined("no replica of ", name,
             " that is up has all its records: start the others, or accept "
             "the loss with ",
             cited(command_for("topic elect", topic.name, "-p", std::to_string(index), "--unclean")))};
}

} // namespace

metadata_records elect_chosen(partition_draft draft, const candidates::choice& chosen) {
  if (!draft.elect_best(chosen.leader, chosen.newest_epoch)) return {};
  if (chosen.doubt) draft.note_doubt(chosen.doubt->elected, chosen.doubt->all_up_to);
  metadata_records out{draft.record()};
  if (chosen.loss) out.emplace_back(*chosen.loss);
  return out;
}

result<operator_decision> elect_leader(const elect_leader_request& request, const metadata_image& image,
                                       const living_nodes& living, const candidates& said) {
  PESSOA_TRY(const auto* topic, topic_with(request.topic, request.partition, image));
  const auto index = static_cast<size_t>(request.partition.value());
  if (!request.unclean && !request.ends_wait) return elect_preferred(*topic, index, living);

  const auto& now = topic->partitions[index];
  const auto name = partition_name(*topic, index);
  if (now.leader != node_id{-1})
    return error{ec::election_not_needed, joined(name, " has a leader, node ", now.leader)};
  if (request.node != node_id{-1} && image.find_node(request.node) == nullptr)
    return error{ec::unknown_node, joined("the cluster has no node ", request.node)};
  partition_draft draft{*topic, index, living};
  if (draft.elect_any())
    return operator_decision{{draft.record()}, {}, {"a replica with all records can lead"}};

  std::set<node_id> up;
  for (const auto& [id, node] : image.nodes())
    if (living(id)) up.insert(id);
  if (request.ends_wait) return end_wait(*topic, index, image, living, up, said);
  const partition_key key{topic->id, request.partition};
  const auto logs = said.reported(key, image, up);
  if (request.origin) return resume_from_bucket(request, *topic, logs, image, living);
  const auto rather = logs.empty() ? bucket_remedy(topic->name, index, topic->settings, image.bucket()) : "";
  PESSOA_TRY(const auto leader, choose_unclean(request.node, name, now, logs, living, rather));
  auto newest = no_epoch;
  for (const auto& [node, tip] : logs)
    newest = std::max(newest, tip.last_epoch);
  const auto elected = logs.contains(leader) ? logs.at(leader) : log_tip{};
  const auto end = elected.end;
  draft.elect_unclean(leader, elected, newest);
  operator_decision out{{draft.record(), records_lost{key, end}}, {}, describe_logs(now, logs)};
  out.notes.push_back(joined("with node ", leader, " as the leader of ", name, ", records from offset ", end,
                             " on may be lost; a replica that returns sets them aside"));
  if (!rather.empty())
    out.notes.insert(out.notes.begin(),
                     request.validate_only
                         ? "this election would also give up the records in the bucket. Instead, " + rather
                         : "the partition's objects in the bucket are abandoned");
  return out;
}

} // namespace pessoa::protocol
