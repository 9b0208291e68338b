// Small programs for the tests of the test kit.
#pragma once

#include "pessoa/testkit.hpp"

#include <catch2/catch.hpp>

#include <set>

namespace pessoa::testkit::programs {

using namespace std::chrono_literals;
using Catch::Contains;
using client::record;
using client::result;

inline client::cluster connect_to(const world& w, const std::map<std::string, std::string>& more = {}) {
  client::settings settings;
  settings.set_all({{"bootstrap.servers", w.bootstrap()}, {"bootstrap.wait.ms", "60000"}}).value();
  settings.set_all({{"auto.offset.reset", "earliest"}, {"session.timeout.ms", "6000"}}).value();
  settings.set_all(more).value();
  return client::cluster::connect(settings).value();
}

// The values are 0 to `count` - 1, and there are five keys.
inline result<void> write_numbers(const world& w, const std::string& topic, int count, duration pause) {
  auto writer = client::producer::create(connect_to(w)).value();
  for (int i = 0; i < count; ++i) {
    writer.send(topic, record{.key = "k" + std::to_string(i % 5), .value = std::to_string(i)});
    sleep_for(pause);
  }
  return writer.flush(2min);
}

// From "in" to "out", exactly once, as the group "copy".
inline result<void> copy_in_transactions(const world& w, const std::stop_token& stop) {
  const auto cluster =
      connect_to(w, {{"group.id", "copy"}, {"transactional.id", "copy"}, {"enable.auto.commit", "false"}});
  auto to = client::producer::create(cluster);
  if (!to) return to.error();
  auto from = client::consumer::create(cluster).value();
  if (auto joined = from.subscribe({"in"}); !joined) return joined;
  while (!stop.stop_requested()) {
    const auto batch = from.poll(1s);
    if (!batch) return batch.error();
    if (batch->empty()) continue;
    if (auto begun = to->begin_transaction(); !begun) return begun;
    for (const auto& each : *batch)
      to->send("out", record{.value = std::string{*each.value}});
    sleep_for(200ms); // most kills find a transaction open
    if (auto added = to->send_offsets(from); !added) return added;
    if (auto committed = to->commit_transaction(); !committed) return committed;
  }
  return from.drain();
}

inline void idle(const std::stop_token& stop) {
  while (!stop.stop_requested())
    sleep_for(100ms);
}

inline std::set<std::string> values_of(const std::vector<record>& records) {
  std::set<std::string> values;
  for (const auto& each : records)
    values.insert(*each.value);
  return values;
}

// 200 records through a transactional copy, under ten seconds of drawn faults. Returns the copies.
inline std::vector<record> copy_under_chaos(world& w) {
  w.create_topic("in", 2);
  w.create_topic("out");
  const auto writer = w.spawn("writer", [&] { return write_numbers(w, "in", 200, 50ms); });
  w.spawn("copy", [&](const std::stop_token& stop) { return copy_in_transactions(w, stop); },
          {.restart = 500ms});
  w.chaos(10s);
  REQUIRE(w.run_until([&] { return writer.ended() && w.lag("copy") == 0; }, 5min));
  return w.read("out");
}

} // namespace pessoa::testkit::programs
