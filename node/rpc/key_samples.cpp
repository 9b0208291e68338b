#include "node/rpc/key_samples.hpp"

#include "node/rpc/remote_nodes.hpp"
#include "node/rpc/translate.hpp"
#include "schema/partitioners.hpp"
#include "schema/wire/cancellation.hpp"

#include <algorithm>

namespace pessoa::node {

namespace {

using sample_outcome = result<sampled_keys>;

struct sampled_partition {
  partition_key key;
  int32_t partitions = 0;
};

// With the records of open transactions, whose keys are about to count.
kj::Promise<result<api::fetched_records>> read_page(api::front& node, const partition_key& key, offset from) {
  auto command = std::make_shared<actors::fetch_command>();
  command->from = from;
  command->bytes_min = 0;
  command->bytes_max = key_sample_bytes_max;
  command->deadline = node.time().now();
  command->with_aborted = true;
  command->is_for_writer = true;
  return node.fetch_records(key.topic, key.index, std::move(command),
                            {key_sample_records_max, key_sample_bytes_max});
}

void note_keys(sampled_keys& sample, const record_page& page, const sampled_partition& of) {
  for (const auto& record : page.records)
    if (record.key) sample.note(as_bytes(*record.key), of.key.index, of.partitions);
}

// A second writer with another partitioner shows only among the newest records.
kj::Promise<sample_outcome> add_newest(api::front& node, const sampled_partition& of,
                                       const sampled_keys& oldest, offset end) {
  constexpr int64_t newest_records = 100;
  return read_page(node, of.key, std::max(oldest.next, offset{end.value() - newest_records}))
      .then([of, sample = oldest](const result<api::fetched_records>& read) mutable -> sample_outcome {
        PESSOA_CHECK(read);
        note_keys(sample, read->page, of);
        return sample;
      });
}

kj::Promise<sample_outcome> take_sample(api::front& node, const sampled_partition& of, offset from,
                                        bool with_newest) {
  return read_page(node, of.key, from)
      .then([&node, of, from,
             with_newest](const result<api::fetched_records>& read) -> kj::Promise<sample_outcome> {
        if (!read) return sample_outcome{read.error()};
        if (read->downloading)
          return sample_outcome{ec::overloaded, "the records are being read from the bucket"};
        sampled_keys sample;
        note_keys(sample, read->page, of);
        sample.next = std::max(read->page.next, from);
        sample.more = sample.next > from && sample.next < read->high_watermark;
        if (!sample.more || !with_newest) return sample_outcome{sample};
        return add_newest(node, of, sample, read->high_watermark);
      });
}

void write_sample(const sampled_keys& sample, wire::KeySample::Builder out) {
  std::vector<std::string> names;
  for (const auto each : key_partitioners)
    if (sample.fitting.contains(each)) names.emplace_back(name_of(each));
  auto list = out.initPartitioners(static_cast<unsigned>(names.size()));
  for (unsigned i = 0; i < list.size(); ++i)
    list.set(i, names[i].c_str());
  out.setKeys(sample.keys);
  out.setNext(sample.next.value());
  out.setMore(sample.more);
}

} // namespace

kj::Promise<void> sample_keys(rpc_caller& caller, sample_keys_context context) {
  const auto asked = context.getParams();
  const partition_key key{wire::read<topic_id>(asked.getTopic()), partition_id{asked.getPartition()}};
  if (auto leader = caller.leader_elsewhere(key.topic, key.index))
    return caller.others.sessions().ask(
        leader, context, relay_margin, ec::leader_not_available,
        [context, key](wire::Session::Client there) mutable {
          auto request = there.producerRequest().send().getProducer().sampleKeysRequest();
          wire::write(key.topic, request.initTopic());
          request.setPartition(key.index.value());
          request.setFrom(context.getParams().getFrom());
          return request.send();
        });
  auto parked = caller.park();
  if (!parked) return fail(context, parked.error());
  allow_cancellation(context);
  auto query = std::make_shared<actors::offset_query>();
  query->at = actors::offset_query::place::start;
  auto& node = caller.to;
  return node.find_offset(key.topic, key.index, std::move(query))
      .then([&node, key, from = offset{asked.getFrom()}](
                const result<actors::offset_answer>& start) -> kj::Promise<sample_outcome> {
        if (!start) return sample_outcome{start.error()};
        const auto routes = node.routes();
        const auto* topic = routes->find(key.topic);
        if (topic == nullptr) return sample_outcome{api::no_topic_with_id(key.topic)};
        const sampled_partition of{key, static_cast<int32_t>(topic->partitions.size())};
        return take_sample(node, of, std::max(from, start->at), from < offset{0});
      })
      .then([context](const sample_outcome& sample) mutable {
        if (!sample) return refuse(context, sample.error());
        write_sample(*sample, context.getResults().initSample());
      })
      .attach(std::move(*parked));
}

} // namespace pessoa::node
