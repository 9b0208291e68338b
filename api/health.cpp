#include "api/health.hpp"

#include "api/bucket_report.hpp"
#include "api/site_notes.hpp"
#include "protocol/metadata/loss_remedies.hpp"
#include "protocol/metadata/metadata_image.hpp"
#include "protocol/metadata/pending_copies.hpp"
#include "schema/access/security_status.hpp"
#include "schema/base/joined.hpp"
#include "schema/feature_level.hpp"
#include "schema/internal_topics.hpp"

#include <algorithm>
#include <set>

namespace pessoa::api {

namespace {

constexpr size_t named_max = 5; // partitions named one by one; the rest are counted

// "node 2", "nodes 2 and 3", "nodes 1, 2 and 3"
std::string names_of(const std::vector<node_id>& nodes) {
  std::string out = nodes.size() == 1 ? "node " : "nodes ";
  for (size_t i = 0; i < nodes.size(); ++i) {
    if (i > 0) out += i + 1 == nodes.size() ? " and " : ", ";
    out += std::to_string(nodes[i].value());
  }
  return out;
}

std::string name_of(const actors::topic_route& topic, size_t index) {
  return topic.name + "[" + std::to_string(index) + "]";
}

// Reasons about single partitions: the first few, then how many more there are.
class partition_reasons {
public:
  explicit partition_reasons(std::vector<std::string>& out, const char* more = "partitions without leader")
      : out_(out), more_(more) {}
  void add(const actors::topic_route& topic, size_t index, const std::string& why) {
    if (++count_ <= named_max) out_.push_back(name_of(topic, index) + ": " + why);
  }
  void end() {
    if (count_ > named_max) out_.push_back("and " + std::to_string(count_ - named_max) + " more " + more_);
  }
  [[nodiscard]] uint32_t count() const { return static_cast<uint32_t>(count_); }

private:
  std::vector<std::string>& out_;
  const char* more_;
  size_t count_ = 0;
};

// Whether the node has replicas, or votes on the metadata log.
bool is_needed(node_id node, const actors::routing_snapshot& routes) {
  if (protocol::contains(routes.voters, node)) return true;
  for (auto& [id, topic] : routes.topics)
    for (auto& partition : topic->partitions)
      if (protocol::contains(partition.replicas, node)) return true;
  return false;
}

bool can_reach(node_id node, const actors::routing_snapshot& routes) {
  auto found = routes.nodes.find(node);
  return found != routes.nodes.end() && found->second.linked;
}

size_t count_reachable(const std::vector<node_id>& nodes, const actors::routing_snapshot& routes) {
  return static_cast<size_t>(
      std::count_if(nodes.begin(), nodes.end(), [&](node_id node) { return can_reach(node, routes); }));
}

std::string no_controller_reason(const actors::routing_snapshot& routes) {
  std::vector<node_id> missing;
  for (auto voter : routes.voters)
    if (!can_reach(voter, routes)) missing.push_back(voter);
  std::string reason = "this node has no controller";
  return missing.empty() ? reason : reason + ": it cannot reach " + names_of(missing);
}

// The controller says which nodes are down. Without one, this node's links are all that is known.
void add_nodes(const actors::routing_snapshot& routes, node_id self, health_verdict& verdict) {
  for (auto& [id, node] : routes.nodes) {
    if (!node.fenced && node.linked) continue;
    if (!node.fenced && verdict.has_controller) {
      verdict.reasons.push_back(names_of({self}) + " cannot reach " + names_of({id}));
      continue;
    }
    verdict.nodes_down.push_back(id);
    if (!is_needed(id, routes)) continue; // others have taken the place of a lost node
    ++verdict.needed_nodes_down;
    if (node.fenced)
      verdict.reasons.push_back(names_of({id}) + " is " + state_of(node)
                                + (node.left ? ": it was stopped" : ""));
    else
      verdict.reasons.push_back(names_of({id}) + " is down, or cut off from " + names_of({self}));
  }
}

void add_refusal_to_write(const node_view& view, health_verdict& verdict) {
  if (!view.refuses_writes) return;
  const auto node = names_of({view.self});
  verdict.add(
      {.message = to_string(*view.refuses_writes),
       .remedy = view.refuses_writes->code == ec::disk_full
                     ? "free space on the disk of " + node + ", or delete records; it then goes on by itself"
                     : "check the disk, and restart " + node});
}

std::string hung_disk_reason(const node_view& view, duration hangs_for) {
  return joined("the disk of ", names_of({view.self}), " hangs: a write has not finished for ",
                hangs_for / std::chrono::seconds{1}, " s");
}

void add_disk(const node_view& view, health_verdict& verdict) {
  const auto node = names_of({view.self});
  if (view.disk_hangs_for)
    verdict.add({.message = hung_disk_reason(view, *view.disk_hangs_for),
                 .remedy = "check the disk or volume of " + node
                           + "; the node goes on when it answers. If it cannot, replace the node",
                 .is_local = true});
  if (view.removed_nodes_bytes > 0)
    verdict.add(
        {.message = joined(node, " keeps ", ((view.removed_nodes_bytes - 1) >> 20U) + 1,
                           " MiB of files from before it rejoined"),
         .remedy =
             "when you no longer need them, delete the folder removed-nodes in the data directory of " + node,
         .is_note = true,
         .is_local = true});
  if (view.journal_off)
    verdict.add({.message = joined("the journal of ", node,
                                   " is off, which makes small commits slower: ", view.journal_off->message),
                 .remedy = "check the disk, and restart " + node,
                 .is_note = true,
                 .is_local = true});
}

// Damage that no other replica can repair now.
void add_damage(const node_view& view, health_verdict& verdict) {
  size_t count = 0;
  for (const auto& [key, what] : view.damage) {
    const auto* topic = view.routes->find(key.topic);
    if (topic == nullptr || ++count > named_max) continue;
    const auto index = static_cast<size_t>(key.index.value());
    verdict.add({.message = joined(name_of(*topic, index), ": readers fail at a damaged batch on ",
                                   names_of({view.self}), ": ", what),
                 .remedy = topic->partitions[index].replicas.size() == 1
                               ? protocol::sole_replica_remedy(topic->name, index, view.self)
                               : "bring another replica back in sync, and then run 'pessoa cluster verify'",
                 .is_local = true});
  }
  if (count > named_max)
    verdict.add(
        {.message = joined("and ", count - named_max, " more damaged partitions on ", names_of({view.self})),
         .remedy = "'pessoa cluster verify' lists them",
         .is_local = true});
}

// For a line about a partition's only replica, which has failed on this node.
health_finding about_sole_replica(std::string message, const actors::topic_route& topic, size_t index,
                                  const error& failure, node_id self) {
  return {.message = std::move(message),
          .remedy = failure.code == ec::corrupt_data ? protocol::sole_replica_remedy(topic.name, index, self)
                                                     : "check the disk, and restart " + names_of({self}),
          .is_local = true};
}

void add_refused_writes(const actors::routing_snapshot& routes, health_verdict& verdict) {
  std::string named;
  for (const auto& [id, topic] : routes.topics)
    for (size_t i = 0; i < topic->partitions.size(); ++i) {
      const auto& partition = topic->partitions[i];
      const auto in_sync =
          verdict.has_controller ? partition.isr.size() : count_reachable(partition.isr, routes);
      if (partition.leader == node_id{-1} || (!verdict.has_controller && !can_reach(partition.leader, routes))
          || std::cmp_greater_equal(in_sync, partition.min_in_sync))
        continue;
      if (++verdict.under_min_isr <= named_max) named += (named.empty() ? "" : ", ") + name_of(*topic, i);
    }
  const auto count = verdict.under_min_isr;
  if (count == 0) return;
  verdict.add({joined(count, count == 1 ? " partition refuses" : " partitions refuse",
                      " writes, because fewer replicas are in sync than min.insync.replicas: ", named,
                      count > named_max ? ", ..." : ""),
               "start the nodes that are down. If they are gone for good, join new nodes unless enough are "
               "left, and run "
               "'pessoa node remove' for the lost ones"});
}

void add_awaited_nodes(const actors::routing_snapshot& routes, health_verdict& verdict) {
  const auto is_down = [&routes](node_id node) {
    const auto known = routes.nodes.find(node);
    return known == routes.nodes.end() || known->second.fenced;
  };
  std::set<node_id> awaited;
  size_t count = 0;
  for (const auto& [id, topic] : routes.topics)
    for (const auto& partition : topic->partitions) {
      if (partition.leader != node_id{-1} || std::ranges::all_of(partition.suspect, is_down)
          || std::ranges::none_of(partition.eligible, is_down))
        continue;
      ++count;
      std::ranges::copy_if(partition.eligible, std::inserter(awaited, awaited.end()), is_down);
    }
  if (count == 0) return;
  const auto nodes = names_of({awaited.begin(), awaited.end()});
  verdict.add({joined(count, count == 1 ? " partition waits for " : " partitions wait for ", nodes,
                      ", because the other replicas have restarted and may have older disks"),
               joined("start ", nodes,
                      ". Otherwise the best log leads after ten minutes, or at once after 'pessoa cluster "
                      "stop-waiting --yes', unless it is known to lack records")});
}

void add_marks(const actors::routing_snapshot& routes, std::vector<std::string>& reasons) {
  for (auto& [id, node] : routes.nodes) {
    if (node.marks.full)
      reasons.push_back("the disk of " + names_of({id}) + " is full: free space there, or delete records");
    if (node.marks.diverged)
      reasons.push_back(
          names_of({id})
          + " has ended, because its metadata has another history, and it may have records that are lost "
            "here: stop the other nodes and run 'pessoa recover' on it, or replace it with an empty "
            "directory");
  }
}

void add_notes(const actors::routing_snapshot& routes, std::vector<std::string>& notes) {
  for (auto& [id, node] : routes.nodes) {
    if (node.marks.drained)
      notes.push_back(names_of({id}) + " is drained, until 'pessoa node undrain " + std::to_string(id.value())
                      + "'");
    if (node.marks.leaving)
      notes.push_back(names_of({id}) + " is being removed: 'pessoa cluster moves' shows the progress");
  }
  std::vector<std::string> restoring;
  for (auto& [id, topic] : routes.topics)
    if (topic->restore.refuses_consumers()) restoring.push_back(topic->name);
  if (restoring.empty()) return;
  auto others = restoring.size() > 1 ? " and " + std::to_string(restoring.size() - 1) + " more are" : " is";
  notes.push_back("topic " + restoring.front() + others
                  + " being restored, and closed to clients until 'pessoa restore' has finished");
}

void add_transactions(const node_view& view, std::vector<std::string>& notes) {
  constexpr int64_t old_ms = 60'000, lost_shown_ms = 24 * 3'600'000;
  partition_reasons lines{notes, "partitions with old open transactions"};
  auto add = [&](const actors::open_transaction& about, const std::string& what) {
    if (const auto* topic = view.routes->find(about.partition.topic))
      lines.add(*topic, static_cast<size_t>(about.partition.index.value()),
                "the transaction of producer " + std::to_string(about.producer.value()) + what);
  };
  if (const auto& lost = view.lost_transaction; lost && view.wall - lost->since < lost_shown_ms)
    add(*lost, " was aborted, because its coordinator has lost it: check whether it was committed elsewhere");
  for (const auto& open : view.open_transactions)
    if (const auto age = view.wall - open.since; age >= old_ms)
      add(open, " has been open for " + std::to_string(age / 1000)
                    + " s, and readers wait for it: 'pessoa txn list' names it");
  lines.end();
}

void add_losses(const actors::routing_snapshot& routes, std::vector<std::string>& reasons) {
  partition_reasons lost{reasons, "losses"};
  auto losses = routes.losses; // only the first are named
  std::stable_partition(losses.begin(), losses.end(), [&routes](const auto& loss) {
    return !is_internal_topic(routes.find(loss.key.topic)->name);
  });
  for (auto& loss : losses) {
    auto from = std::to_string(loss.from.value());
    const auto folder = joined(names_of({loss.kept_by}), ", from set-aside/", to_string(loss.key), ".*");
    auto what = loss.end == no_offset
                    ? "records from offset " + from
                          + " on may be lost, because no replica was known to be complete: check the data"
                    : "committed records at offsets " + from + " to " + std::to_string(loss.end.value() - 1)
                          + " are lost from the log: 'pessoa set-aside' prints them on " + folder;
    if (loss.end == no_offset && loss.kept_by != node_id{-1})
      what = "records that may have been committed are lost from the log: 'pessoa set-aside' prints them on "
             + folder;
    if (loss.end != no_offset && loss.kept_by == node_id{-1})
      what = joined("committed records at offsets ", from, " to ", loss.end - 1,
                    " are lost, and readers skip them: write them again if you can");
    if (loss.in_bucket)
      what = "committed records from offset " + from
             + " on are lost from the log, and remain in abandoned objects of the bucket: 'pessoa set-aside "
               "FILE' "
               "prints a downloaded one";
    lost.add(*routes.find(loss.key.topic), static_cast<size_t>(loss.key.index.value()),
             what + "; then run 'pessoa cluster acknowledge'");
  }
  lost.end();
}

protocol::replica_lists lists_of(const actors::partition_route& partition) {
  if (!partition.move) return {partition.replicas, partition.isr, {}, {}};
  return {partition.replicas, partition.isr, partition.move->target, partition.move->adding};
}

// Partitions without a leader have a reason of their own.
void add_copies(const actors::routing_snapshot& routes, std::vector<std::string>& reasons) {
  const auto running = protocol::predecessors_of_running(routes.nodes);
  partition_reasons copied{reasons, "partitions with replicas that are still being copied"};
  for (const auto& [id, topic] : routes.topics) {
    for (size_t i = 0; i < topic->partitions.size(); ++i) {
      const auto& partition = topic->partitions[i];
      if (partition.leader == node_id{-1}) continue;
      if (const auto copying = protocol::copying_nodes(lists_of(partition), running); !copying.empty())
        copied.add(*topic, i, protocol::describe_copies(copying));
    }
  }
  copied.end();
}

health_finding permissive_finding(const actors::routing_snapshot& routes) {
  const auto note = [](const std::string& why, std::string remedy) {
    return health_finding{joined(permissive_note, ": it still serves clients without a login, ", why),
                          std::move(remedy), true};
  };
  for (const auto& [id, node] : routes.nodes)
    if (node.registration.security == security_mode::none)
      return note(joined("and node ", id, " has no secret"),
                  "restart that node with --secret-file, or remove it");
  return note(routes.access->relaxed ? "as 'pessoa security relax' has chosen"
              : routes.feature_level < level_with_safe_defaults
                  ? "and does not enforce by itself before all nodes are upgraded"
                  : "until its wait for them is over",
              "when 'pessoa security status' shows no such clients, run 'pessoa security enforce'");
}

} // namespace

const char* state_of(const actors::node_route& node) {
  if (!node.fenced) return "up";
  return node.linked && !node.left ? "fenced" : "down";
}

std::string why_copy_failed(const actors::partition_route& partition, node_id self) {
  if (!partition.offline || partition.leader == self) return "";
  return "the copy on " + names_of({self}) + " has failed: " + to_string(*partition.offline);
}

std::string why_not_served(const actors::partition_route& partition, const actors::routing_snapshot& routes,
                           node_id self) {
  if (partition.leader == self) {
    if (partition.offline) return to_string(*partition.offline);
    return partition.local == nullptr ? "no leader yet" : "";
  }
  if (partition.leader != node_id{-1}) return "";
  if (partition.eligible.empty()) return "no leader: no replica is known to have all its records";
  std::vector<node_id> awaited;
  for (auto node : partition.eligible) {
    auto known = routes.nodes.find(node);
    if (known != routes.nodes.end() && known->second.fenced) awaited.push_back(node);
  }
  if (!awaited.empty())
    return "no leader: it waits for " + names_of(awaited)
           + ", without which acknowledged records could be missing";
  for (auto node : partition.replicas) {
    auto known = routes.nodes.find(node);
    if (known != routes.nodes.end() && known->second.fenced) awaited.push_back(node);
  }
  if (!partition.suspect.empty())
    return "no leader: " + names_of(partition.suspect)
           + " restarted, and the logs must be compared before one leads"
           + (awaited.empty() ? "" : "; that may need " + names_of(awaited));
  return "no leader yet";
}

// Of a partition whose replicas are all down.
std::string remedy_if_lost(const actors::topic_route& topic, size_t index,
                           const actors::routing_snapshot& routes) {
  const auto is_up = [&](node_id node) {
    const auto known = routes.nodes.find(node);
    return known != routes.nodes.end() && !known->second.fenced;
  };
  if (std::ranges::any_of(topic.partitions[index].replicas, is_up)) return "";
  const auto remedy = protocol::bucket_remedy(topic.name, index, topic.config, routes.bucket);
  return remedy.empty() ? "" : "; if no replica can return, " + remedy;
}

std::string why_nothing_to_copy(const actors::topic_route& topic, size_t index,
                                const actors::routing_snapshot& routes) {
  const auto remedy = protocol::bucket_remedy(topic.name, index, topic.config, routes.bucket);
  return "no leader that this node could copy from: start a node that has a replica, or "
         + (remedy.empty() ? "" : remedy + ", or ") + "accept the loss with 'pessoa topic elect --unclean'";
}

void health_verdict::add(health_finding finding) {
  auto& lines = finding.is_note ? notes : reasons;
  if (std::ranges::find(lines, finding.message) == lines.end()) lines.push_back(finding.message);
  findings.push_back(std::move(finding));
}

node_id live_controller(const node_view& view) {
  auto& routes = *view.routes;
  // A controller steps down only a second after it has lost its majority, and nodes that do not vote never learn of that.
  bool majority = routes.voters.empty() || 2 * count_reachable(routes.voters, routes) > routes.voters.size();
  return majority ? view.metadata_leader : node_id{-1};
}

health_verdict judge_health(const node_view& view) {
  health_verdict verdict;
  auto& routes = view.routes;
  if (routes->index < metadata_index{0}) verdict.reasons.push_back("the metadata log has not been read yet");
  verdict.has_controller = live_controller(view) != node_id{-1};
  if (!verdict.has_controller)
    verdict.reasons.push_back("no node leads the metadata log: topics and leaders stay as they are");
  if (!routes->recovery.acknowledged)
    verdict.reasons.push_back(
        "the cluster was recovered without " + names_of(routes->recovery.removed)
        + ", and records may be missing: check the data, then run 'pessoa cluster acknowledge'");
  add_disk(view, verdict);
  add_damage(view, verdict);
  for (const auto& each : view.notices)
    if (each.topic.is_nil() || routes->find(each.topic) != nullptr)
      verdict.add(
          {.message = each.message, .remedy = each.remedy, .is_note = !each.is_failure, .is_local = true});
  add_losses(*routes, verdict.reasons);
  add_marks(*routes, verdict.reasons);
  add_notes(*routes, verdict.notes);
  add_site_notes(*routes, verdict.notes);
  if (routes->access->mode == security_mode::permissive) verdict.add(permissive_finding(*routes));
  add_transactions(view, verdict.transaction_notes);
  add_bucket_health(view, verdict);
  verdict.transaction_notes.insert(verdict.transaction_notes.end(), view.queue_troubles.begin(),
                                   view.queue_troubles.end());
  verdict.notes.insert(verdict.notes.end(), verdict.transaction_notes.begin(),
                       verdict.transaction_notes.end());
  add_nodes(*routes, view.self, verdict);
  // With two nodes there is one voter: with two voters the loss of either would stop the cluster.
  size_t up = 0;
  for (auto& [id, node] : routes->nodes)
    if (!node.marks.leaving && !protocol::contains(verdict.nodes_down, id)) ++up;
  const size_t voters = up >= 3 ? 3 : 1;
  if (routes->voters.size() < voters)
    verdict.reasons.push_back("only " + names_of(routes->voters) + " of " + std::to_string(up)
                              + " nodes votes on the metadata so far");
  add_awaited_nodes(*routes, verdict);
  partition_reasons leaderless{verdict.reasons}, failed{verdict.failed_copies, "failed copies"};
  for (auto& [id, topic] : routes->topics) {
    for (size_t i = 0; i < topic->partitions.size(); ++i) {
      auto& partition = topic->partitions[i];
      auto in_sync = verdict.has_controller ? partition.isr.size() : count_reachable(partition.isr, *routes);
      if (in_sync < partition.replicas.size()) ++verdict.under_replicated;
      if (!partition.pinned && partition.replicas.size() < static_cast<size_t>(topic->wanted_replicas))
        ++verdict.below_wanted;
      if (auto why = why_not_served(partition, *routes, view.self); !why.empty())
        leaderless.add(*topic, i, why + remedy_if_lost(*topic, i, *routes));
      else if (!verdict.has_controller && !can_reach(partition.leader, *routes))
        leaderless.add(*topic, i, "no leader: " + names_of({partition.leader}) + " cannot be reached");
      if (auto why = why_copy_failed(partition, view.self); !why.empty()) failed.add(*topic, i, why);
      if (!partition.offline || partition.replicas != std::vector{view.self}) continue;
      const bool leads = partition.leader == view.self;
      if ((leads ? leaderless : failed).count() <= named_max)
        verdict.findings.push_back(
            about_sole_replica((leads ? verdict.reasons : verdict.failed_copies).back(), *topic, i,
                               *partition.offline, view.self));
    }
  }
  leaderless.end();
  verdict.leaderless = leaderless.count();
  failed.end();
  verdict.reasons.insert(verdict.reasons.end(), verdict.failed_copies.begin(), verdict.failed_copies.end());
  add_refused_writes(*routes, verdict);
  add_copies(*routes, verdict.reasons);
  if (verdict.under_replicated > 0)
    verdict.reasons.push_back(std::to_string(verdict.under_replicated) + " under-replicated partitions");
  add_refusal_to_write(view, verdict);
  return verdict;
}

std::vector<std::string> why_not_in_sync(const node_view& view) {
  std::vector<std::string> reasons;
  partition_reasons behind{reasons, "replicas that are not in sync"};
  const auto predecessors = protocol::predecessors_of(view.self, view.routes->nodes);
  for (auto& [id, topic] : view.routes->topics)
    for (size_t i = 0; i < topic->partitions.size(); ++i)
      if (auto& partition = topic->partitions[i];
          protocol::contains(partition.replicas, view.self) && !protocol::contains(partition.isr, view.self))
        behind.add(*topic, i, "the replica on this node is not in sync");
      else if (protocol::awaits_copy(lists_of(partition), view.self, predecessors))
        behind.add(*topic, i,
                   partition.leader != node_id{-1} ? "the replica on this node is still being copied"
                                                   : why_nothing_to_copy(*topic, i, *view.routes));
  behind.end();
  for (const auto node : predecessors)
    if (protocol::contains(view.routes->voters, node))
      reasons.push_back("the vote of " + names_of({node}) + ", which this node replaces, has not moved yet");
  return reasons;
}

std::vector<std::string> mark_names(const node_marks& marks) {
  std::vector<std::string> out;
  for (auto [set, name] : {std::pair{marks.drained, "drained"},
                           {marks.leaving, "leaving"},
                           {marks.lost, "lost"},
                           {marks.low && !marks.full, "low"},
                           {marks.full, "full"},
                           {marks.diverged, "diverged"}})
    if (set) out.emplace_back(name);
  return out;
}

std::vector<std::string> why_not_ready(const node_view& view) {
  std::vector<std::string> reasons;
  auto& routes = view.routes;
  auto self = routes->nodes.find(view.self);
  if (routes->index < metadata_index{0})
    reasons.push_back("the metadata log has not been read yet");
  else if (protocol::contains(routes->removed_nodes, view.self))
    return {"this node was removed from the cluster"};
  else if (self == routes->nodes.end())
    reasons.push_back("this node has not registered yet");
  else if (self->second.fenced)
    reasons.push_back(self->second.left ? "this node is stopping"
                                        : "the controller receives no heartbeats from this node");
  if (live_controller(view) == node_id{-1}) reasons.push_back(no_controller_reason(*routes));
  partition_reasons unserved{reasons};
  for (auto& [id, topic] : routes->topics) {
    for (size_t i = 0; i < topic->partitions.size(); ++i) {
      auto& partition = topic->partitions[i];
      if (partition.offline)
        unserved.add(*topic, i, to_string(*partition.offline));
      else if (partition.leader == view.self && partition.local == nullptr)
        unserved.add(*topic, i, "no leader yet");
    }
  }
  unserved.end();
  if (view.disk_hangs_for) reasons.push_back(hung_disk_reason(view, *view.disk_hangs_for));
  if (view.refuses_writes) reasons.push_back(to_string(*view.refuses_writes));
  return reasons;
}

} // namespace pessoa::api
