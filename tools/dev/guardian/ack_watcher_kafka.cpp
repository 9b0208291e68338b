#include "kafka/codec/frame.hpp"
#include "kafka/messages/produce.hpp"
#include "schema/base/endian.hpp"
#include "tools/dev/guardian/ack_watcher.hpp"

#include <algorithm>
#include <deque>

namespace pessoa::dev {

namespace {

class kafka_ack_watcher final : public ack_watcher {
public:
  [[nodiscard]] std::optional<size_t> message_size(byte_view beginning) const override {
    if (beginning.size() < length_bytes) return length_bytes;
    const size_t length = load_be<uint32_t>(beginning.data());
    return length > watched_bytes_max ? std::nullopt : std::optional{length_bytes + length};
  }

  void on_request(byte_view message) override {
    const auto head = kafka::read_request_head(body_of(message));
    if (!head || !head->version_known || head->api->key != kafka::api_key::produce) return;
    if (open_.size() == open_max) open_.pop_front();
    open_.push_back({head->correlation_id, head->version});
  }

  std::vector<acked_topic> on_answer(byte_view message) override {
    if (message.size() < length_bytes + sizeof(int32_t)) return {};
    const auto request = std::ranges::find(open_, load_be<int32_t>(message.data() + length_bytes),
                                           &open_request::correlation_id);
    if (request == open_.end()) return {};
    const auto answer = kafka::decode_response<kafka::produce_response>(body_of(message), request->version,
                                                                        request->correlation_id);
    open_.erase(open_.begin(), request + 1); // answers come in order
    if (!answer) return {};
    std::vector<acked_topic> out;
    for (auto& topic : answer->topics)
      if (std::ranges::any_of(topic.partitions, [](auto& partition) { return partition.error_code == 0; }))
        out.push_back({topic.name, topic.name.empty() ? to_string(topic.topic_id) : ""});
    return out;
  }

private:
  static constexpr size_t length_bytes = 4;
  static constexpr size_t open_max = 1 << 16; // requests with acks=0 are never answered

  struct open_request {
    int32_t correlation_id;
    int16_t version;
  };

  static bytes body_of(byte_view message) { return {nullptr, message.subspan(length_bytes)}; }

  std::deque<open_request> open_;
};

} // namespace

std::unique_ptr<ack_watcher> watch_kafka_acks() { return std::make_unique<kafka_ack_watcher>(); }

} // namespace pessoa::dev
