#include "bench/support/failover_producer.hpp"

#include "bench/support/in_sync.hpp"
#include "schema/base/murmur2.hpp"

#include <pessoa/producer.hpp>

#include <array>
#include <atomic>
#include <chrono>
#include <cstdio>
#include <dlfcn.h>
#include <stdexcept>
#include <thread>

namespace pessoa::bench {

namespace {

constexpr std::chrono::milliseconds flush_timeout{125'000};

class native final : public failover_producer {
public:
  native(const client::cluster& cluster, std::string topic)
      : producer_(need(client::producer::create(cluster), "the producer cannot begin")),
        topic_(std::move(topic)),
        partitions_(static_cast<int32_t>(
            need(producer_.topic(topic_), "the producer does not find its topic").partitions.size())) {}
  ~native() override { producer_.close(std::chrono::milliseconds{0}); }

  client::result<void> send(int partition, const std::string& value, on_delivery done) override {
    auto key = value.substr(0, value.find(' '));
    while (partition_of_key(as_bytes(key), partitions_).value()
           != partition) // an indexed topic takes no other
      key += '.';
    client::record_ref record;
    record.key = key;
    record.value = value;
    record.partition = partition;
    return producer_.try_send(topic_, record,
                              [done = std::move(done)](const client::result<client::delivery>& stored) {
                                if (stored)
                                  done(stored.value().offset);
                                else
                                  done(stored.error());
                              });
  }
  void flush() override { (void)producer_.flush(flush_timeout); }

private:
  client::producer producer_;
  std::string topic_;
  int32_t partitions_;
};

// The layout of rd_kafka_message_t, which is part of librdkafka's ABI.
struct delivery_report {
  int error;
  void* topic;
  int32_t partition;
  void* value;
  size_t value_size;
  void* key;
  size_t key_size;
  int64_t offset;
  void* opaque;
};

class librdkafka final : public failover_producer {
public:
  librdkafka(const std::string& library, const std::string& bootstrap, const std::string& topic)
      : library_(dlopen(library.c_str(), RTLD_NOW)) {
    if (library_ == nullptr)
      throw std::runtime_error(std::string{dlerror()}
                               + "; run scripts/setup, or name the file with --librdkafka");
    std::fprintf(stderr, "librdkafka %s\n", call<const char*>("rd_kafka_version_str"));
    std::array<char, 512> why{};
    auto* settings = call<void*>("rd_kafka_conf_new");
    // A broken connection is no news here.
    for (auto [key, value] : {std::pair{"bootstrap.servers", bootstrap.c_str()}, std::pair{"log_level", "2"}})
      if (call<int>("rd_kafka_conf_set", settings, key, value, why.data(), why.size()) != 0)
        throw std::runtime_error(why.data());
    call<void>("rd_kafka_conf_set_dr_msg_cb", settings, &delivered);
    constexpr int as_producer = 0;
    producer_ = call<void*>("rd_kafka_new", as_producer, settings, why.data(), why.size());
    if (producer_ == nullptr) throw std::runtime_error(why.data());
    topic_ = call<void*>("rd_kafka_topic_new", producer_, topic.c_str(), static_cast<void*>(nullptr));
    poller_ = std::thread{[this] {
      while (!ending_)
        call<int>("rd_kafka_poll", producer_, 50);
    }};
  }
  ~librdkafka() override {
    ending_ = true;
    poller_.join();
    call<void>("rd_kafka_topic_destroy", topic_);
    call<void>("rd_kafka_destroy", producer_);
  }

  client::result<void> send(int partition, const std::string& value, on_delivery done) override {
    constexpr int copy_value = 2, queue_full = -184;
    auto report = std::make_unique<pending>(pending{this, std::move(done)});
    if (call<int>("rd_kafka_produce", topic_, int32_t{partition}, copy_value, value.data(), value.size(),
                  static_cast<void*>(nullptr), size_t{0}, report.get())
        == 0) {
      std::ignore = report.release(); // delivered() deletes it
      return {};
    }
    auto code = call<int>("rd_kafka_last_error");
    return client::error{code == queue_full ? client::ec::overloaded : client::ec::internal, describe(code)};
  }
  void flush() override { call<int>("rd_kafka_flush", producer_, static_cast<int>(flush_timeout.count())); }

private:
  struct pending {
    librdkafka* owner;
    on_delivery done;
  };

  static void delivered(void*, const delivery_report* report, void*) {
    const std::unique_ptr<pending> record{static_cast<pending*>(report->opaque)};
    if (report->error == 0)
      record->done(report->offset);
    else
      record->done(client::error{client::ec::unknown_result, record->owner->describe(report->error)});
  }

  [[nodiscard]] std::string describe(int code) const {
    return std::string{"librdkafka: "} + call<const char*>("rd_kafka_err2str", code);
  }

  // The arguments must have the types of the function's parameters.
  template <class Result, class... Arguments>
  Result call(const char* name, Arguments... arguments) const {
    auto* function = dlsym(library_, name);
    if (function == nullptr) throw std::runtime_error(std::string{"the library has no function "} + name);
    return reinterpret_cast<Result (*)(Arguments...)>(function)(arguments...);
  }

  void* library_; // stays loaded
  void* producer_ = nullptr;
  void* topic_ = nullptr;
  std::atomic<bool> ending_{false};
  std::thread poller_;
};

} // namespace

std::unique_ptr<failover_producer> native_producer(const client::cluster& cluster, const std::string& topic) {
  return std::make_unique<native>(cluster, topic);
}

std::unique_ptr<failover_producer>
librdkafka_producer(const std::string& library, const std::string& bootstrap, const std::string& topic) {
  return std::make_unique<librdkafka>(library, bootstrap, topic);
}

} // namespace pessoa::bench
