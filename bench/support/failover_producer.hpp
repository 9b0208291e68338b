// The producer whose failover is measured: the native client, or librdkafka. Both have their default settings.
#pragma once

#include <pessoa/cluster.hpp>
#include <pessoa/error.hpp>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

namespace pessoa::bench {

class failover_producer {
public:
  // The record's offset, or why it was not delivered. Called on any thread, and never after the destructor.
  using on_delivery = std::function<void(const client::result<int64_t>&)>;

  failover_producer() = default;
  failover_producer(const failover_producer&) = delete;
  failover_producer& operator=(const failover_producer&) = delete;
  virtual ~failover_producer() = default;

  // Never blocks. After an error nothing was sent; overloaded means that the client's buffer is full.
  virtual client::result<void> send(int partition, const std::string& value, on_delivery done) = 0;
  // Waits until every record is delivered or has failed, for two minutes at most.
  virtual void flush() = 0;
};

// Both throw when the producer cannot be created. Require: the topic exists.
std::unique_ptr<failover_producer> native_producer(const client::cluster& cluster, const std::string& topic);
// `library` is loaded when the benchmark runs, so that any version can be measured and none is needed to build.
std::unique_ptr<failover_producer>
librdkafka_producer(const std::string& library, const std::string& bootstrap, const std::string& topic);

} // namespace pessoa::bench
