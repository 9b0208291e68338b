#include "protocol/metadata/controller_rules.hpp"

#include "protocol/metadata/bucket_choice.hpp"
#include "protocol/metadata/column_rules.hpp"
#include "protocol/metadata/compaction_rules.hpp"
#include "protocol/metadata/election_rules.hpp"
#include "protocol/metadata/feature_rules.hpp"
#include "protocol/metadata/hold_rules.hpp"
#include "protocol/metadata/leader_rack.hpp"
#include "protocol/metadata/maintenance_rules.hpp"
#include "protocol/metadata/move_planner.hpp"
#include "protocol/metadata/move_rules.hpp"
#include "protocol/metadata/ownership_rules.hpp"
#include "protocol/metadata/partition_draft.hpp"
#include "protocol/metadata/recovery_rules.hpp"
#include "protocol/metadata/restore_rules.hpp"
#include "protocol/metadata/security_rules.hpp"

#include <algorithm>
#include <utility>

namespace pessoa::protocol {

namespace {

decision of(result<metadata_records> decided) {
  if (!decided) return {{}, {}, decided.error()};
  return {std::move(*decided), {}, {}};
}

decision of(partition_decision decided) {
  decision out{std::move(decided.records), {}, std::move(decided.refused)};
  out.outcome.partition = std::move(decided.partition);
  return out;
}

decision of(result<operator_decision> decided) {
  if (!decided) return {{}, {}, decided.error()};
  decision out{std::move(decided->records), {}, {}};
  out.outcome.obstacles = std::move(decided->obstacles);
  out.outcome.notes = std::move(decided->notes);
  return out;
}

struct decider {
  const metadata_image& image;
  random_source& random;
  const std::set<node_id>* linked;
  const controller_view& view;

  [[nodiscard]] living_nodes living() const { return living_nodes{image, linked}.avoiding(view.avoided); }

  decision operator()(const move_partition_request& request) const {
    return of(move_partition(request, image, living()));
  }
  decision operator()(const configure_moves_request& request) const {
    return of(configure_moves(request, image));
  }
  decision operator()(const elect_leader_request& request) const {
    return of(elect_leader(request, image, living(), view.said != nullptr ? *view.said : candidates{}));
  }
  decision operator()(const check_stop_request& request) const {
    return of(check_stop(request.nodes, image, view.quorum));
  }
  decision operator()(const drain_node_request& request) const {
    return of(drain_node(request, image, view.quorum, view.wall));
  }
  decision operator()(const remove_nodes_request& request) const { return of(remove_nodes(request, image)); }
  decision operator()(const change_hold_request& request) const { return of(change_hold(request, image)); }
  decision operator()(const adopt_archive_request& request) const {
    return of(adopt_archive(request, image, view.wall));
  }
  decision operator()(const publish_columns_request& request) const {
    return of(publish_columns(request, image));
  }
  decision operator()(const change_ownership_request& request) const {
    return of(change_ownership(request, image));
  }
  decision operator()(const compaction_requested& request) const {
    return of(request_compaction(request, image));
  }
  decision operator()(const access_changed& change) const {
    const auto checked = check_access_change(change, image);
    return checked ? decision{{access_record(change, image)}, {}, {}} : decision{{}, {}, checked.error()};
  }
  decision operator()(const describe_controller_request&) const {
    decision out;
    out.outcome.quorum = view.quorum;
    return out;
  }
  // These concern the controller's memory only.
  decision operator()(const report_quiet_request& /*request*/) const { return {}; }
  decision operator()(const report_load_request& /*request*/) const { return {}; }
  decision operator()(const describe_load_request& /*request*/) const { return {}; }
  decision operator()(const create_topic_request& request) const {
    auto out = of(request.restore_source != 0 ? begin_restore(request, image, random)
                                              : create_topic(request, image, random));
    if (auto* topic = image.find(request.name); topic != nullptr && out.refused.code == ec::none)
      out.outcome.topic = topic->id;
    else if (!out.records.empty())
      out.outcome.topic = std::get<topic_created>(out.records.front()).topic;
    return out;
  }
  decision operator()(const alter_topic_request& request) const {
    auto out = of(request.restore_source != 0 ? finish_restore(request, image)
                                              : alter_topic(request, image, view.wall));
    if (auto* topic = image.find(request.name)) out.outcome.topic = topic->id;
    return out;
  }
  decision operator()(const delete_topic_request& request) const {
    auto out = of(request.id ? delete_topic(*request.id, image) : delete_topic(request.name, image));
    if (!out.records.empty()) out.outcome.topic = std::get<topic_deleted>(out.records.front()).topic;
    return out;
  }
  decision operator()(const register_node_request& request) const {
    auto out = of(register_node(request.registration, image, linked, view.avoided));
    if (view.is_starting && out.refused.code == ec::none)
      std::ranges::move(inherit_if_moved(request.registration, image), std::back_inserter(out.records));
    out.outcome.node = request.registration.node;
    return out;
  }
  decision operator()(const allocate_producer_ids_request& request) const {
    auto block = next_producer_ids(image);
    auto out = of(allocate_producer_ids(request.node, image));
    out.outcome.first_producer = block.first;
    out.outcome.producers = block.count;
    return out;
  }
  decision operator()(const reserve_node_id_request&) const {
    auto out = of(reserve_node_id(image));
    out.outcome.node = image.next_node_id();
    return out;
  }
  decision operator()(const change_in_sync_request& request) const {
    return of(change_in_sync(request, image, view.avoided));
  }
  decision operator()(const replica_failed_request& request) const {
    return of(replica_failed(request, image, view.avoided));
  }
  decision operator()(const acknowledge_recovery_request&) const { return of(acknowledge_recovery(image)); }
  decision operator()(const mark_disk_request& request) const { return of(mark_disk(request, image)); }
  decision operator()(const mark_diverged_request& request) const {
    return of(mark_diverged(request.node, image));
  }
  decision operator()(const record_loss_request& request) const { return of(record_loss(request, image)); }
  decision operator()(const choose_bucket_request& request) const {
    return of(choose_bucket(request, image));
  }
  decision operator()(const leave_request& request) const {
    auto out = of(leave(request.node, image, view.avoided));
    out.outcome.node = request.node.node;
    return out;
  }
};

} // namespace

decision decide(const controller_request& request, const metadata_image& image, random_source& random,
                const std::set<node_id>* linked, const controller_view& view) {
  return std::visit(decider{image, random, linked, view}, request);
}

namespace {

class caretaker {
public:
  caretaker(const metadata_image& image, const std::set<node_id>& linked, const candidates& said,
            const std::set<node_id>& flapping, const std::vector<node_id>& avoided)
      : image_(image), linked_(linked), said_(said), flapping_(flapping),
        living_(living_nodes{image, &linked}.avoiding(avoided)) {}

