// The requests of kafka-transactions (KIP-664): ListTransactions, DescribeTransactions, DescribeProducers, and
// WriteTxnMarkers, which may only abort.
#include "kafka/handlers/handlers.hpp"
#include "kafka/handlers/sliced_reply.hpp"
#include "schema/internal_topics.hpp"

#include <kj/vector.h>

#include <set>

namespace pessoa::kafka {

namespace {

using transaction_listing = result<protocol::transaction_answer>;
using producers_outcome = result<std::shared_ptr<const producer_table>>;

constexpr std::array transaction_states{"Empty",        "Ongoing",          "PrepareCommit",
                                        "PrepareAbort", "CompleteCommit",   "CompleteAbort",
                                        "Dead",         "PrepareEpochFence"};
constexpr duration abort_poll_interval = std::chrono::milliseconds{50};
constexpr int32_t abort_wait_ms = 5'000;

list_transactions_response filter_transactions(const exchange& x, const list_transactions_request& asked,
                                               const std::vector<transaction_listing>& listings) {
  list_transactions_response out;
  const std::set<std::string> states{asked.state_filters.begin(), asked.state_filters.end()};
  const std::set<int64_t> producers{asked.producer_id_filters.begin(), asked.producer_id_filters.end()};
  for (const auto& state : states)
    if (std::ranges::count(transaction_states, state) == 0) out.unknown_state_filters.push_back(state);
  const auto now = x.to().time().wall();
  auto matches = [&](const protocol::transaction_description& each) {
    return (states.empty() || states.contains(each.state))
           && (producers.empty() || producers.contains(each.producer.producer.value()))
           && (asked.duration_filter < 0
               || (each.started != no_timestamp && now - each.started > asked.duration_filter));
  };
  for (const auto& listing : listings) {
    if (!listing && listing.error().code != ec::not_leader)
      out.error_code = x.number_of(listing.error().code);
    if (!listing) continue;
    for (const auto& each : listing->listed)
      if (matches(each) && api::sees_transaction(x.to(), each.id))
        out.transaction_states.push_back({each.id, each.producer.producer.value(), each.state});
  }
  return out;
}

void describe_transaction(const protocol::transaction_description& from,
                          const actors::routing_snapshot& routes,
                          describe_transactions_response::transaction& out) {
  out.transaction_state = from.state;
  out.transaction_timeout_ms = from.timeout_ms;
  out.transaction_start_time_ms = from.started.value();
  out.producer_id = from.producer.producer.value();
  out.producer_epoch = from.producer.epoch.value();
  for (const auto& key : from.participants) {
    const auto* topic = routes.find(key.topic);
    if (topic == nullptr) continue;
    if (out.topics.empty() || out.topics.back().name != topic->name)
      out.topics.emplace_back().name = topic->name;
    out.topics.back().partitions.push_back(key.index.value());
  }
}

void describe_producers(const producer_table& table, describe_producers_response::topic::partition& out) {
  std::map<producer_id, describe_producers_response::topic::partition::producer> all;
  for (const auto& [id, entry] : table.entries())
    all[id] = {id.value(),
               entry.epoch.value(),
               entry.count > 0 ? entry.newest().last_sequence : -1,
               entry.last_used.value(),
               -1,
               -1};
  for (const auto& [id, entry] : table.transactions().entries()) {
    auto& producer = all[id];
    producer.producer_id = id.value();
    producer.producer_epoch = std::max<int32_t>(producer.producer_epoch, entry.epoch.value());
    producer.last_timestamp = std::max(producer.last_timestamp, entry.since.value());
    producer.coordinator_epoch = -1;
    producer.current_txn_start_offset = entry.first.value();
  }
  for (const auto& [id, producer] : all)
    out.active_producers.push_back(producer);
}

template <class Topics, class Visit>
kj::Promise<void> each_partition(Topics& topics, Visit visit, size_t topic = 0, size_t partition = 0) {
  for (; topic < topics.size() && partition == topics[topic].partitions.size(); ++topic)
    partition = 0;
  if (topic == topics.size()) return kj::READY_NOW;
  return visit(topics[topic].name, topics[topic].partitions[partition])
      .then(
          [&topics, visit, topic, partition] { return each_partition(topics, visit, topic, partition + 1); });
}

kj::Promise<producers_outcome> producers_of(const exchange& x, const std::string& topic, int32_t index) {
  if (const auto allowed = api::permit(x.to(), api::rights::describe_producers, resource_kind::topic, topic);
      !allowed)
    return producers_outcome{allowed.error()};
  const auto key = partition_of(x.to().routes()->find(topic), index);
  if (!key) return producers_outcome{ec::unknown_partition, "there is no such partition"};
  return x.to().producers(*key);
}

// The coordinator decides. Resolves when the transaction has ended here, whichever way.
kj::Promise<int16_t> abort_open(const exchange& x, const partition_key& key,
                                const producer_identity& producer, instant deadline,
                                offset first = no_offset) {
  return x.to().producers(key).then([=](const producers_outcome& table) -> kj::Promise<int16_t> {
    if (!table) return x.number_of(table.error().code);
    const auto* entry = (*table)->transactions().find(producer.producer);
    const bool open = entry != nullptr && entry->is_open();
    if (!open || (first != no_offset && entry->first != first)) return int16_t{0};
    if (entry->epoch > producer.epoch) return x.number_of(ec::invalid_producer_epoch);
    if (x.to().time().now() >= deadline) return x.number_of(ec::timed_out);
    auto asked = first == no_offset ? x.to().request_abort(key, {producer.producer, entry->epoch})
                                    : kj::Promise<result<void>>{result<void>{}};
    return asked.then([=, first = entry->first](const result<void>& audited) -> kj::Promise<int16_t> {
      if (!audited) return x.number_of(audited.error().code);
      return x.to().after(abort_poll_interval).then([=] {
        return abort_open(x, key, producer, deadline, first);
      });
    });
  });
}

} // namespace

template <>
kj::Promise<answer> list_transactions_handler::handle(exchange x, list_transactions_request asked) {
  x.frame = {};
  const auto routes = x.to().routes();
  const auto* topic = routes->find(transactions_topic);
  kj::Vector<kj::Promise<transaction_listing>> all;
  for (size_t i = 0; topic != nullptr && i < topic->partitions.size(); ++i)
    all.add(x.to().transactions_of(partition_id{static_cast<int32_t>(i)}));
  return kj::joinPromises(all.releaseAsArray())
      .then([x, asked = std::move(asked)](kj::Array<transaction_listing> listings) {
        auto out = filter_transactions(
            x, asked, {std::make_move_iterator(listings.begin()), std::make_move_iterator(listings.end())});
        return in_room(x, [x, out = std::move(out)] { return reply(x, out); });
      });
}

template <>
kj::Promise<answer> describe_transactions_handler::handle(exchange x, describe_transactions_request asked) {
  using entry = describe_transactions_response::transaction;
  x.frame = {};
  const size_t count = asked.transactional_ids.size();
  auto describe_one = [x, ids = std::move(asked.transactional_ids)](size_t index) {
    return x.to()
        .ask_transaction(protocol::describe_transaction{ids[index]})
        .then([x, id = ids[index]](const transaction_listing& done) {
          entry out;
          out.transactional_id = id;
          if (done)
            describe_transaction(done->listed.at(0), *x.to().routes(), out);
          else
            out.error_code = done.error().code == ec::not_found ? +number::transactional_id_not_found
                                                                : x.number_of(done.error().code);
          std::erase_if(out.topics, [&x](const auto& topic) { return !x.sees_topic(topic.name); });
          return out;
        });
  };
  return reply_in_slices<describe_transactions_response, entry>(x, count, std::move(describe_one));
}

// One partition after the other: each has a copy of up to 10,000 producers.
template <>
kj::Promise<answer> describe_producers_handler::handle(exchange x, describe_producers_request asked) {
  constexpr size_t producers_max = 1'000'000; // in one answer
  if (auto count = count_partitions(asked.topics); !count) return closing(count.error());
  x.frame = {};
  const auto out = std::make_shared<describe_producers_response>();
  const auto listed = std::make_shared<size_t>(0);
  answer_each(asked.topics, out->topics, [](int32_t index, auto& told) { told.partition_index = index; });
  auto describe_one = [x, listed](const std::string& topic,
                                  describe_producers_response::topic::partition& told) {
    return producers_of(x, topic, told.partition_index).then([x, listed, &told](producers_outcome table) {
      if (*listed >= producers_max)
        table = error{ec::overloaded, "the answer is full: ask for fewer partitions at a time"};
      if (table) {
        describe_producers(**table, told);
        *listed += told.active_producers.size();
      } else {
        told.error_code = x.number_of(table.error().code);
        told.error_message = client_text(table.error());
      }
    });
  };
  return each_partition(out->topics, describe_one).then([x, out] {
    return in_room(x, [x, out] { return reply(x, *out); });
  });
}

template <>
kj::Promise<answer> write_txn_markers_handler::handle(exchange x, write_txn_markers_request asked) {
  constexpr size_t partitions_max = 100; // Kafka's tool sends one
  x.frame = {};
  const auto out = std::make_shared<write_txn_markers_response>();
  const auto allowed = api::permit_abort_in_partition(x.to());
  const auto denied = allowed ? int16_t{0} : x.number_of(allowed.error().code);
  size_t count = 0;
  for (const auto& marker : asked.markers) {
    auto& told = out->markers.emplace_back();
    told.producer_id = marker.producer_id;
    for (const auto& topic : marker.topics) {
      auto& entry = told.topics.emplace_back();
      entry.name = topic.name;
      for (const auto index : topic.partition_indexes)
        entry.partitions.push_back({index, denied != 0 ? denied : +number::invalid_request});
      count += topic.partition_indexes.size();
    }
  }
  kj::Vector<kj::Promise<void>> all;
  const auto routes = x.to().routes();
  for (size_t i = 0; i < asked.markers.size() && count <= partitions_max && denied == 0; ++i) {
    const auto& marker = asked.markers[i];
    if (marker.transaction_result) continue;
    const producer_identity producer{producer_id{marker.producer_id}, producer_epoch{marker.producer_epoch}};
    for (auto& topic : out->markers[i].topics)
      for (auto& told : topic.partitions) {
        told.error_code = +number::unknown_topic_or_partition;
        if (const auto key = partition_of(routes->find(topic.name), told.partition_index))
          all.add(abort_open(x, *key, producer, x.deadline_in(abort_wait_ms)).then([&told](int16_t code) {
            told.error_code = code;
          }));
      }
  }
  return kj::joinPromises(all.releaseAsArray()).then([x, out] { return reply(x, *out); });
}

} // namespace pessoa::kafka
