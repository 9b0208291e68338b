#include "kafka/codec/promises.hpp"
#include "kafka/messages/fetch.hpp"
#include "kafka/messages/list_offsets.hpp"
#include "schema/base/joined.hpp"
#include "schema/batch/record_batch.hpp"
#include "schema/topic_config.hpp"
#include "services/mirror/source/source_requests.hpp"

#include <algorithm>
#include <set>

namespace pessoa::mirror {

namespace {

std::string source_place_name(const source_place& place) {
  return joined(place.topic, '[', place.index, ']');
}

client::error left_out_of_answer(const source_place& place) {
  return source_error(ec::leader_not_available,
                      source_place_name(place) + " is missing in the source's answer");
}

bool tells_of_newer_leader(const client::error& why) {
  return why.code == ec::not_leader || why.code == ec::fenced_leader_epoch;
}

// After a request by name: whether the broker's topic of this name is still the one that was meant.
std::optional<client::error> replaced_topic(const source_metadata& now, const source_place& place) {
  const auto found = std::ranges::lower_bound(now.topics, place.topic, {}, &source_topic::name);
  if (found == now.topics.end() || found->name != place.topic) return left_out_of_answer(place);
  if (found->error && found->error->code != ec::unknown_topic) return found->error;
  if (!found->error && (place.id.is_nil() || found->id == place.id)) return std::nullopt;
  return source_error(ec::unknown_topic_id,
                      source_place_name(place) + " at the source: the broker has no topic with its id");
}

// Kafka ends its answer at a number of bytes, wherever that is.
bytes without_partial_batch(const bytes& records) {
  size_t end = 0;
  while (records.size() - end >= batch_length_prefix) {
    const size_t size = batch_length_prefix + load_be<uint32_t>(records.data() + end + sizeof(int64_t));
    if (size > records.size() - end) break;
    end += size;
  }
  return records.slice(0, end);
}

kafka::fetch_request fetch_request_of(const source_fetch& wanted, int16_t version) {
  constexpr int16_t first_with_divergence = 12;
  const bool by_id = version >= kafka::first_fetch_with_topic_ids;
  kafka::fetch_request out;
  out.max_wait_ms = static_cast<int32_t>(wanted.wait_max.count());
  out.min_bytes = 1;
  out.max_bytes = wanted.bytes_max;
  out.isolation_level = wanted.read_committed ? 1 : 0;
  const std::string* last = nullptr;
  for (const auto& item : wanted.items) {
    if (last == nullptr || *last != item.place.topic) {
      auto& topic = out.topics.emplace_back();
      if (by_id)
        topic.topic_id = item.place.id;
      else
        topic.topic = item.place.topic;
    }
    last = &item.place.topic;
    auto& partition = out.topics.back().partitions.emplace_back();
    partition.partition = item.place.index;
    partition.current_leader_epoch = item.place.leader_epoch;
    partition.fetch_offset = item.from;
    if (version >= first_with_divergence) partition.last_fetched_epoch = item.last_fetched_epoch;
    partition.partition_max_bytes = item.bytes_max.value_or(wanted.partition_bytes_max);
  }
  return out;
}

source_fetched source_fetched_of(const kafka::fetch_response_partition& told, const source_place& place) {
  source_fetched out;
  out.log_start = told.log_start_offset;
  out.high_watermark = told.high_watermark;
  out.last_stable = told.last_stable_offset;
  if (told.error_code != 0) {
    out.error = source_refusal(told.error_code, source_place_name(place));
  } else if (told.diverging_epoch.end_offset >= 0) {
    out.divergence = {told.diverging_epoch.epoch, told.diverging_epoch.end_offset};
  } else if (told.records && !told.records->empty()) {
    out.batches = without_partial_batch(told.records->data());
    if (told.aborted_transactions)
      for (const auto& aborted : *told.aborted_transactions)
        out.aborted.push_back({aborted.producer_id, aborted.first_offset});
    std::ranges::sort(out.aborted, {}, &source_aborted_transaction::first_offset);
  } else if (told.preferred_read_replica >= 0 && told.preferred_read_replica != place.leader) {
    out.error = source_error(ec::invalid_config,
                             "the source sends readers of " + source_place_name(place) + " to a follower",
                             "its replica.selector.class must leave clients without a rack at the leader");
  }
  return out;
}

source_fetched failed_fetch(client::error why) {
  source_fetched out;
  out.error = std::move(why);
  return out;
}

// Entries for the places with the numbers `asked`, which have one leader.
client::result<void> list_offsets_at(source_brokers& brokers, const std::vector<source_place>& places,
                                     const std::vector<size_t>& asked, source_bound bound,
                                     std::vector<client::result<int64_t>>& out) {
  constexpr int64_t earliest = -2, latest = -1;
  std::map<std::string, std::map<int32_t, int32_t>> epochs;
  for (const auto at : asked)
    epochs[places[at].topic][places[at].index] = places[at].leader_epoch;
  kafka::list_offsets_request request;
  request.isolation_level = bound == source_bound::last_stable ? 1 : 0;
  std::vector<std::string> names;
  for (const auto& [name, partitions] : epochs) {
    auto& topic = request.topics.emplace_back();
    topic.name = names.emplace_back(name);
    for (const auto& [index, epoch] : partitions) {
      auto& partition = topic.partitions.emplace_back();
      partition.partition_index = index;
      partition.current_leader_epoch = epoch;
      partition.timestamp = bound == source_bound::start ? earliest : latest;
    }
  }
  const auto leader = places[asked.front()].leader;
  PESSOA_TRY(const auto connection, brokers.borrow(leader, broker_use::others));
  PESSOA_TRY(const auto answer, connection->call<kafka::list_offsets_response>(request, brokers.deadline()));
  PESSOA_TRY(const auto now, metadata_of(*connection, names, brokers.deadline()));
  std::map<std::pair<std::string_view, int32_t>, const kafka::list_offsets_response_partition*> told;
  for (const auto& topic : answer.topics)
    for (const auto& partition : topic.partitions)
      told[{topic.name, partition.partition_index}] = &partition;
  for (const auto at : asked) {
    const auto& place = places[at];
    const auto* entry = told[{place.topic, place.index}];
    if (auto replaced = replaced_topic(now, place))
      out[at] = std::move(*replaced);
    else if (entry != nullptr && entry->error_code != 0)
      out[at] = source_refusal(entry->error_code, source_place_name(place));
    else if (entry == nullptr || entry->offset < 0)
      out[at] = left_out_of_answer(place);
    else
      out[at] = entry->offset;
    if (!out[at] && tells_of_newer_leader(out[at].error())) brokers.prefer(leader);
  }
  return {};
}

} // namespace

client::result<std::vector<source_fetched>> fetch_from_source(source_brokers& brokers,
                                                              const source_fetch& wanted) {
  PESSOA_TRY(const auto connection, brokers.borrow(wanted.broker, broker_use::fetches));
  auto version = connection->version(kafka::api_key::fetch);
  const auto has_id = [](const source_fetch_item& item) { return !item.place.id.is_nil(); };
  if (!std::ranges::all_of(wanted.items, has_id))
    version = std::min<int16_t>(version, kafka::first_fetch_with_topic_ids - 1);
  const bool by_id = version >= kafka::first_fetch_with_topic_ids;
  const auto request = fetch_request_of(wanted, version);
  const auto deadline = brokers.deadline() + wanted.wait_max;
  kafka::fetch_response answer;
  // A broker that throttles leaves all partitions out. The next call waits, or fails at the deadline.
  do {
    PESSOA_TRY(answer, connection->call<kafka::fetch_response>(request, deadline, version));
  } while (answer.topics.empty() && answer.throttle_time_ms > 0 && source_clock::now() < deadline);
  if (answer.error_code != 0) return source_refusal(answer.error_code, "a fetch");

  std::optional<source_metadata> now;
  if (!by_id && std::ranges::any_of(wanted.items, has_id)) {
    std::set<std::string> names;
    for (const auto& item : wanted.items)
      names.insert(item.place.topic);
    PESSOA_TRY(const auto other, brokers.borrow(wanted.broker, broker_use::others));
    PESSOA_TRY(now,
               metadata_of(*other, std::vector<std::string>{names.begin(), names.end()}, brokers.deadline()));
  }
  std::map<std::tuple<topic_id, std::string_view, int32_t>, const kafka::fetch_response_partition*> told;
  for (const auto& topic : answer.topics)
    for (const auto& partition : topic.partitions)
      told[{topic.topic_id, topic.topic, partition.partition_index}] = &partition;
  std::vector<source_fetched> out;
  for (const auto& item : wanted.items) {
    const auto& place = item.place;
    const auto* entry =
        by_id ? told[{place.id, "", place.index}] : told[{topic_id{}, place.topic, place.index}];
    if (auto replaced = now ? replaced_topic(*now, place) : std::nullopt)
      out.push_back(failed_fetch(std::move(*replaced)));
    else
      out.push_back(entry != nullptr ? source_fetched_of(*entry, place)
                                     : failed_fetch(left_out_of_answer(place)));
    if (out.back().error && tells_of_newer_leader(*out.back().error)) brokers.prefer(wanted.broker);
  }
  return out;
}

std::vector<client::result<int64_t>>
list_source_offsets(source_brokers& brokers, const std::vector<source_place>& places, source_bound bound) {
  std::vector<client::result<int64_t>> out(places.size(), int64_t{-1});
  std::map<int32_t, std::vector<size_t>> by_leader;
  for (size_t at = 0; at < places.size(); ++at)
    if (places[at].leader >= 0)
      by_leader[places[at].leader].push_back(at);
    else
      out[at] = source_error(ec::leader_not_available,
                             source_place_name(places[at]) + " has no leader at the source");
  for (const auto& [leader, asked] : by_leader)
    if (const auto listed = list_offsets_at(brokers, places, asked, bound, out); !listed)
      for (const auto at : asked)
        out[at] = listed.error();
  return out;
}

} // namespace pessoa::mirror
