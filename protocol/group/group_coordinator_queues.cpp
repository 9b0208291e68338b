// Queues among the coordinator's groups. A name belongs to a queue or to a consumer group, never to both.
#include "protocol/group/group_coordinator.hpp"
#include "schema/topic_config.hpp"

namespace pessoa::protocol {

namespace {

// For a request of a consumer group, whose name is a queue's.
struct wrong_type_answer {
  static constexpr auto why = group_error::group_id_not_found;

  group_answer operator()(const join_group& asked) const {
    group_joined out{why};
    out.member = asked.who.member;
    return out;
  }
  group_answer operator()(const sync_group& /*asked*/) const { return group_synced{why}; }
  group_answer operator()(const leave_group& /*asked*/) const { return group_left{why}; }
  group_answer operator()(const consumer_group_heartbeat& asked) const {
    return consumer_group_heard{
        why, "group " + pessoa::quoted(asked.group) + " is a share group: choose another group.id",
        asked.who.member};
  }
  group_answer operator()(const commit_offsets& asked) const {
    return offsets_committed{std::vector(asked.offsets.size(), why)};
  }
  group_answer operator()(const delete_offsets& /*asked*/) const { return offsets_deleted{why}; }
  template <class Request>
  group_answer operator()(const Request& /*asked*/) const {
    return group_acknowledged{why};
  }
};

group_answer refuse_share_request(const share_request& asked, group_error why, const std::string& reason) {
  if (const auto* beat = std::get_if<share_heartbeat>(&asked.what))
    return consumer_group_heard{why, reason, beat->member};
  if (std::holds_alternative<describe_queue>(asked.what)) return queue_described{why};
  if (std::holds_alternative<open_queue>(asked.what)) return group_refused{{ec::invalid_argument, reason}};
  const auto* call = std::get_if<peer::queue_request>(&asked.what);
  if (call == nullptr) return group_acknowledged{why};
  const auto* configure = std::get_if<peer::configure_queue>(call);
  if (configure != nullptr && configure->changes.empty())
    return peer::queue_answer{peer::queue_configured{{}, {}, why == group_error::group_id_not_found}};
  return group_refused{{configure != nullptr ? ec::invalid_config : ec::not_found, reason}};
}

bool may_create_queue(const share_request& asked) {
  const auto* call = std::get_if<peer::queue_request>(&asked.what);
  return call != nullptr ? std::holds_alternative<peer::configure_queue>(*call)
                         : std::holds_alternative<share_heartbeat>(asked.what)
                               || std::holds_alternative<seek_queue>(asked.what)
                               || std::holds_alternative<open_queue>(asked.what);
}

} // namespace

void group_coordinator::load_queues(const std::vector<group_record>& records, instant now) {
  for (const auto& record : records) {
    const auto* header = std::get_if<queue_changed>(&record);
    const auto* progress = std::get_if<progress_changed>(&record);
    if (header == nullptr && progress == nullptr) continue;
    const auto& name = header != nullptr ? header->group : progress->group;
    queues_.try_emplace(name, name).first->second.apply(record);
  }
  for (auto& [name, queue] : queues_)
    queue.begin(now);
}

// Requires: if the name is no queue's, its consumer group is in memory or does not exist.
void group_coordinator::perform(request_id id, const share_request& asked,
                                const consumer_group::context& at) {
  const auto refuse = [&](group_error why, const std::string& reason) {
    decisions_.answer(id, refuse_share_request(asked, why, reason));
  };
  const auto& name = asked.group;
  // The floors of one queue cost no record, because they can only make a replica wait longer.
  if (const auto* wanted = std::get_if<peer::find_floors>(std::get_if<peer::queue_request>(&asked.what))) {
    peer::floors_found found;
    if (const auto queue = queues_.find(name); queue != queues_.end())
      queue->second.add_floors({wanted->partitions.begin(), wanted->partitions.end()}, at.topics,
                               found.floors);
    return decisions_.answer(id, peer::queue_answer{std::move(found)});
  }
  const bool may_create = !queues_.contains(name) && may_create_queue(asked);
  if ((may_create || std::holds_alternative<describe_queue>(asked.what)) && find(name) != nullptr)
    return refuse(group_error::group_id_not_found,
                  "group " + pessoa::quoted(name)
                      + " is a consumer group: choose another name, or delete that group");
  if (may_create && (name.empty() || name.size() > group_id_bytes_max))
    return refuse(group_error::invalid_group_id,
                  "a group id has 1 to " + std::to_string(group_id_bytes_max) + " bytes");
  if (may_create && queues_.size() >= settings_.queues_max)
    return refuse(group_error::group_max_size_reached,
                  "the coordinator has too many share groups: delete some");
  const auto which = queues_.try_emplace(name, name).first;
  which->second.handle(id, asked, at);
  if (which->second.is_blank()) queues_.erase(which);
}

bool group_coordinator::dispatch_to_queue(request_id id, const std::string& name, const group_request& asked,
                                          const consumer_group::context& at) {
  const auto which = queues_.find(name);
  // To clients that know no queues, it is a group without offsets.
  if (which == queues_.end() || std::holds_alternative<share_request>(asked)
      || std::holds_alternative<fetch_offsets>(asked))
    return false;
  if (std::holds_alternative<describe_group>(asked))
    decisions_.answer(id, which->second.describe(at));
  else if (std::holds_alternative<delete_group>(asked))
    which->second.remove(id, at);
  else
    decisions_.answer(id, std::visit(wrong_type_answer{}, asked));
  if (which->second.is_blank()) queues_.erase(which);
  return true;
}

} // namespace pessoa::protocol
