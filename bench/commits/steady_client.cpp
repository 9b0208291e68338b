// The load of steady_load.hpp in Kafka's protocol, with acks=all, on partition 0. It reads no metadata, so the broker must
// lead that partition. Prints one JSON object.
//
// It shares the cores with the servers that it measures. So it writes and reads its two messages in place, without the
// codec, and allocates nothing for a request.
#include "bench/commits/checked.hpp"
#include "bench/commits/steady_load.hpp"
#include "bench/support/command.hpp"
#include "bench/support/kafka_wire.hpp"
#include "schema/base/crc32c.hpp"

#include <ctime>
#include <optional>
#include <utility>

namespace {

using namespace pessoa;
using namespace pessoa::bench;

constexpr int16_t produce_key = 0, produce_version = 7, fetch_key = 1, fetch_version = 4;
constexpr int32_t value_bytes = 1000;
constexpr int32_t fetch_bytes_max = 1 << 20;
constexpr size_t frame_bytes_max = 2 << 20, topic_bytes_max = 249;

class request_writer {
public:
  void begin(int16_t key, int16_t version) {
    at_ = buffer_.data() + sizeof(int32_t);
    put(key);
    put(version);
    put<int32_t>(0); // correlation id
    put_text("steady_client");
  }
  template <class T>
  void put(T value) {
    store_be(reserve(sizeof value), value);
  }
  void put_varint(int32_t value) {
    auto rest = (static_cast<uint32_t>(value) << 1) ^ static_cast<uint32_t>(value >> 31);
    for (; rest > 127; rest >>= 7)
      *at_++ = static_cast<uint8_t>(rest | 128);
    *at_++ = static_cast<uint8_t>(rest);
  }
  void put_partition(std::string_view topic) {
    put<int32_t>(1); // topics
    put_text(topic);
    put<int32_t>(1); // partitions
    put<int32_t>(0);
  }
  uint8_t* reserve(size_t size) { return std::exchange(at_, at_ + size); }
  // Both fill a reserved field of four bytes from all that follows it.
  void fill_length(uint8_t* field) const { store_be(field, static_cast<int32_t>(at_ - field - 4)); }
  void fill_checksum(uint8_t* field) const { store_be(field, crc32c({field + 4, at_})); }

  void send_to(int socket) {
    fill_length(buffer_.data());
    for (const auto* from = buffer_.data(); from < at_;)
      from += checked(send(socket, from, static_cast<size_t>(at_ - from), MSG_NOSIGNAL), "send");
  }

private:
  void put_text(std::string_view text) {
    put(static_cast<int16_t>(text.size()));
    at_ = std::copy(text.begin(), text.end(), at_);
  }

  std::vector<uint8_t> buffer_ = std::vector<uint8_t>(frame_bytes_max);
  uint8_t* at_ = nullptr;
};

struct response_reader {
  byte_view rest;

  byte_view take(size_t size) {
    if (size > rest.size()) throw std::runtime_error("a response ends early");
    return std::exchange(rest, rest.subspan(size)).first(size);
  }
  template <class T>
  T read() {
    return load_be<T>(take(sizeof(T)).data());
  }
  void check_partition() {
    take(4);                // topics
    take(read<uint16_t>()); // name
    take(4 + 4);            // partitions, index
    if (const auto code = read<int16_t>(); code != 0)
      throw std::runtime_error("Kafka's error " + std::to_string(code)
                               + "; does this broker lead partition 0?");
  }
};

// Requires: at most one request in flight.
class connection {
public:
  explicit connection(const std::string& address) : wire_(address) {}

  [[nodiscard]] int socket() const { return wire_.descriptor(); }
  // Reads once. Returns the body of the response if that completes it.
  std::optional<response_reader> receive() {
    const auto size = checked(read(socket(), buffer_.data() + filled_, buffer_.size() - filled_), "read");
    if (size == 0) throw std::runtime_error("the broker closed the connection; is this its Kafka listener?");
    filled_ += static_cast<size_t>(size);
    if (filled_ < 4 || filled_ - 4 < load_be<uint32_t>(buffer_.data())) return std::nullopt;
    response_reader response{{buffer_.data(), std::exchange(filled_, 0)}};
    response.take(4 + 4); // length, correlation id
    return response;
  }

private:
  kafka_wire wire_;
  std::vector<uint8_t> buffer_ = std::vector<uint8_t>(frame_bytes_max);
  size_t filled_ = 0;
};

class kafka_client final : public load_client {
public:
  kafka_client(const std::string& address, std::string topic)
      : producer_(address), consumer_(address), topic_(std::move(topic)) {}

