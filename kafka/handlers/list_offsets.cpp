// ListOffsets: where a partition begins (-2), where it ends for readers (-1), the record with the largest time (-3), and the
// first record that is not older than a time. For read_committed the end is the last stable
// offset. With a bucket, the first offset on the disks (-4) and the last one that is uploaded (-5) are of interest too.
// The replica id is ignored: some consumers leave it at 0.
#include "kafka/handlers/handlers.hpp"

#include <limits>
#include <set>

namespace pessoa::kafka {

namespace {

constexpr int64_t latest = -1, earliest = -2, newest = -3, earliest_local = -4, latest_tiered = -5;

// The first version with such a time.
int16_t first_with(int64_t time) {
  constexpr int16_t with_newest = 7, with_earliest_local = 8, with_latest_tiered = 9;
  switch (time) {
  case newest:
    return with_newest;
  case earliest_local:
    return with_earliest_local;
  case latest_tiered:
    return with_latest_tiered;
  default:
    return time >= earliest ? 0 : std::numeric_limits<int16_t>::max();
  }
}

using partition_question = list_offsets_request::topic::partition;
using partition_entry = list_offsets_response::topic::partition;
using pending = kj::Promise<result<actors::offset_answer>>;

struct open_request {
  exchange x;
  list_offsets_request asked;
  std::set<std::pair<std::string, int32_t>> twice; // what stands in the request more than once
};

result<std::shared_ptr<actors::offset_query>> read(const partition_question& in, int16_t version) {
  if (version < first_with(in.timestamp))
    return error{ec::unsupported_version,
                 "timestamp " + std::to_string(in.timestamp) + " is not supported in this version"};
  auto query = std::make_shared<actors::offset_query>();
  if (in.current_leader_epoch >= 0) query->known_epoch = leader_epoch{in.current_leader_epoch};
  using place = actors::offset_query::place;
  if (in.timestamp == latest) {
    query->at = place::end;
  } else if (in.timestamp == earliest) {
    query->at = place::start;
  } else if (in.timestamp == earliest_local) {
    query->at = place::local_start;
  } else if (in.timestamp == latest_tiered) {
    query->at = place::uploaded;
  } else if (in.timestamp == newest) {
    query->at = place::newest;
  } else {
    query->at = place::time;
    query->time = timestamp{in.timestamp};
  }
  return query;
}

pending ask(const open_request& r, const result<const actors::topic_route*>& topic,
            const partition_question& in) {
  using outcome = result<actors::offset_answer>;
  if (!topic) return outcome{topic.error()};
  if (!r.twice.empty() && r.twice.contains({(*topic)->name, in.partition_index}))
    return outcome{error{ec::invalid_argument, "the partition is in the request twice"}};
  auto query = read(in, r.x.version);
  if (!query) return outcome{query.error()};
  (*query)->committed = r.asked.isolation_level == 1;
  return r.x.to().find_offset((*topic)->id, partition_id{in.partition_index}, std::move(*query));
}

partition_entry entry_of(const exchange& x, const partition_question& in,
                         const result<actors::offset_answer>& outcome) {
  partition_entry out;
  out.partition_index = in.partition_index;
  if (!outcome) {
    out.error_code = x.number_of(outcome.error().code);
    return out;
  }
  out.offset = outcome->at.value();
  out.leader_epoch = outcome->epoch.value();
  if (in.timestamp >= 0 || in.timestamp == newest) out.timestamp = outcome->time.value();
  return out;
}

} // namespace

template <>
kj::Promise<answer> list_offsets_handler::handle(exchange x, list_offsets_request asked) {
  size_t count = 0;
  for (auto& topic : asked.topics)
    count += topic.partitions.size();
  if (auto checked = check_partition_count(count, partitions_per_node_max); !checked)
    return closing(checked.error());
  auto r = std::make_shared<open_request>(open_request{std::move(x), std::move(asked), {}});
  std::set<std::pair<std::string_view, int32_t>> seen;
  for (auto& topic : r->asked.topics)
    for (auto& partition : topic.partitions)
      if (!seen.emplace(topic.name, partition.partition_index).second)
        r->twice.emplace(topic.name, partition.partition_index);
  auto routes = r->x.to().routes();
  auto all = kj::heapArrayBuilder<pending>(count);
  for (auto& topic : r->asked.topics) {
    auto found = r->x.topic_for(api::rights::see_topic, *routes, topic.name);
    for (auto& partition : topic.partitions)
      all.add(ask(*r, found, partition));
  }
  return kj::joinPromises(all.finish()).then([r](kj::Array<result<actors::offset_answer>> outcomes) {
    list_offsets_response out;
    size_t i = 0;
    for (auto& topic : r->asked.topics) {
      auto& entry = out.topics.emplace_back();
      entry.name = topic.name;
      for (auto& partition : topic.partitions)
        entry.partitions.push_back(entry_of(r->x, partition, outcomes[i++]));
    }
    return reply(r->x, out);
  });
}

} // namespace pessoa::kafka
