// DeleteRecords: partitions begin later from now on. Asked of each partition's leader, all at once.
#include "kafka/handlers/handlers.hpp"

namespace pessoa::kafka {

namespace {

using partition_question = delete_records_request::topic::partition;
using outcome = delete_records_response::topic::partition;

kj::Promise<outcome> remove(const exchange& x, const result<const actors::topic_route*>& topic,
                            const partition_question& in, duration patience) {
  const auto index = in.partition_index;
  if (!topic) return outcome{index, -1, x.number_of(topic.error().code)};
  // It would take the only record of old keys.
  if ((*topic)->config.cleanup == cleanup_policy::compact)
    return outcome{index, -1, +number::policy_violation};
  auto late = x.to().after(patience).then([] {
    return result<offset>{error{ec::timed_out, "the partition did not answer in time"}};
  });
  return x.to()
      .delete_records((*topic)->id, partition_id{index}, offset{in.offset})
      .exclusiveJoin(kj::mv(late))
      .then([x, index](const result<offset>& start) {
        return start ? outcome{index, start->value(), 0}
                     : outcome{index, -1, x.number_of(start.error().code)};
      });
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
    auto found = x.topic_for(api::rights::delete_records, *routes, topic.name);
    for (auto& partition : topic.partitions)
      all.add(remove(x, found, partition, patience));
  }
  return kj::joinPromises(all.finish()).then([x, asked = std::move(asked)](kj::Array<outcome> outcomes) {
    delete_records_response out;
    size_t i = 0;
    answer_each(asked.topics, out.topics, [&](auto&, auto& told) { told = outcomes[i++]; });
    return reply(x, out);
  });
}

} // namespace pessoa::kafka
