// The requests of a transactional producer after InitProducerId: AddPartitionsToTxn, AddOffsetsToTxn, TxnOffsetCommit, EndTxn.
#include "api/groups.hpp"
#include "kafka/handlers/group_call.hpp"
#include "kafka/handlers/handlers.hpp"

namespace pessoa::kafka {

namespace {

constexpr int16_t first_of_kip_890 = 5; // of EndTxn and TxnOffsetCommit

template <class Request>
producer_identity producer_of(const Request& asked) {
  return {producer_id{asked.producer_id}, producer_epoch{asked.producer_epoch}};
}

// `finish` makes the answer from Kafka's error number and the producer to go on with.
template <class Finish>
kj::Promise<answer> ask_coordinator(const exchange& x, protocol::transaction_request request, Finish finish) {
  return x.to()
      .ask_transaction(std::move(request))
      .then([x, finish = std::move(finish)](const result<protocol::transaction_answer>& done) {
        if (done) return finish(int16_t{0}, done->producer);
        if (done.error().code == ec::disconnected) return closing(done.error());
        return finish(x.number_of(done.error().code), producer_identity{});
      });
}

} // namespace

template <>
kj::Promise<answer> add_partitions_to_txn_handler::handle(exchange x, add_partitions_to_txn_request asked) {
  if (auto count = count_partitions(asked.topics); !count) return closing(count.error());
  x.frame = {};
  protocol::add_participants request{asked.transactional_id, producer_of(asked), {}};
  add_partitions_to_txn_response out;
  const auto routes = x.to().routes();
  bool refused = false;
  for (const auto& topic : asked.topics) {
    const auto* route = routes->find(topic.name);
    auto& entry = out.topics.emplace_back();
    entry.name = topic.name;
    auto denied = x.denial_of(api::rights::produce_in_transaction, resource_kind::transactional_id,
                              asked.transactional_id);
    if (denied == 0)
      denied = x.denial_of(api::rights::produce_in_transaction, resource_kind::topic, topic.name);
    for (const auto index : topic.partitions) {
      const auto key = partition_of(route, index);
      auto& told = entry.partitions.emplace_back();
      told.partition_index = index;
      if (denied != 0)
        told.error_code = denied;
      else if (!key || route->restore.running) // clients retry it, and no marker becomes due
        told.error_code = +number::unknown_topic_or_partition;
      else if (is_internal_topic(topic.name))
        told.error_code = describe(ec::invalid_topic_name).kafka_number;
      else
        request.participants.push_back(*key);
      refused = refused || told.error_code != 0;
    }
  }
  auto finish = [x, out = std::move(out)](int16_t code, const producer_identity& /*producer*/) {
    auto all = out;
    for (auto& topic : all.topics)
      for (auto& partition : topic.partitions)
        if (partition.error_code == 0) partition.error_code = code;
    return reply(x, all);
  };
  if (refused) return finish(+number::operation_not_attempted, {});
  return ask_coordinator(x, std::move(request), std::move(finish));
}

template <>
kj::Promise<answer> add_offsets_to_txn_handler::handle(exchange x, add_offsets_to_txn_request asked) {
  x.frame = {};
  auto finish = [x](int16_t code, const producer_identity& /*producer*/) {
    x.from->may_be_stuck = code == 0 && x.from->is_librdkafka();
    add_offsets_to_txn_response out;
    out.error_code = code;
    return reply(x, out);
  };
  if (const auto denied = x.denial_of(api::rights::commit_offsets_in_transaction,
                                      resource_kind::transactional_id, asked.transactional_id))
    return finish(denied, {});
  if (const auto denied =
          x.denial_of(api::rights::commit_offsets_in_transaction, resource_kind::group, asked.group_id))
    return finish(denied, {});
  if (const auto where = api::find_group_partition(*x.to().routes(), asked.group_id))
    return ask_coordinator(
        x, protocol::add_participants{asked.transactional_id, producer_of(asked), {where->key}}, finish);
  // The client repeats the request: served after the wait, it could overtake a later one.
  return x.to().ensure_internal_topic(offsets_topic).then([finish](const result<void>& /*made*/) {
    return finish(+number::coordinator_load_in_progress, {});
  });
}

template <>
kj::Promise<answer> end_txn_handler::handle(exchange x, end_txn_request asked) {
  x.frame = {};
  x.from->may_be_stuck = false;
  return ask_coordinator(x,
                         protocol::end_transaction{asked.transactional_id, producer_of(asked),
                                                   asked.committed, x.version >= first_of_kip_890},
                         [x](int16_t code, const producer_identity& next) {
                           end_txn_response out;
                           out.error_code = code;
                           out.producer_id = next.producer.value();
                           out.producer_epoch = next.epoch.value();
                           return reply(x, out);
                         });
}

template <>
kj::Promise<answer> txn_offset_commit_handler::handle(exchange x, txn_offset_commit_request asked) {
  if (auto count = count_partitions(asked.topics); !count) return closing(count.error());
  x.frame = {};
  const auto producer = producer_of(asked);
  protocol::commit_offsets request{
      asked.group_id,
      asked.generation_id,
      {asked.member_id, asked.group_instance_id},
      {},
      protocol::transactional_write{producer.producer, producer.epoch, x.version >= first_of_kip_890}};
  auto refused = add_existing(x, api::rights::commit_offsets_in_transaction, asked.topics,
                              [&](auto& key, auto& topic, auto& in) {
                                request.offsets.push_back({key, topic.name, offset{in.committed_offset},
                                                           leader_epoch{in.committed_leader_epoch},
                                                           in.committed_metadata.value_or("")});
                              });
  const auto group = asked.group_id;
  auto finish = [topics = std::move(asked.topics), refused = std::move(refused)](
                    const exchange& from, const group_reply<protocol::offsets_committed>& done) {
    txn_offset_commit_response out;
    size_t place = 0;
    const auto code = !done.got                   ? done.number
                      : done.got->offsets.empty() ? int16_t{0}
                                                  : +done.got->offsets.front();
    answer_each(topics, out.topics, [&](auto& partition, auto& told) {
      told.partition_index = partition.partition_index;
      told.error_code = refused[place++];
      if (told.error_code == 0) told.error_code = code;
    });
    return reply(from, out);
  };
  if (const auto denied = x.denial_of(api::rights::commit_offsets_in_transaction,
                                      resource_kind::transactional_id, asked.transactional_id))
    return finish(x, {std::nullopt, denied});
  if (producer.producer < producer_id{0} || producer.epoch < producer_epoch{0})
    return finish(x, {std::nullopt, x.number_of(ec::unknown_producer)});
  return ask_group<protocol::offsets_committed>(std::move(x), group, std::move(request), std::move(finish));
}

} // namespace pessoa::kafka
