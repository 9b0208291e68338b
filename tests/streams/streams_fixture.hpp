// Results as short texts, and the errors of the test driver.
#pragma once

#include "pessoa/streams.hpp"

#include <catch2/catch.hpp>

namespace pessoa::streams::test {

using namespace std::chrono_literals;
using text = std::string;
using texts = std::vector<std::string>;

// "KEY=VALUE@TIME" for each new record; a window is "START-END:VALUE".
inline texts results(test_driver& driver, const std::string& topic = "out") {
  texts out;
  for (const auto& record : driver.records(topic)) {
    auto value = record.value.value_or("null");
    if (value.starts_with("{\"start\"")) {
      const auto window = nlohmann::json::parse(value);
      value = window["start"].dump() + "-" + window["end"].dump() + ":" + window["value"].dump();
    }
    out.push_back(record.key.value_or("null") + "=" + value + "@" + std::to_string(*record.timestamp_ms));
  }
  return out;
}

inline void send_to(test_driver& driver, const std::string& topic, int32_t partition, const text& value,
                    int64_t time) {
  driver.enqueue(topic, {.key = "k", .value = value, .timestamp_ms = time, .partition = partition});
  driver.process();
}

template <class Work>
client::error failure_of(Work work) {
  try {
    work();
  } catch (const stopped& e) {
    return e.error;
  }
  FAIL("nothing was refused");
  return {};
}

} // namespace pessoa::streams::test
