// A Kafka client that costs almost nothing, for bench/compare: the server is the limit. It encodes one request, and from then
// on changes only its partitions and offsets; answers are read where they arrive. It reads no metadata, so the broker must
// lead all partitions. Prints one JSON object, which counts the bytes of batches.
#include "bench/support/command.hpp"
#include "bench/support/kafka_wire.hpp"
#include "bench/support/processes.hpp"
#include "kafka/codec/frame.hpp"
#include "kafka/messages/fetch.hpp"
#include "kafka/messages/produce.hpp"
#include "schema/batch/record_batch.hpp"

#include <chrono>
#include <csignal>
#include <random>

namespace {

using namespace pessoa;
using namespace pessoa::bench;

constexpr int16_t produce_version = 7, fetch_version = 4;
constexpr int32_t correlation_id = 1;
// The bare disk of beside_kafka/loads.py follows these three.
constexpr int requests_in_flight = 5;
constexpr int request_records_max = 1000;
constexpr size_t value_bytes = 1000;
// Holds the largest answer that the limits of a fetch allow.
constexpr size_t answer_bytes_max = 64u << 20;

struct arguments {
  std::string verb, address, topic;
  int partitions = 1;
  double megabytes = 1000;
  int batch_kib = 16; // a record counts as one KiB
  int schema_id = 0;  // unless it is 0, values begin with it, for a guarded topic
};

// Reads an answer from front to back. The codec would allocate for each one.
class cursor {
public:
  explicit cursor(byte_view answer) : rest_(answer) {}

  byte_view take(size_t count) {
    if (count > rest_.size()) throw std::runtime_error("an answer is cut off");
    const auto taken = rest_.first(count);
    rest_ = rest_.subspan(count);
    return taken;
  }
  template <class T>
  T number() {
    return load_be<T>(take(sizeof(T)).data());
  }
  // Of an array or of bytes; null counts as empty.
  size_t length() { return static_cast<size_t>(std::max(0, number<int32_t>())); }
  // Goes to the first partition of the only topic, and returns how many there are.
  size_t enter_topic() {
    if (length() != 1) throw std::runtime_error("an answer is not about one topic");
    take(number<uint16_t>());
    return length();
  }
  // Returns the index of the partition, and throws its error.
  int32_t enter_partition() {
    const auto partition = number<int32_t>();
    if (const auto code = number<int16_t>(); code != 0)
      throw std::runtime_error("Kafka's error " + std::to_string(code) + " in partition "
                               + std::to_string(partition));
    return partition;
  }

private:
  byte_view rest_;
};

class connection {
public:
  explicit connection(const std::string& address) : wire_(address) {}

  void send(const std::vector<uint8_t>& request) { wire_.send(request); }
  // The body of the next answer; valid until the next call.
  cursor receive() {
    cursor answer{wire_.receive_into({buffer_.get(), answer_bytes_max})};
    if (answer.number<int32_t>() != correlation_id) throw std::runtime_error("an answer to another request");
    return answer;
  }

private:
  kafka_wire wire_;
  std::unique_ptr<uint8_t[]> buffer_ = std::make_unique_for_overwrite<uint8_t[]>(answer_bytes_max);
};

std::vector<uint8_t> random_batch(int records, int32_t schema_id) {
  const timestamp now{std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds{1}};
  std::mt19937 random;
  std::vector<uint8_t> value(value_bytes);
  batch_builder batch{compression::none, 0};
  for (int record = 0; record < records; ++record) {
    std::ranges::generate(value, [&] { return static_cast<uint8_t>(random()); });
    if (schema_id != 0) {
      value[0] = 0;
      store_be(&value[1], schema_id);
    }
    batch.add({now, std::nullopt, byte_view{value}, {}});
  }
  return batch.finish({});
}

// A request has one batch for each of the next partitions, up to about 1 MiB.
class producer {
public:
  explicit producer(const arguments& o)
      : broker_(o.address), partitions_(o.partitions),
        batches_(static_cast<size_t>(std::min(request_records_max / o.batch_kib, o.partitions))) {
    const auto batch = bytes::take(random_batch(o.batch_kib, o.schema_id));
    batch_bytes_ = batch.size();
    kafka::produce_request request;
    request.acks = -1;
    request.timeout_ms = 30'000;
    auto& to = request.topics.emplace_back();
    to.name = o.topic;
    to.partitions.resize(batches_, {0, kafka::payload{batch}});
    request_ = kafka::encode_request(request, produce_version, correlation_id, "flood").value().joined();
  }