  due_partitions::verdict look_at(const topic_state& topic, size_t index) {
    using verdict = due_partitions::verdict;
    if (records.size() >= records_max) return verdict::stop;
    const auto& now = topic.partitions[index];
    const auto made = records.size();
    decide_about(topic, index);
    if (records.size() > made || now.leader == node_id{-1}) return verdict::again;
    const bool waits =
        returns_ >= returns_max && (living_.is_drained(now.leader) || find_better_leader(topic, now));
    return waits ? verdict::postponed : verdict::settled;
  }

  metadata_records records;

private:
  void decide_about(const topic_state& topic, size_t index) {
    auto& now = topic.partitions[index];
    if (now.leader == node_id{-1}) {
      find_leader(topic, index);
    } else if (drain_full_disks(topic, index)) {
      return;
    } else if (const auto preferred = find_better_leader(topic, now); preferred && returns_ < returns_max) {
      partition_draft draft{topic, index, living_};
      if (!draft.elect(*preferred)) return;
      ++returns_;
      records.push_back(draft.record());
    } else if (living_.is_drained(now.leader)) {
      relieve_drained(topic, index);
    }
  }

  // The first replica. While it cannot lead, another one in the leader rack is better than a leader outside of it.
  [[nodiscard]] std::optional<node_id> find_better_leader(const topic_state& topic,
                                                          const partition_state& now) const {
    const auto first = now.replicas.front();
    if (now.leader == first) return std::nullopt;
    const auto can_lead = [&](node_id node) { return contains(now.isr, node) && takes_leaderships(node); };
    if (can_lead(first)) return first;
    const leader_rack_nodes rack{image_, topic.settings};
    if (now.pinned || rack.has(now.leader) || !rack.has(first)) return std::nullopt;
    for (const auto node : now.replicas)
      if (rack.has(node) && can_lead(node)) return node;
    return std::nullopt;
  }

  [[nodiscard]] bool takes_leaderships(node_id node) const {
    const auto& marks = image_.find_node(node)->marks;
    return !marks.low && !marks.drained && !flapping_.contains(node) && avoidance(node) == 0;
  }

