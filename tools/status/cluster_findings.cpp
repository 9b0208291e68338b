// The findings about the nodes and the bucket.
#include "pessoa/admin.hpp"
#include "schema/access/security_status.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/units.hpp"
#include "services/reports/bucket_json.hpp"
#include "tools/status/connection_race.hpp"
#include "tools/status/examination.hpp"
#include "tools/status/next_command.hpp"

#include <algorithm>
#include <future>
#include <optional>
#include <utility>

namespace pessoa::status {

namespace {

// Health shows a node that hangs only after the controller has fenced it, so each node is asked directly. By node.
std::map<int32_t, std::string> find_silent_nodes(const examination& exam, const client::cluster_info& info) {
  const auto connected = exam.cluster.node();
  const auto deadline = std::chrono::steady_clock::now() + 2 * exam.patience();
  std::vector<std::optional<client::error>> failures(info.nodes.size());
  for_each_in_parallel(info.nodes.size(), [&](size_t index) {
    const auto& node = info.nodes[index];
    if (node.state != "up" || node.id == connected || node.rpc.empty()) return;
    if (const auto answer = connect_until(exam.cluster.settings(), node.rpc, deadline); !answer)
      failures[index] = answer.error();
  });
  std::map<int32_t, std::string> out;
  for (size_t i = 0; i < failures.size(); ++i)
    if (failures[i] && is_silence(*failures[i])) out[info.nodes[i].id] = failures[i]->message;
  return out;
}

// Every user may see this much, and it needs only one node.
std::vector<std::string> reasons_in(const client::cluster_info& info) {
  std::vector<std::string> out;
  if (info.controller < 0) out.emplace_back("the node that answered has no controller");
  for (const auto& node : info.nodes)
    if (node.state != "up" && (node.voter || node.replicas > 0))
      out.push_back(joined("node ", node.id, " is ", node.state));
  return out;
}

// Nodes send a remedy with only some of their messages. Each row has a part of such a message, and the first that matches holds.
// docs/reference/failure-behaviour.md has the long form.
std::string_view remedy_for_health(std::string_view message) {
  static constexpr std::pair<std::string_view, std::string_view> remedies[]{
      {"'pessoa cluster acknowledge'",
       "check the data, write what is missing again, and then run 'pessoa cluster acknowledge'"},
      {"more losses", "check the data, and then run 'pessoa cluster acknowledge'"},
      {"has another history",
       "stop the other nodes and run 'pessoa recover' on it, or replace it with an empty directory"},
      {"has not been read yet", "wait: the node is starting"},
      {"no node leads the metadata log",
       "start a majority of the voters; if they are lost, run 'pessoa recover'"},
      {"has no controller", "start a majority of the voters, and check the network between them"},
      {"votes on the metadata", "wait: the cluster is adding voters"},
      {"or cut off from", "start that node if it is down; otherwise check the network between the two"},
      {" is down",
       "start it again; if it is lost, join a new node and run 'pessoa node remove' for the lost one"},
      {" is fenced", "it runs, so check its disk, and the network between it and the controller"},
      {" does not answer",
       "start the node if it is down; otherwise check its load, and the network between you and it"},
      {"lacks this listener", "restart the node with the same name in --listeners as the others"},
      {" cannot reach ", "check the network between the two nodes"},
      {" cannot be reached", "start that node if it is down; otherwise check the network between the nodes"},
      {"no leader yet", "wait while the log is opened; if that lasts, the node's log says why"},
      {"no replica is known",
       "start a node that has a replica, or accept a loss with 'pessoa topic elect --unclean'"},
      {"no leader",
       "start the nodes that it names; if they are lost, accept a loss with 'pessoa topic elect --unclean'"},
      {"without leader", "start the nodes that are down"},
      {"under-replicated", "start the nodes that are down; if all run, wait for the replicas to catch up"},
      {"still being copied", "wait, and stop no node of these partitions meanwhile"},
      {" is full", "free space on that disk, or delete records or topics"},
      {" is drained", "when its maintenance is over, run 'pessoa node undrain' for it"},
      {" is being removed", "wait until its replicas have moved"},
      {"being restored", "let 'pessoa restore' finish, or run it again if it has ended"},
      {"coordinator has lost it",
       "check whether its records were committed elsewhere, and write them again if not"},
      {"transaction", "let its producer finish it, or end it with 'pessoa txn abort'"},
      {"the nodes differ", "restart the nodes with the same value"},
      {"no node is in the", "start a node with that --rack, or name another rack"},
      {"three racks", "run nodes in three racks"},
      {"rehearses a restore", "remove this cluster when the rehearsal is over"},
      {"bucket", "check the store, its address and the key's rights; 'pessoa bucket' has the details"},
      {"failed", "check that node's log and its disk, and restart it"},
  };
  const auto found =
      std::ranges::find_if(remedies, [message](const auto& each) { return message.contains(each.first); });
  return found != std::end(remedies)
             ? found->second
             : "do what the message says; the log of the node that it names has the details";
}

// The first row that matches holds. docs/reference/bucket.md has the long form.
std::string_view remedy_for_bucket(std::string_view problem) {
  static constexpr std::pair<std::string_view, std::string_view> remedies[]{
      {"lifecycle",
       "remove the store's rules that delete or archive objects, and let the key read those rules"},
      {"--bucket", "restart that node with the --bucket of the others"},
      {"catalog", "correct the bucket's address, or put its objects back"},
      {"bucket claim", "stop one of the clusters for good, and run 'pessoa bucket claim --yes' on the other"},
      {"damaged", "put the object back from a copy, or from an earlier version in the store"},
      {"missing", "put the objects back from a copy, or from earlier versions in the store"},
      {"offsets",
       "bring back the leader and the replicas of the partition that it names, or end its open transaction"},
  };
  const auto found =
      std::ranges::find_if(remedies, [problem](const auto& each) { return problem.contains(each.first); });
  return found != std::end(remedies) ? found->second
                                     : "check that the store is up, and its address and the key's rights; "
                                       "uploads then go on by themselves";
}

// These are warnings, so a cluster that cannot tell has no finding.
void add_heavy_partitions(const examination& exam, part_findings& out) {
  const auto load = client::admin{exam.cluster}.load();
  if (!load) return;
  for (const auto& each : load->partitions) {
    if (!each.is_too_heavy) continue;
    const auto rate = [](uint64_t bytes) { return format_bytes(static_cast<double>(bytes)) + "/s"; };
    auto& finding = out.findings.emplace_back(exam.finding(
        status_severity::warning, status_part::cluster,
        joined(each.at.topic, "[", each.at.partition, "] overloads whichever node leads it: ",
               rate(each.load.produced), " are produced, and ", rate(each.load.consumed), " consumed"),
        {"sql", joined("SELECT _key, count(*) AS records FROM changes(\"", each.at.topic,
                       "\") WHERE _partition = ", each.at.partition,
                       " AND _time > now() - interval '1 minute' GROUP BY 1 ORDER BY 2 DESC LIMIT 10")},
        "if a few keys have most records, split those keys; otherwise add partitions to the topic"));
    finding.name = each.at.topic;
  }
}

} // namespace

part_findings examine_cluster(const examination& exam) {
  const command_words show_nodes{"cluster", "info"}, show_health{"cluster", "health"};
  auto asked = std::async(std::launch::async, [&exam] { return exam.cluster.health(); });
  const auto info = exam.cluster.info();
  auto silent = info ? find_silent_nodes(exam, *info) : std::map<int32_t, std::string>{};
  const auto health = asked.get();
  part_findings out;
  const auto add = [&](status_severity severity, const std::string& text, const command_words& next) {
    out.findings.push_back(exam.finding(severity, status_part::cluster, text, next, remedy_for_health(text)));
    if (!health || !health->remedies.contains(text) || health->remedies.at(text).empty()) return;
    auto& finding = out.findings.back();
    finding.remedy = as_one_line(health->remedies.at(text));
    if (auto command = final_command(finding.remedy, exam.connection_flags))
      finding.command = std::move(*command);
  };
  if (health)
    for (const auto node : health->nodes_down)
      silent.erase(node);
  for (const auto& [node, why] : silent)
    add(status_severity::failed, joined("node ", node, " does not answer: ", why), show_nodes);
  if (info)
    for (const auto& node : info->nodes)
      if (node.state == "up" && node.rpc.empty()) {
        add(status_severity::failed,
            joined("node ", node.id, " lacks this listener, so clients here cannot reach its partitions"),
            show_nodes);
      }
  if (!health) {
    for (const auto& reason : info ? reasons_in(*info) : std::vector<std::string>{})
      add(status_severity::failed, reason, show_nodes);
    out.findings.push_back(
        exam.unexamined(status_part::cluster, "the health of the cluster", health.error(), show_health));
    return out;
  }
  if (!info)
    out.findings.push_back(exam.unexamined(status_part::cluster, "the nodes", info.error(), show_nodes));
  for (const auto& reason : health->reasons)
    add(status_severity::failed, reason, health->nodes_down.empty() ? show_health : show_nodes);
  for (const auto& note : health->notes) {
    add(status_severity::warning, note, show_health);
    // A silent node would delay the answer, and with it the findings above.
    if (note.starts_with(permissive_note) && silent.empty()) out.add(examine_permissive_cluster(exam));
  }
  if (health->reasons.empty() && silent.empty()) add_heavy_partitions(exam, out);
  return out;
}

part_findings examine_bucket(const examination& exam) {
  auto status = client::bucket_admin{exam.cluster}.status();
  if (!status) return {{exam.unexamined(status_part::bucket, "the bucket", status.error(), {"bucket"})}};
  const auto nodes = std::erase_if(status->nodes, [](const auto& node) { return node.error.has_value(); });
  const auto partitions =
      std::erase_if(status->partitions, [](const auto& each) { return each.state == "unknown"; });
  // The cluster's part names the nodes that are down.
  const auto has_no_bucket = [](const auto& node) { return node.state == "no_bucket"; };
  if (partitions == 0 && status->partitions.empty() && !status->nodes.empty()
      && std::ranges::all_of(status->nodes, has_no_bucket))
    return {};
  // A node's problem would be repeated for each of its partitions.
  for (const auto& node : status->nodes)
    if (node.state == "failing" && !node.problem.empty())
      std::erase_if(status->partitions, [&node](const auto& each) {
        return each.leader == node.id && each.state == "failing" && each.damage.empty();
      });
  part_findings out;
  for (const auto& problem : reports::bucket_problems(*status))
    out.findings.push_back(exam.finding(status_severity::failed, status_part::bucket, problem, {"bucket"},
                                        remedy_for_bucket(problem)));
  if (nodes + partitions > 0)
    out.findings.push_back(exam.finding(status_severity::unknown, status_part::bucket,
                                        joined("the bucket's status lacks the reports of ",
                                               counted_things(static_cast<int64_t>(nodes), "node"), " and ",
                                               counted_things(static_cast<int64_t>(partitions), "partition")),
                                        {"bucket"},
                                        "start the nodes that are down, or wait for their reports"));
  return out;
}

} // namespace pessoa::status
