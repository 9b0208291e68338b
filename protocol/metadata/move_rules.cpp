#include "protocol/metadata/move_rules.hpp"

#include "protocol/metadata/placement.hpp"
#include "schema/base/joined.hpp"
#include "schema/limits.hpp"

namespace pessoa::protocol {

namespace {

result<void> check_destination(node_id id, const metadata_image& image) {
  auto refuse = [&](const auto&... why) {
    return error{ec::invalid_replica_assignment, joined("node ", id, why...)};
  };
  const auto& marks = image.find_node(id)->marks;
  if (marks.full) return refuse(" has a full disk: free space there, or choose another node");
  if (marks.lost) return refuse(" is lost: start it, or choose another node");
  if (image.load(id).replicas >= partitions_per_node_max)
    return refuse(" has ", partitions_per_node_max, " replicas, which is the limit: choose another node");
  return {};
}

result<void> check_target(const move_partition_request& request, const partition_state& now,
                          const metadata_image& image) {
  PESSOA_CHECK(check_replica_list(request.target, image));
  if (auto size = final_replicas(now).size(); request.keep_size && request.target.size() != size)
    return error{ec::invalid_replication_factor,
                 joined("the replication factor would change from ", size, " to ", request.target.size(),
                        ", and the request forbids that")};
  for (auto node : request.target)
    if (!contains(now.replicas, node)) PESSOA_CHECK(check_destination(node, image));
  return {};
}

} // namespace

result<operator_decision> move_partition(const move_partition_request& request, const metadata_image& image,
                                         const living_nodes& living) {
  PESSOA_TRY(const auto* topic, topic_with(request.topic, request.partition, image));
  const auto index = static_cast<size_t>(request.partition.value());
  const auto& now = topic->partitions[index];
  const auto name = partition_name(*topic, index);
  partition_draft draft{*topic, index, living};
  operator_decision out;
  switch (request.what) {
  case move_partition_request::action::move:
    PESSOA_CHECK(check_target(request, now, image));
    if (now.reason == move_reason::request && now.target != request.target)
      out.notes.push_back(joined("this replaces the move of ", name, " to ", node_names(now.target)));
    for (auto node : request.target)
      if (!contains(now.replicas, node) && !living(node))
        out.notes.push_back(joined("node ", node, " is down, and the move waits for it"));
    draft.set_target(request.target, move_reason::request);
    break;
  case move_partition_request::action::cancel:
    if (now.target.empty()) return error{ec::no_move_in_progress, name + " is not moving"};
    if (now.reason != move_reason::request)
      out.notes.push_back(
          "the cluster planned this move itself, and will plan it again while its cause lasts");
    draft.cancel_move();
    break;
  case move_partition_request::action::unpin:
    if (now.reason == move_reason::request)
      return error{ec::invalid_argument,
                   name + " is pinned when its move ends: wait for that, or cancel the move"};
    draft.set_pinned(false);
    break;
  }
  if (draft.changed()) out.records.emplace_back(draft.record());
  return out;
}

result<operator_decision> configure_moves(const configure_moves_request& request,
                                          const metadata_image& image) {
  auto next = image.move_settings();
  if (request.paused) next.paused = *request.paused;
  if (request.bytes_per_second != 0) next.bytes_per_second = request.bytes_per_second;
  if (next.bytes_per_second < move_rate_min || next.bytes_per_second > move_rate_max)
    return error{ec::invalid_argument, joined("a rate of ", next.bytes_per_second,
                                              " bytes a second is not between 16KiB and 1TiB")};
  operator_decision out;
  if (next != image.move_settings()) out.records.emplace_back(next);
  return out;
}

} // namespace pessoa::protocol
