// OffsetFetch: how far groups have come, in the partitions that are named or in all.
#include "kafka/handlers/group_call.hpp"
#include "kafka/handlers/handlers.hpp"

namespace pessoa::kafka {

namespace {

constexpr int16_t first_with_error = 2, first_with_stable = 7, first_with_groups = 8;
// If its assignment has changed meanwhile, librdkafka uses an unstable partition's offset in spite of the error. At -1
// it would apply auto.offset.reset; this value tells it to fetch the committed offset.
constexpr int64_t unstable_offset = -1000;

struct partition_question {
  std::string topic;
  int32_t index = 0;
  std::optional<partition_key> key; // nullopt: there is no such partition
  int16_t denied = 0;
};
struct question {
  std::string group;
  std::optional<std::vector<partition_question>> partitions; // nullopt: all
  std::string member = {};                                   // that asks for itself, from version 9 on
  int32_t epoch = -1;
  bool stable = false;
};
struct found_offset {
  std::string topic;
  int32_t index = 0;
  protocol::fetched_offset stored;
  int16_t error_code = 0;
};
struct outcome {
  std::vector<found_offset> offsets;
  int16_t number = 0;
};

template <class Topics>
question read(const exchange& x, const std::string& group, const std::optional<Topics>& topics) {
  question out{group, std::nullopt};
  if (!topics) return out;
  auto& partitions = out.partitions.emplace();
  const auto routes = x.to().routes();
  for (auto& topic : *topics) {
    const auto denied = x.denial_of(api::rights::fetch_offsets, resource_kind::topic, topic.name);
    auto* route = denied == 0 ? routes->find(topic.name) : nullptr;
    for (auto index : topic.partition_indexes)
      partitions.push_back({topic.name, index, partition_of(route, index), denied});
  }
  return out;
}

// In the order of the request; of all, in that of topics.
std::vector<found_offset> arrange(const exchange& x, const question& q,
                                  const protocol::offsets_fetched& got) {
  std::vector<found_offset> out;
  if (q.partitions) {
    size_t i = 0;
    for (auto& partition : *q.partitions)
      out.push_back({partition.topic, partition.index,
                     partition.key ? got.offsets.at(i++) : protocol::fetched_offset{}, partition.denied});
    return out;
  }
  auto routes = x.to().routes();
  for (auto& stored : got.offsets)
    if (auto* route = routes->find(stored.partition.topic); route != nullptr && x.sees_topic(route->name))
      out.push_back({route->name, stored.partition.index.value(), stored});
  return out;
}

// The group's error is repeated in the partitions where clients need that. Version 1 has no other place for it, and
// aiokafka looks at no other, so it would take the offsets for missing. librdkafka asks a new coordinator only if a
// partition is unstable; otherwise it reads nothing until the next rebalance.
outcome failed_fetch(const exchange& x, const question& q, int16_t code) {
  outcome out{{}, code};
  protocol::fetched_offset unknown;
  unknown.unstable = q.stable
                     && (code == +number::not_coordinator || code == +number::coordinator_not_available
                         || code == +number::coordinator_load_in_progress);
  if (!q.partitions || (x.version >= first_with_stable && !unknown.unstable)) return out;
  for (const auto& partition : *q.partitions)
    out.offsets.push_back({partition.topic, partition.index, unknown, code});
  return out;
}

kj::Promise<outcome> ask(const exchange& x, question q) {
  protocol::fetch_offsets request;
  request.group = q.group;
  request.member = q.member;
  request.epoch = q.epoch;
  request.stable = q.stable;
  if (q.partitions) {
    request.partitions.emplace();
    for (auto& partition : *q.partitions)
      if (partition.key) request.partitions->push_back(*partition.key);
  }
  return x.to().ask_group(q.group, std::move(request)).then([x, q](result<protocol::group_answer> done) {
    if (!done) return failed_fetch(x, q, x.number_of(done.error().code));
    auto& fetched = std::get<protocol::offsets_fetched>(*done);
    if (fetched.error != protocol::group_error::none) return failed_fetch(x, q, +fetched.error);
    return outcome{arrange(x, q, fetched), 0};
  });
}

// One topic's entries lie together in questions and answers alike.
template <class Topic, class Partition>
std::vector<Topic> topics_of(const std::vector<found_offset>& offsets,
                             std::vector<Partition> Topic::*partitions) {
  std::vector<Topic> out;
  for (auto& found : offsets) {
    if (out.empty() || out.back().name != found.topic) out.emplace_back().name = found.topic;
    auto& entry = (out.back().*partitions).emplace_back();
    entry.partition_index = found.index;
    entry.committed_offset = found.stored.unstable ? unstable_offset : found.stored.next.value();
    entry.error_code = found.error_code;
    if (found.stored.unstable) entry.error_code = +protocol::group_error::unstable_offset_commit;
    entry.committed_leader_epoch = found.stored.epoch.value();
    entry.metadata = found.stored.metadata;
  }
  return out;
}

kj::Promise<answer> answer_one(exchange x, offset_fetch_request asked) {
  auto q = read(x, asked.group_id, asked.topics);
  q.stable = asked.require_stable;
  return ask(x, std::move(q)).then([x](outcome done) -> kj::Promise<answer> {
    return in_room(x, [x, done = std::move(done)] {
      offset_fetch_response out;
      if (x.version >= first_with_error) out.error_code = done.number;
      out.topics = topics_of(done.offsets, &offset_fetch_response::topic::partitions);
      return reply(x, out);
    });
  });
}

template <class Topics>
result<void> check_partitions_of_group(const std::optional<Topics>& topics) {
  size_t count = 0;
  if (topics)
    for (auto& topic : *topics)
      count += topic.partition_indexes.size();
  return check_partition_count(count);
}

} // namespace

template <>
kj::Promise<answer> offset_fetch_handler::handle(exchange x, offset_fetch_request asked) {
  using entry = offset_fetch_response::group;
  if (auto checked = check_partitions_of_group(asked.topics); !checked) return closing(checked.error());
  for (auto& group : asked.groups)
    if (auto checked = check_partitions_of_group(group.topics); !checked) return closing(checked.error());
  x.frame = {};
  if (x.version < first_with_groups) return answer_one(std::move(x), std::move(asked));
  const size_t count = asked.groups.size();
  auto fetch_one = [x, groups = std::move(asked.groups), stable = asked.require_stable](size_t index) {
    auto& group = groups[index];
    auto q = read(x, group.group_id, group.topics);
    q.member = group.member_id.value_or("");
    q.epoch = group.member_epoch;
    q.stable = stable;
    return ask(x, std::move(q)).then([id = group.group_id](const outcome& done) {
      entry out;
      out.group_id = id;
      out.error_code = done.number;
      out.topics = topics_of(done.offsets, &offset_fetch_response_group_topic::partitions);
      return out;
    });
  };
  return reply_in_slices<offset_fetch_response, entry>(x, count, std::move(fetch_one));
}

} // namespace pessoa::kafka