  // 0 for a node that is not avoided, and higher for each later one that is.
  [[nodiscard]] size_t avoidance(node_id node) const {
    const auto avoided = living_.avoided();
    const auto found = std::find(avoided.begin(), avoided.end(), node);
    return found == avoided.end() ? 0 : static_cast<size_t>(found - avoided.begin()) + 1;
  }

  void relieve_drained(const topic_state& topic, size_t index) {
    const auto rank = [this](node_id node) { return std::pair{avoidance(node), led(node)}; };
    std::optional<node_id> successor;
    for (auto node : topic.partitions[index].isr)
      if (living_(node) && !living_.is_drained(node) && (!successor || rank(node) < rank(*successor)))
        successor = node;
    if (!successor || returns_ >= returns_max) return;
    partition_draft draft{topic, index, living_};
    draft.elect(*successor);
    ++returns_;
    ++taken_over_[*successor];
    records.push_back(draft.record());
  }

  [[nodiscard]] size_t led(node_id node) { return image_.load(node).leaders + taken_over_[node]; }

  void find_leader(const topic_state& topic, size_t index) {
    partition_draft draft{topic, index, living_};
    if (draft.elect_any()) return records.push_back(draft.record());
    auto best = said_.best({topic.id, partition_id{static_cast<int32_t>(index)}}, topic.partitions[index],
                           image_, linked_);
    if (best) std::ranges::move(elect_chosen(draft, *best), std::back_inserter(records));
  }

  // A node whose disk is full leaves each in-sync set that is large enough without it. Returns whether one left.
  bool drain_full_disks(const topic_state& topic, size_t index) {
    auto& now = topic.partitions[index];
    auto is_full = [&](node_id node) { return image_.find_node(node)->marks.full; };
    if (std::none_of(now.isr.begin(), now.isr.end(), is_full)) return false;
    auto others = now.isr;
    std::erase_if(others, is_full);
    if (std::count_if(others.begin(), others.end(), living_) < now.min_in_sync) return false;
    partition_draft draft{topic, index, living_};
    draft.set_in_sync(std::move(others));
    if (is_full(now.leader)) draft.elect_any();
    records.push_back(draft.record());
    return true;
  }

  static constexpr size_t returns_max =
      50; // a partition does not answer for a moment while its leader changes
  static constexpr size_t records_max = 1000; // of one proposal, which has to fit a message

  const metadata_image& image_;
  const std::set<node_id>& linked_;
  const candidates& said_;
  const std::set<node_id>& flapping_;
  std::map<node_id, size_t> taken_over_; // from drained nodes, by these records
  living_nodes living_;
  size_t returns_ = 0;
};

} // namespace

metadata_records look_after(const metadata_image& image, const std::set<node_id>& linked, random_source&,
                            const candidates& said, const std::set<node_id>& lost,
                            const std::set<node_id>& flapping, const std::vector<node_id>& avoided,
                            due_partitions* due) {
  due_partitions all;
  if (due == nullptr) due = &all;
  due->note_conditions({linked, lost, flapping, avoided});
  caretaker care{image, linked, said, flapping, avoided};
  // Nodes may have registered with a controller that was older than they, and older nodes may be lost.
  care.records = raise_feature_level(image, nullptr, lost);
  due->visit(image, [&care](const topic_state& topic, size_t index) { return care.look_at(topic, index); });
  if (!care.records.empty()) return std::move(care.records);
  if (auto marks = mark_lost(image, lost); !marks.empty()) return marks;
  if (!due->are_moves_due()) return {};
  auto moves = plan_moves(image, linked);
  if (moves.empty()) due->note_moves_planned();
  return moves;
}

std::optional<std::string> find_overlooked_work(const metadata_image& image, const due_partitions& due) {
  const auto& nodes = due.conditions();
  const candidates none;
  caretaker care{image, nodes.linked, none, nodes.flapping, nodes.avoided};
  for (const auto& [id, topic] : image.topics())
    for (size_t i = 0; i < topic.partitions.size(); ++i)
      if (const partition_key key{id, partition_id{static_cast<int32_t>(i)}};
          !due.is_due(key) && care.look_at(topic, i) != due_partitions::verdict::settled)
        return to_string(key) + " needs a decision, and is not due";
  if (!due.are_moves_due() && !plan_moves(image, nodes.linked).empty())
    return "a move needs a decision, and the planning is not due";
  return std::nullopt;
}

} // namespace pessoa::protocol