  size_t transfer(size_t wanted) {
    size_t sent = 0;
    for (int open = 0; sent < wanted || open > 0;) {
      if (sent < wanted && open < requests_in_flight) {
        send_request();
        sent += batches_ * batch_bytes_;
        ++open;
      } else {
        take_answer();
        --open;
      }
    }
    return sent;
  }

private:
  void send_request() {
    const size_t entry_bytes = 8 + batch_bytes_; // index, length, batch; the entries end the request
    for (size_t at = request_.size() - batches_ * entry_bytes; at < request_.size(); at += entry_bytes) {
      store_be(&request_[at], next_);
      next_ = (next_ + 1) % partitions_;
    }
    broker_.send(request_);
  }
  void take_answer() {
    auto answer = broker_.receive();
    if (answer.enter_topic() != batches_)
      throw std::runtime_error("an answer has other partitions than its request");
    for (size_t batch = 0; batch < batches_; ++batch) {
      answer.enter_partition();
      answer.take(24); // base offset, append time, start of the log
    }
  }

  connection broker_;
  int32_t partitions_;
  int32_t next_ = 0;
  size_t batches_; // in a request
  size_t batch_bytes_ = 0;
  std::vector<uint8_t> request_;
};

// One fetch at a time, with the limits of Kafka's Java client and without a session.
class consumer {
public:
  explicit consumer(const arguments& o) : broker_(o.address), offsets_(static_cast<size_t>(o.partitions)) {
    kafka::fetch_request request;
    request.max_wait_ms = 500;
    request.min_bytes = 1;
    request.max_bytes = 50 << 20;
    auto& from = request.topics.emplace_back();
    from.topic = o.topic;
    from.partitions.resize(offsets_.size());
    for (auto& each : from.partitions)
      each.partition_max_bytes = 1 << 20;
    request_ = kafka::encode_request(request, fetch_version, correlation_id, "flood").value().joined();
  }

  size_t transfer(size_t wanted) {
    size_t got = 0;
    while (got < wanted) {
      send_request();
      const size_t more = take_answer();
      if (more == 0) throw std::runtime_error("the topic has only " + std::to_string(got) + " bytes");
      got += more;
    }
    return got;
  }

private:
  void send_request() {
    constexpr size_t entry_bytes = 16; // index, offset, limit; the entries end the request
    size_t partition = first_;
    for (size_t at = request_.size() - offsets_.size() * entry_bytes; at < request_.size();
         at += entry_bytes) {
      partition %= offsets_.size();
      store_be(&request_[at], static_cast<int32_t>(partition));
      store_be(&request_[at + 4], offsets_[partition++]);
    }
    broker_.send(request_);
  }
  size_t take_answer() {
    auto answer = broker_.receive();
    answer.take(4); // throttle time
    size_t got = 0;
    for (size_t left = answer.enter_topic(); left > 0; --left) {
      const auto partition = static_cast<size_t>(answer.enter_partition());
      if (partition >= offsets_.size())
        throw std::runtime_error("an answer has other partitions than its request");
      answer.take(16);                   // high watermark, last stable offset
      answer.take(16 * answer.length()); // aborted transactions
      got += take_batches(partition, answer.take(answer.length()));
    }
    return got;
  }
  size_t take_batches(size_t partition, byte_view batches) {
    size_t got = 0;
    while (batches.size() - got >= batch_header_size) {
      const auto header = parse_batch_header(batches.subspan(got));
      if (!header.ok()) throw std::runtime_error("a damaged batch in partition " + std::to_string(partition));
      if (header.value().size() > batches.size() - got) break; // Kafka cuts the last one off at the limit
      if (header.value().base_offset != offset{offsets_[partition]})
        throw std::runtime_error("a batch is missing or doubled in partition " + std::to_string(partition));
      offsets_[partition] += header.value().last_offset_delta + 1;
      got += header.value().size();
      first_ = partition + 1;
    }
    return got;
  }

  connection broker_;
  std::vector<int64_t> offsets_;
  size_t first_ = 0; // of the next request: the partition behind the last one that brought records
  std::vector<uint8_t> request_;
};

template <class Client>
int measure(const arguments& o) {
  Client client{o};
  const double begin = now_seconds();
  const double megabytes = static_cast<double>(client.transfer(static_cast<size_t>(o.megabytes * 1e6))) / 1e6;
  std::printf("{\"mb_s\":%.3f,\"mb\":%.6f}\n", megabytes / (now_seconds() - begin), megabytes);
  return 0;
}

} // namespace

int main(int argc, char** argv) {
  std::signal(SIGPIPE, SIG_IGN); // a closed connection gets its message
  arguments o;
  return run(
      argc, argv,
      {{"", "write|read", &o.verb},
       {"", "HOST:PORT", &o.address},
       {"", "TOPIC", &o.topic},
       {"--partitions", "N", &o.partitions},
       {"--megabytes", "M", &o.megabytes},
       {"--batch-kib", "1..1000", &o.batch_kib},
       {"--schema-id", "ID", &o.schema_id}},
      [&] {
        return (o.verb == "write" || o.verb == "read") && !o.topic.empty() && o.partitions >= 1
               && o.megabytes > 0 && o.megabytes < 1e12 && o.batch_kib >= 1
               && o.batch_kib <= request_records_max;
      },
      [&] { return o.verb == "write" ? measure<producer>(o) : measure<consumer>(o); });
}
