// A handler serves one API: its versions are in its type, and its function turns a decoded request into a
// promised answer.
//
//   using fetch_handler = handler<fetch_request, 4, 16>;                         // kafka/handlers/handlers.hpp
//   template <> kj::Promise<answer> fetch_handler::handle(exchange x, fetch_request asked) { ... }   // fetch.cpp
//
// A handler speaks to the front and to nothing else. It answers every error in the request's version; it
// closes the connection only for errors that the answer cannot express. Commands to partitions are sent
// before it returns.
#pragma once

#include "api/rights.hpp"
#include "kafka/codec/frame.hpp"
#include "kafka/codec/promises.hpp"
#include "kafka/errors.hpp"
#include "kafka/server.hpp"

#include <algorithm>
#include <functional>

namespace pessoa::kafka {

// One request being served. A cheap copy; keeps what it needs alive.
struct exchange {
  std::shared_ptr<const service_options> options;
  std::shared_ptr<caller> from;
  request_frame frame; // the whole request, head included
  api_key key{};
  int16_t version = 0;
  int32_t correlation_id = 0;

  [[nodiscard]] api::front& to() const { return *from->to; }
  [[nodiscard]] int16_t number_of(ec code) const { return kafka_number(code, key, version); }
  // The right comes before the topic's existence. Errors: topic_denied, unknown_topic.
  [[nodiscard]] result<const actors::topic_route*> topic_for(const api::needs& operation,
                                                             const actors::routing_snapshot& routes,
                                                             const std::string& name) const;
  // 0, or Kafka's number of the denial.
  [[nodiscard]] int16_t denial_of(const api::needs& operation, resource_kind kind,
                                  std::string_view name) const;
  [[nodiscard]] bool sees_topic(std::string_view name) const { return api::sees_topic(to(), name); }
  // Those of the bit set `offered` that the caller has the right to.
  [[nodiscard]] int32_t allowed_of(int32_t offered, resource_kind kind,
                                   std::string_view name = cluster_resource) const;
  // Now and `ms`, which a client chose: not negative, at most ten minutes.
  [[nodiscard]] instant deadline_in(int32_t ms) const;
  // The same, and at least a second: a change waits for disks, whatever the client thinks of it.
  [[nodiscard]] instant deadline_of_change(int32_t ms) const;
};

// The answer in the request's version. An answer that cannot be encoded is a bug or too large, and ends the
// connection.
template <class Response>
answer reply(const exchange& x, const Response& response) {
  answer out;
  auto message = encode_response(response, x.version, x.correlation_id);
  if (message)
    out.message = std::move(*message);
  else
    out.close = message.error();
  return out;
}
inline int32_t throttle_ms(duration pause) {
  return static_cast<int32_t>(std::chrono::ceil<std::chrono::milliseconds>(pause).count());
}
// No answer, and the end of the connection.
answer closing(error why);

inline constexpr size_t unreserved_reply_bytes_max =
    64u << 10; // bounded by how many requests a connection may have open
inline constexpr duration reply_memory_pause = std::chrono::milliseconds{100};
inline constexpr int reply_memory_tries = 50;
// For answers that may be much larger than their requests: the result of `build` is counted against the
// memory for answers. When that is full, the answer is built again a little later; after some seconds the
// connection ends (overloaded).
kj::Promise<answer> in_room(exchange x, std::function<answer()> build, int tries = reply_memory_tries);

// Requests name partitions by the thousand; each costs memory.
result<void> check_partition_count(size_t count, size_t limit = partitions_per_request_max);
template <class Topics>
result<size_t> count_partitions(const Topics& topics, size_t limit = partitions_per_request_max) {
  size_t count = 0;
  for (auto& topic : topics)
    count += topic.partitions.size();
  PESSOA_CHECK(check_partition_count(count, limit));
  return count;
}

// An entry for each topic of the request, and in it one for each of its partitions, which `tell` fills in.
template <class Topics, class Entries, class Tell>
void answer_each(const Topics& topics, Entries& out, Tell tell) {
  for (auto& topic : topics) {
    auto& entry = out.emplace_back();
    entry.name = topic.name;
    for (auto& partition : topic.partitions)
      tell(partition, entry.partitions.emplace_back());
  }
}

// nullopt: the topic has no such partition, or (null) there is no such topic.
std::optional<partition_key> partition_of(const actors::topic_route* topic, int32_t index);

// The node's address for the listener that this client has reached; nullopt: it has no listener of that name.
std::optional<host_port> listener_address(const exchange& x, const node_registered& node);

// Where the client finds the brokers of the cluster: those with that listener that are not down, and this node where
// it was reached.
struct broker_address {
  node_id node;
  host_port at;
  std::string rack; // empty: none
};
std::vector<broker_address> broker_addresses(const exchange& x, const actors::routing_snapshot& routes);
[[nodiscard]] bool is_among(const std::vector<broker_address>& brokers, node_id node);

// Kafka's bit set of operations: those that the APIs offer.
constexpr int32_t bit(int operation) { return 1 << operation; }
inline constexpr int32_t topic_operations =
    bit(3) | bit(4) | bit(5) | bit(6) | bit(7) | bit(8) | bit(10)
    | bit(11); // read, write, create, delete, alter, describe (configs), alter configs
inline constexpr int32_t cluster_operations =
    bit(5) | bit(8) | bit(10) | bit(12); // create, describe (configs), idempotent

template <class Request, int16_t Min, int16_t Max>
struct handler {
  using request = Request;
  static constexpr api_key key = Request::message_key;
  static constexpr version_range versions{Min, Max};
  static_assert(promised(key) == versions, "a handler does what kafka/codec/promises.hpp promises");
  static_assert(Request::version_min <= Min && Max <= Request::version_max, "the codec knows these versions");

  // Never rejects but for a bug.
  static kj::Promise<answer> handle(exchange x, Request asked);
};

} // namespace pessoa::kafka
