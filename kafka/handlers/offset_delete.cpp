// OffsetDelete: forgets how far a group has come in some partitions, unless its members subscribe to their topic.
#include "kafka/handlers/group_call.hpp"
#include "kafka/handlers/handlers.hpp"

namespace pessoa::kafka {

namespace {

struct open_request {
  offset_delete_request asked;
  std::vector<int16_t> refused; // by place in the request; 0: the coordinator was asked about it

  answer operator()(const exchange& x, const group_reply<protocol::offsets_deleted>& done) const {
    offset_delete_response out;
    out.error_code = done.got ? +done.got->error : done.number;
    if (out.error_code != 0) return reply(x, out);
    size_t place = 0, sent = 0;
    answer_each(asked.topics, out.topics, [&](auto& partition, auto& told) {
      told.partition_index = partition.partition_index;
      told.error_code = refused[place++];
      if (told.error_code == 0) told.error_code = +done.got->partitions[sent++];
    });
    return reply(x, out);
  }
};

} // namespace

template <>
kj::Promise<answer> offset_delete_handler::handle(exchange x, offset_delete_request asked) {
  if (auto count = count_partitions(asked.topics); !count) return closing(count.error());
  protocol::delete_offsets request;
  request.group = asked.group_id;
  auto refused =
      add_existing(x, api::rights::delete_offsets, asked.topics,
                   [&](auto& key, auto& topic, auto&) { request.partitions.emplace_back(topic.name, key); });
  x.frame = {};
  auto group = asked.group_id;
  return ask_group<protocol::offsets_deleted>(std::move(x), group, std::move(request),
                                              open_request{std::move(asked), std::move(refused)});
}

} // namespace pessoa::kafka
