// The embedded protocol of Kafka's consumers: each member's subscription (ConsumerProtocolSubscription), and
// the assignment that the leading member makes (ConsumerProtocolAssignment).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace pessoa {

// Topics by name, with the numbers of their partitions.
using partitions_by_topic = std::vector<std::pair<std::string, std::vector<int32_t>>>;

// nullopt: these bytes are something else.
std::optional<partitions_by_topic> read_consumer_assignment(std::string_view assignment);
std::string write_consumer_assignment(const partitions_by_topic& partitions);

struct consumer_subscription {
  std::vector<std::string> topics;
  partitions_by_topic owned; // partitions that the member still reads while it joins: cooperative rebalancing
  int32_t generation = -1;   // in which it got them; -1: unknown
  std::string rack = {};     // where the member runs; empty: unknown
  friend bool operator==(const consumer_subscription&, const consumer_subscription&) = default;
};
// nullopt: these bytes are something else.
std::optional<consumer_subscription> read_consumer_subscription(std::string_view subscription);
std::string write_consumer_subscription(const consumer_subscription& subscription);

} // namespace pessoa
