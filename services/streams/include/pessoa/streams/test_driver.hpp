// Runs a topology's real tasks over memory: no node, thread or disk. Each call returns when all its results are there.
//
//   test_driver test{app};
//   test.send("orders", "7", order{.shop = "Porto"}, at(2s));
//   CHECK(test.values<std::string>("receipts") == std::vector{"Ana: Porto"s});
//
// Each error that run() would return is thrown as `stopped`.
#pragma once

#include "pessoa/streams/erasure.hpp"
#include "pessoa/streams/settings.hpp"

namespace pessoa::streams {

class topology;

class stopped : public std::runtime_error {
public:
  explicit stopped(client::error why) : std::runtime_error(client::explain(why)), error(std::move(why)) {}
  client::error error;
};

struct event_time {
  int64_t ms = 0; // since 1970
};
inline event_time at(std::chrono::milliseconds since_1970) { return {since_1970.count()}; }

struct driver_options {
  int32_t partitions = 1; // of every input
  streams::settings settings =
      {}; // only the policy, the memory, the log and those on idleness have an effect
  std::optional<int64_t> wall_ms = {}; // the wall clock at the start; none: no record is too far ahead
};

class test_driver {
public:
  explicit test_driver(const topology& app, driver_options options = {});
  test_driver(const test_driver&) = delete;
  test_driver& operator=(const test_driver&) = delete;
  ~test_driver();

  // std::nullopt stands for a null key or value. The key decides the partition; null keys go to partition 0.
  template <class K, class V>
  void send(const std::string& topic, const K& key, const V& value, event_time time = {}) {
    enqueue(topic, {.key = bytes_of(key), .value = bytes_of(value), .timestamp_ms = time.ms});
    process();
  }
  // Adds a record without processing it, as if the application were behind. Messages name it by `offset`, if that is given.
  void enqueue(const std::string& topic, client::record record, std::optional<int64_t> offset = {});
  void process();
  // A partition that is behind has more records than were enqueued, so it is not idle, and other inputs wait for it (S1).
  void set_behind(const client::topic_partition& at, bool is_behind);
  // The records that were enqueued and are not processed yet.
  [[nodiscard]] size_t waiting_records(const client::topic_partition& at) const;

  // Lets wall time pass without input, for idleness (S11).
  void advance(std::chrono::milliseconds time);
  // Closes all open windows and joins, as if no record could come any more. Timers do not fire.
  void finish();
  // Replaces all tasks with new ones that know only what was committed.
  void restart();

  // Each takes what was written to the topic since the last call, in order.
  std::vector<client::record> records(const std::string& topic);
  template <class V>
  std::vector<V> values(const std::string& topic) {
    std::vector<V> out;
    for (const auto& record : records(topic))
      out.push_back(value_of<V>(record.value));
    return out;
  }
  template <class K, class V>
  std::vector<std::pair<K, V>> pairs(const std::string& topic) {
    std::vector<std::pair<K, V>> out;
    for (const auto& record : records(topic))
      out.emplace_back(value_of<K>(record.key), value_of<V>(record.value));
    return out;
  }

  [[nodiscard]] const streams::metrics& metrics() const;
  // An estimate for the committed state and the records that wait; memory.bytes bounds the rest.
  [[nodiscard]] size_t stored_bytes() const;

private:
  template <class T>
  static std::optional<std::string> bytes_of(const T& value) {
    if constexpr (std::is_same_v<T, std::nullopt_t>) {
      return std::nullopt;
    } else {
      const detail::owned_t<const T&> owned(value);
      std::string out;
      if (!detail::encode<detail::owned_t<const T&>>(&owned, out)) return std::nullopt;
      return out;
    }
  }
  template <class T>
  static T value_of(const std::optional<std::string>& bytes) {
    if (!bytes && !detail::is_optional<T>)
      throw std::invalid_argument{"a record has a null: read it as a std::optional"};
    return detail::decode<T>(bytes);
  }

  class runner;
  std::unique_ptr<runner> runner_;
};

} // namespace pessoa::streams
