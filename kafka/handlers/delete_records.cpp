// DeleteRecords: partitions begin later from now on. Asked of each partition's leader, all at once.
#include "kafka/handlers/handlers.hpp"

namespace pessoa::kafka {

namespace {

using partition_question = delete_records_request::topic::partition;
using outcome = result<offset>;

kj::Promise<outcome> remove(const exchange& x, const result<const actors::topic_route*>& topic,
                            const partition_question& in, duration patience) {
  if (!topic) return outcome{topic.error()};
  auto late = x.to().after(patience).then([] {
    return outcome{error{ec::timed_out, "the partition did not answer in time"}};
  });
  return x.to()
      .delete_records((*topic)->id, partition_id{in.partition_index}, offset{in.offset})
      .exclusiveJoin(kj::mv(late));
}

} // namespace

template <>
kj::Promise<answer> delete_records_handler::handle(exchange x, delete_records_request asked) {
  auto count = count_partitions(asked.topics);
  if (!count) return closing(count.error());
  auto patience = x.deadline_of_change(asked.timeout_ms) - x.to().time().now();
  auto routes = x.to().routes();
  auto all = kj::heapArrayBuilder<kj::Promise<outcome>>(*count);
  for (auto& topic : asked.topics) {
    auto found = routes->topic_named(topic.name);
    for (auto& partition : topic.partitions)
      all.add(remove(x, found, partition, patience));
  }
  return kj::joinPromises(all.finish()).then([x, asked = std::move(asked)](kj::Array<outcome> outcomes) {
    delete_records_response out;
    size_t i = 0;
    answer_each(asked.topics, out.topics, [&](auto& partition, auto& told) {
      auto& done = outcomes[i++];
      told = {partition.partition_index, done ? done->value() : -1,
              done ? int16_t{0} : x.number_of(done.error().code)};
    });
    return reply(x, out);
  });
}

} // namespace pessoa::kafka
