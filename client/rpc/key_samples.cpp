#include "client/rpc/key_samples.hpp"

#include "client/rpc/parallel_questions.hpp"
#include "client/rpc/wire_words.hpp"
#include "client/worker/remedy.hpp"
#include "schema/base/joined.hpp"
#include "schema/wire/convert.hpp"

#include <algorithm>

namespace pessoa::client {

namespace {

// Keys that the other partitions decide do not wait longer for a partition without a leader.
constexpr duration sample_patience = std::chrono::seconds{3};
constexpr size_t samples_per_node_max = 16;

using sample_outcome = result<sampled_keys>;

struct sample_place {
  topic_id topic;
  int32_t partitions = 0;
  key_placement::question at;
};

sample_outcome read_sample(const capnp::Response<wire::Producer::SampleKeysResults>& answer) {
  if (answer.hasError()) return error_of(answer.getError());
  const auto in = answer.getSample();
  sampled_keys out{{}, in.getKeys(), offset{in.getNext()}, in.getMore()};
  for (const auto name : in.getPartitioners())
    if (const auto known = partitioner_named(text(name))) out.fitting.add(*known);
  return out;
}

kj::Promise<sample_outcome> fetch_sample(wire::Consumer::Client& consumer, const sample_place& of,
                                         offset from) {
  auto call = consumer.fetchRecordsRequest();
  auto request = call.initRequest();
  auto position = request.initPosition();
  wire::write(of.topic, position.initTopic());
  position.setPartition(of.at.partition.value());
  position.setOffset(from.value());
  request.setBytesMax(key_sample_bytes_max);
  request.setRecordsMax(key_sample_records_max);
  request.setWaitMs(0);
  request.setCommitted(true);
  return call.send().then([of, from](capnp::Response<wire::Consumer::FetchRecordsResults>&& answer)
                              -> sample_outcome {
    if (answer.hasError()) {
      const auto why = error_of(answer.getError());
      if (why.code != ec::topic_denied) return why;
      return with_remedy(
          why.code, "nodes before release 0.7 show a table's partitioner only to its readers: " + why.message,
          "name it with the client setting partitioner, such as partitioner=murmur2, or upgrade the nodes",
          why.reason);
    }
    const auto page = answer.getResult();
    sampled_keys out;
    for (const auto record : page.getRecords())
      if (const auto key = record.getKey(); key.isSome())
        out.note({key.getSome().begin(), key.getSome().size()}, of.at.partition, of.partitions);
    out.next = offset{page.getNext().getOffset()};
    out.more = page.getDownloading() || (out.next > from && out.next.value() < page.getLastStable());
    return out;
  });
}

// For a node of release 0.6, which takes no samples.
kj::Promise<sample_outcome> sample_as_reader(wire::Consumer::Client consumer, const sample_place& of) {
  auto call = consumer.offsetRequest();
  auto request = call.initRequest();
  wire::write(of.topic, request.initTopic());
  request.setPartition(of.at.partition.value());
  request.initAt().setStart();
  return call.send().then(
      [consumer,
       of](capnp::Response<wire::Consumer::OffsetResults>&& start) mutable -> kj::Promise<sample_outcome> {
        if (start.hasError()) return sample_outcome{error_of(start.getError())};
        return fetch_sample(consumer, of, std::max(of.at.from, offset{start.getResult().getOffset()}));
      });
}

kj::Promise<sample_outcome> ask_for_sample(link& leader, const sample_place& of) {
  auto call = leader.producer().sampleKeysRequest();
  wire::write(of.topic, call.initTopic());
  call.setPartition(of.at.partition.value());
  call.setFrom(of.at.from.value());
  return call.send().then(
      [](capnp::Response<wire::Producer::SampleKeysResults>&& answer) -> kj::Promise<sample_outcome> {
        return read_sample(answer);
      },
      [session = leader.session(), of](kj::Exception&& thrown) mutable -> kj::Promise<sample_outcome> {
        if (thrown.getType() != kj::Exception::Type::UNIMPLEMENTED) return kj::mv(thrown);
        return sample_as_reader(session.consumerRequest().send().getConsumer(), of);
      });
}

void note_answer(sample_round& round, partition_id partition, const sample_outcome& sample) {
  round.answers.push_back({partition, sample ? std::optional{*sample} : std::nullopt});
  if (sample || round.is_refused) return;
  const auto& why = sample.error();
  round.trouble = why;
  round.is_refused = why.code != ec::timed_out && why.code != ec::offset_out_of_range;
}

} // namespace

kj::Promise<sample_round> sample_keys(engine& core, const known_topic& table,
                                      const std::vector<key_placement::question>& questions) {
  const auto round = std::make_shared<sample_round>();
  parallel_questions all;
  for (const auto& each : questions) {
    const sample_place of{table.id, static_cast<int32_t>(table.info.partitions.size()), each};
    const topic_partition at{table.info.name, each.partition.value()};
    const auto leader = table.info.partitions.at(static_cast<size_t>(at.partition)).leader;
    all.add<sampled_keys>(
        leader < 0 ? "the leader of " + to_string(at) : joined("node ", leader),
        [&core, at, of] {
          return core.ask_leader<sampled_keys>(
              "sampling the keys of " + to_string(at), link_role::produce, at,
              [of](link& to, const known_topic& /*newest*/) { return ask_for_sample(to, of); });
        },
        [round, each](const sample_outcome& sample) { note_answer(*round, each.partition, sample); });
  }
  return std::move(all).ask_all(core, samples_per_node_max, sample_patience).then([round] {
    return std::move(*round);
  });
}

} // namespace pessoa::client
