// OffsetCommit: how far a group has come. An answer means that it is on disk on enough replicas, unless the partition has
// moved to another member.
#include "kafka/handlers/group_call.hpp"
#include "kafka/handlers/handlers.hpp"

namespace pessoa::kafka {

namespace {

// Kafka stores a commit for another member's partition, and its clients treat every error as the loss of all their
// partitions, or end. A dropped commit can only cause records to be read again.
int16_t commit_number(protocol::group_error outcome) {
  return +(outcome == protocol::group_error::partition_moved ? protocol::group_error::none : outcome);
}

struct open_request {
  offset_commit_request asked;
  std::vector<int16_t> refused; // by place in the request; 0: the coordinator was asked about it

  answer operator()(const exchange& x, const group_reply<protocol::offsets_committed>& done) const {
    offset_commit_response out;
    size_t place = 0, sent = 0;
    answer_each(asked.topics, out.topics, [&](auto& partition, auto& told) {
      told.partition_index = partition.partition_index;
      told.error_code = done.number == x.number_of(ec::group_denied) ? done.number : refused[place];
      ++place;
      if (told.error_code == 0)
        told.error_code = done.got ? commit_number(done.got->offsets[sent++]) : done.number;
    });
    return reply(x, out);
  }
};

} // namespace

template <>
kj::Promise<answer> offset_commit_handler::handle(exchange x, offset_commit_request asked) {
  if (auto count = count_partitions(asked.topics); !count) return closing(count.error());
  protocol::commit_offsets request;
  request.group = asked.group_id;
  request.generation = asked.generation_id;
  request.who = {asked.member_id, asked.group_instance_id};
  auto refused =
      add_existing(x, api::rights::commit_offsets, asked.topics, [&](auto& key, auto& topic, auto& in) {
        request.offsets.push_back({key, topic.name, offset{in.committed_offset},
                                   leader_epoch{in.committed_leader_epoch},
                                   in.committed_metadata.value_or("")});
      });
  x.frame = {};
  auto group = asked.group_id;
  return ask_group<protocol::offsets_committed>(std::move(x), group, std::move(request),
                                                open_request{std::move(asked), std::move(refused)});
}

} // namespace pessoa::kafka