  [[nodiscard]] int producer_socket() const override { return producer_.socket(); }
  [[nodiscard]] int consumer_socket() const override { return consumer_.socket(); }

  void produce(int64_t records) override {
    out_.begin(produce_key, produce_version);
    out_.put<int16_t>(-1);     // no transactional id
    out_.put<int16_t>(-1);     // acks=all
    out_.put<int32_t>(30'000); // timeout, ms
    out_.put_partition(topic_);
    auto* length = out_.reserve(4);
    put_batch(static_cast<int32_t>(records));
    out_.fill_length(length);
    out_.send_to(producer_.socket());
  }

  // The first acknowledgement starts the consumer, at its offset.
  bool receive_acknowledgement() override {
    auto response = producer_.receive();
    if (!response) return false;
    response->check_partition();
    if (position_ < 0) {
      position_ = response->read<int64_t>();
      fetch();
    }
    return true;
  }

  int64_t receive_records() override {
    auto response = consumer_.receive();
    if (!response) return 0;
    response->take(4); // throttle time
    response->check_partition();
    response->take(8 + 8); // high watermark, last stable offset
    const auto aborted = static_cast<size_t>(std::max(0, response->read<int32_t>()));
    response->take(16 * aborted + 4); // and the length of the batches, which end the response
    const auto before = position_;
    while (response->rest.size() >= 8 + 4) {
      const auto base = response->read<int64_t>();
      const auto length = response->read<uint32_t>();
      if (length > response->rest.size()) break; // Kafka cuts the last batch at the limit
      response_reader batch{response->take(length)};
      batch.take(4 + 1 + 4 + 2); // leader epoch, magic, checksum, attributes
      position_ = base + batch.read<int32_t>() + 1;
    }
    fetch();
    return position_ - before;
  }

private:
  void put_batch(int32_t records) {
    const int64_t now_ms = std::time(nullptr) * 1000;
    out_.put<int64_t>(0); // base offset
    auto* length = out_.reserve(4);
    out_.put<int32_t>(-1); // leader epoch
    out_.put<int8_t>(2);   // magic
    auto* checksum = out_.reserve(4);
    out_.put<int16_t>(0);  // attributes
    out_.put(records - 1); // last offset delta
    out_.put(now_ms);      // first timestamp
    out_.put(now_ms);      // largest timestamp
    out_.put<int64_t>(-1); // producer id
    out_.put<int16_t>(-1); // producer epoch
    out_.put<int32_t>(-1); // sequence
    out_.put(records);
    for (int32_t index = 0; index < records; ++index)
      put_record(index);
    out_.fill_length(length);
    out_.fill_checksum(checksum);
  }

  void put_record(int32_t index) {
    static_assert(value_bytes < 8192 && request_records_max < 8192, "a varint has at most two bytes");
    const auto varint_bytes = [](int32_t value) { return value < 64 ? 1 : 2; };
    out_.put_varint(4 + varint_bytes(index) + varint_bytes(value_bytes) + value_bytes);
    out_.put<int8_t>(0); // attributes
    out_.put_varint(0);  // timestamp delta
    out_.put_varint(index);
    out_.put_varint(-1); // no key
    out_.put_varint(value_bytes);
    out_.reserve(value_bytes); // any bytes will do
    out_.put_varint(0);        // headers
  }

  void fetch() {
    out_.begin(fetch_key, fetch_version);
    out_.put<int32_t>(-1);  // not a replica
    out_.put<int32_t>(500); // longest wait, ms
    out_.put<int32_t>(1);   // fewest bytes
    out_.put(fetch_bytes_max);
    out_.put<int8_t>(0); // read_uncommitted
    out_.put_partition(topic_);
    out_.put(position_);
    out_.put(fetch_bytes_max);
    out_.send_to(consumer_.socket());
  }

  connection producer_, consumer_;
  std::string topic_;
  request_writer out_;
  int64_t position_ = -1;
};

} // namespace

int main(int argc, char** argv) {
  std::string address, topic;
  load_options load;
  return run(
      argc, argv,
      {{"", "HOST:PORT", &address},
       {"", "TOPIC", &topic},
       {"--rate", "R", &load.rate},
       {"--records", "N", &load.records},
       {"--lone", "", &load.lone}},
      [&] { return !topic.empty() && topic.size() <= topic_bytes_max && load.valid(); },
      [&] {
        kafka_client client{address, topic};
        run_load(client, {.records = 1}); // from here on the consumer waits at the end
        std::printf("{%s}\n", run_load(client, load).json_members().c_str());
        return 0;
      });
}
