#include "schema/records/consumer_assignment.hpp"

#include "schema/base/endian.hpp"

namespace pessoa {

namespace {

constexpr int16_t first_with_owned = 1, first_with_generation = 2,
                  first_with_rack = 3; // versions of a subscription

// Big-endian numbers from the front of a text; nullopt when it is too short.
template <class T>
std::optional<T> take(std::string_view& from) {
  if (from.size() < sizeof(T)) return std::nullopt;
  auto out = load_be<T>(reinterpret_cast<const uint8_t*>(from.data()));
  from.remove_prefix(sizeof(T));
  return out;
}

// Reads a count of entries that take at least `size` bytes each, and refuses one that the text is too short
// for.
std::optional<size_t> take_count(std::string_view& from, size_t size) {
  auto count = take<int32_t>(from);
  if (!count || *count < 0 || static_cast<size_t>(*count) > from.size() / size) return std::nullopt;
  return static_cast<size_t>(*count);
}

std::optional<std::string> take_name(std::string_view& from) {
  auto size = take<int16_t>(from);
  if (!size || *size < 0 || static_cast<size_t>(*size) > from.size()) return std::nullopt;
  std::string name{from.substr(0, static_cast<size_t>(*size))};
  from.remove_prefix(static_cast<size_t>(*size));
  return name;
}

std::optional<partitions_by_topic> take_partitions(std::string_view& from) {
  constexpr size_t topic_bytes_min = 6, partition_bytes = 4;
  partitions_by_topic out;
  auto topics = take_count(from, topic_bytes_min);
  if (!topics) return std::nullopt;
  for (size_t i = 0; i < *topics; ++i) {
    auto name = take_name(from);
    auto partitions = name ? take_count(from, partition_bytes) : std::nullopt;
    if (!partitions) return std::nullopt;
    auto& entry = out.emplace_back(std::move(*name), std::vector<int32_t>{});
    for (size_t k = 0; k < *partitions; ++k)
      entry.second.push_back(*take<int32_t>(from));
  }
  return out;
}

// The assignor's own bytes. nullopt: cut off.
std::optional<std::string_view> take_user_data(std::string_view& from) {
  auto size = take<int32_t>(from);
  if (!size || *size > static_cast<int64_t>(from.size())) return std::nullopt;
  auto out = from.substr(0, *size < 0 ? 0 : static_cast<size_t>(*size));
  from.remove_prefix(out.size());
  return out;
}

template <class T>
void put(std::string& to, T number) {
  uint8_t raw[sizeof(T)];
  store_be(raw, number);
  to.append(reinterpret_cast<const char*>(raw), sizeof raw);
}

void put(std::string& to, const std::string& name) {
  put(to, static_cast<int16_t>(name.size()));
  to += name;
}

void put(std::string& to, const partitions_by_topic& partitions) {
  put(to, static_cast<int32_t>(partitions.size()));
  for (auto& [topic, numbers] : partitions) {
    put(to, topic);
    put(to, static_cast<int32_t>(numbers.size()));
    for (auto number : numbers)
      put(to, number);
  }
}

} // namespace

std::optional<partitions_by_topic> read_consumer_assignment(std::string_view rest) {
  auto version = take<int16_t>(rest);
  if (!version || *version < 0) return std::nullopt;
  return take_partitions(rest); // ignores the assignor's own data and fields of newer versions
}

std::string write_consumer_assignment(const partitions_by_topic& partitions) {
  std::string out;
  put(out, int16_t{0});
  put(out, partitions);
  put(out, int32_t{-1});
  return out;
}

std::optional<consumer_subscription> read_consumer_subscription(std::string_view rest) {
  constexpr size_t name_bytes_min = 2;
  consumer_subscription out;
  auto version = take<int16_t>(rest);
  auto topics = version && *version >= 0 ? take_count(rest, name_bytes_min) : std::nullopt;
  if (!topics) return std::nullopt;
  for (size_t i = 0; i < *topics; ++i) {
    auto name = take_name(rest);
    if (!name) return std::nullopt;
    out.topics.push_back(std::move(*name));
  }
  auto user_data = take_user_data(rest);
  if (!user_data) return std::nullopt;
  // Before the format had a place for it, Kafka's sticky assignors ended their own bytes with the generation.
  if (user_data->size() >= sizeof(int32_t)) {
    auto last = user_data->substr(user_data->size() - sizeof(int32_t));
    out.generation = *take<int32_t>(last);
  }
  // kafka-go names version 1, and writes the fields of version 0.
  if (*version < first_with_owned || (*version == first_with_owned && rest.empty())) return out;
  auto owned = take_partitions(rest);
  if (!owned) return std::nullopt;
  out.owned = std::move(*owned);
  if (*version < first_with_generation) return out;
  auto generation = take<int32_t>(rest);
  if (!generation) return std::nullopt;
  out.generation = *generation;
  if (*version < first_with_rack) return out;
  constexpr std::string_view none{"\xff\xff", 2};
  if (rest.starts_with(none)) return out;
  auto rack = take_name(rest);
  if (!rack) return std::nullopt;
  out.rack = std::move(*rack);
  return out;
}

std::string write_consumer_subscription(const consumer_subscription& subscription) {
  std::string out;
  put(out, subscription.rack.empty() ? first_with_generation : first_with_rack);
  put(out, static_cast<int32_t>(subscription.topics.size()));
  for (auto& topic : subscription.topics)
    put(out, topic);
  put(out, static_cast<int32_t>(sizeof(int32_t))); // for readers of the first versions
  put(out, subscription.generation);
  put(out, subscription.owned);
  put(out, subscription.generation);
  if (!subscription.rack.empty()) put(out, subscription.rack);
  return out;
}

} // namespace pessoa
