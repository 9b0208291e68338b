// Kafka producers that cost almost nothing, for bench/compare: each connection sends one record with acks=all, and the next
// when that is acknowledged. They read no metadata, so the broker must lead all partitions. Prints one JSON object.
#include "bench/support/command.hpp"
#include "bench/support/kafka_wire.hpp"
#include "bench/support/processes.hpp"
#include "kafka/codec/frame.hpp"
#include "kafka/messages/produce.hpp"
#include "schema/batch/record_batch.hpp"

#include <array>
#include <chrono>
#include <deque>
#include <sys/epoll.h>

namespace {

using namespace pessoa;
using namespace pessoa::bench;

constexpr int16_t produce_version = 7;
constexpr int32_t correlation_id = 1;
constexpr int timeout_ms = 30'000;
constexpr size_t record_bytes = 200;
constexpr double warm_up_seconds = 0.3;

struct arguments {
  std::string address, topic;
  int partitions = 1;
  int clients = 1;
  double seconds = 2;
};

std::vector<uint8_t> request_for(const std::string& topic, int32_t partition) {
  const std::vector<uint8_t> value(record_bytes, 'v');
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  batch_builder batch{compression::none, 0};
  batch.add({timestamp{now / std::chrono::milliseconds{1}}, std::nullopt, byte_view{value}, {}});
  kafka::produce_request request;
  request.acks = -1;
  request.timeout_ms = timeout_ms;
  auto& to = request.topics.emplace_back();
  to.name = topic;
  to.partitions.push_back({partition, kafka::payload{bytes::take(batch.finish({}))}});
  return kafka::encode_request(request, produce_version, correlation_id, "waiting_clients").value().joined();
}

struct client {
  client(const arguments& o, int number)
      : wire(o.address), request(request_for(o.topic, number % o.partitions)) {}

  // With one request under way, one read brings exactly its response.
  void take_response() {
    std::array<uint8_t, 1024> buffer{};
    const auto size = read(wire.descriptor(), buffer.data(), buffer.size());
    if (size < 4 || load_be<uint32_t>(buffer.data()) != size - 4)
      throw std::runtime_error("an incomplete response");
    const auto body = bytes::copy(byte_view{buffer}.subspan(4, static_cast<size_t>(size) - 4));
    const auto response =
        kafka::decode_response<kafka::produce_response>(body, produce_version, correlation_id);
    if (const auto code = response.value().topics.at(0).partitions.at(0).error_code; code != 0)
      throw std::runtime_error("Kafka's error " + std::to_string(code));
  }

  kafka_wire wire;
  std::vector<uint8_t> request;
};

int measure(const arguments& o) {
  const int poller = epoll_create1(EPOLL_CLOEXEC);
  std::deque<client> clients;
  for (int number = 0; number < o.clients; ++number) {
    auto& added = clients.emplace_back(o, number);
    epoll_event wanted{EPOLLIN, {&added}};
    if (epoll_ctl(poller, EPOLL_CTL_ADD, added.wire.descriptor(), &wanted) != 0)
      throw std::runtime_error("epoll_ctl failed");
    added.wire.send(added.request);
  }
  const double begin = now_seconds() + warm_up_seconds;
  size_t requests = 0, counted = 0;
  std::vector<epoll_event> events(clients.size());
  for (int open = o.clients; open > 0;) {
    const int ready = epoll_wait(poller, events.data(), o.clients, timeout_ms);
    if (ready <= 0) throw std::runtime_error("the broker does not respond");
    for (const auto& event : std::span{events}.first(static_cast<size_t>(ready))) {
      auto& answered = *static_cast<client*>(event.data.ptr);
      answered.take_response();
      ++requests;
      const double elapsed = now_seconds() - begin;
      if (elapsed >= o.seconds) {
        --open;
        continue;
      }
      counted += elapsed >= 0 ? 1 : 0;
      answered.wire.send(answered.request);
    }
  }
  std::printf("{\"per_s\":%.0f,\"requests\":%zu}\n", static_cast<double>(counted) / o.seconds, requests);
  return 0;
}

} // namespace

int main(int argc, char** argv) {
  arguments o;
  return run(
      argc, argv,
      {{"", "HOST:PORT", &o.address},
       {"", "TOPIC", &o.topic},
       {"--partitions", "N", &o.partitions},
       {"--clients", "N", &o.clients},
       {"--seconds", "S", &o.seconds}},
      [&] { return !o.topic.empty() && o.partitions >= 1 && o.clients >= 1 && o.seconds > 0; },
      [&] { return measure(o); });
}
