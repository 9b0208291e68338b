// Reads Kafka's requests off a stream, each whole: judges the length before it takes memory, takes the bytes
// from the budgets, keeps time. Does not parse the requests.
//
// A request that fits the reader's own buffer is read whole before anything is taken for it; a larger one is
// admitted when the buffer is full of it. So a client that announces much and sends little holds only its
// buffer. Small requests have budgets of their own, so large ones never block them. While a budget is empty,
// nothing is read, and TCP stops the peer.
//
// Time: the first request must come within its deadline; one that has begun must keep coming and keep a
// minimum rate, which is higher for one so large that others wait for their turn. Time spent waiting for a
// budget, or for the node to read the next request, does not count; but a client without an answered request
// waits for a budget no longer than its deadline, so that others get a turn.
//
// Lives on one loop. Format: docs/internals/formats/framing.md.
#pragma once

#include "node/stream/byte_budget.hpp"
#include "node/stream/foreign_protocol.hpp"
#include "node/stream/stream_traffic.hpp"
#include "schema/limits.hpp"

#include <memory>
#include <optional>
#include <span>

namespace pessoa::node {

struct kafka_frame_options {
  size_t bytes_before_first_max = kafka_bytes_before_first_max; // until set_known()
  size_t bytes_max = kafka_request_bytes_max;
  duration first_deadline = std::chrono::minutes{1};  // some clients connect long before they ask
  duration frame_deadline = std::chrono::seconds{30}; // without a byte, inside a request
  size_t bytes_per_second_min = 16u << 10;         // a request may take frame_deadline and its size by this
  size_t bytes_per_second_of_turns_min = 1u << 20; // above overdraft_bytes_max, while others wait
};

// Where the bytes of one connection's requests are taken from. A request costs its size and request_overhead_bytes.
struct kafka_request_budgets {
  std::shared_ptr<byte_budget> first_small, first_large; // until set_known()
  std::shared_ptr<byte_budget> small, large;
};

// The approximate memory of an open request beside its bytes.
inline constexpr size_t request_overhead_bytes = 1024;

// The body, behind the length. This is the only reference to `data`; the charge goes with `ticket`.
struct kafka_frame {
  std::shared_ptr<uint8_t[]> data;
  size_t size = 0;
  byte_budget::ticket ticket;
};

// For a transfer that fails. Any failure of a socket means that the peer has gone (a machine without power
// shows as a timeout).
inline void rethrow_as_peer_gone(kj::Exception&& e) {
  kj::throwFatalException(kj::Exception{kj::Exception::Type::DISCONNECTED, e.getFile(), e.getLine(),
                                        kj::heapString(e.getDescription())});
}

class kafka_frame_reader {
public:
  // Smaller requests are whole in here before they are admitted. Each idle connection has it.
  static constexpr size_t buffer_bytes = 2048;
  static constexpr size_t request_bytes_min = 8; // key, version, correlation id

  // `stream` and `traffic` must outlive it.
  kafka_frame_reader(kj::AsyncIoStream& stream, io_loop& loop, const kafka_frame_options& options,
                     kafka_request_budgets budgets, stream_traffic& traffic);

  using outcome = result<std::optional<kafka_frame>>;

  // The next request, if it is here and has its room: else nothing, and more() has to come first. A request of nullopt: the
  // peer ended between two. Not after an error. Errors: malformed_message, message_too_large, wrong_protocol (then spoken()
  // says which), disconnected (the peer ended inside a request).
  std::optional<outcome> take();
  // Until take() can say more: waits for the peer's bytes, or for a budget. Requires: take() had nothing. Rejects when the
  // stream does, as DISCONNECTED.
  kj::Promise<void> more();
  // The API key of the next request, from when it is here until it takes its memory; else none.
  [[nodiscard]] std::optional<int16_t> next_api_key() const;
  // Whether a part of the next request is here.
  [[nodiscard]] bool has_bytes() const { return buffered() > 0; }
  // The node has kept that request waiting, which does not count against the peer.
  void restart_deadlines() { began_ = last_byte_ = loop_.timer().now(); }

  // The peer has shown that it speaks Kafka: lifts the limits that hold before. Applies to requests that begin after this.
  void set_known() { known_ = true; }
  void limit_until_known(size_t bytes_max) { options_.bytes_before_first_max = bytes_max; }

  // The error if the peer has exceeded a deadline; overloaded if this node had no room for its first request.
  [[nodiscard]] std::optional<error> overdue() const;
  // Since when it waits for a request of which no byte has come.
  [[nodiscard]] std::optional<kj::TimePoint> idle_since() const;
  [[nodiscard]] foreign_protocol spoken() const { return spoken_; }

private:
  [[nodiscard]] bool may_be_admitted() const;
  kj::Promise<void> fill_buffer();
  kj::Promise<void> wait_for_room();
  void take_memory(byte_budget::ticket ticket);
  kj::Promise<void> read_body();
  outcome give_out();
  [[nodiscard]] size_t buffered() const { return buffer_end_ - buffer_begin_; }
  [[nodiscard]] byte_view seen() const { return {buffer_ + buffer_begin_, buffered()}; }
  error judge_length();
  [[nodiscard]] byte_budget& budget_at_hand() const;
  void take_from_buffer();
  void saw_bytes(size_t count);

  kj::AsyncIoStream& stream_;
  io_loop& loop_;
  kafka_frame_options options_;
  const kafka_request_budgets budgets_;
  stream_traffic& traffic_;

  bool known_ = false;
  bool asked_ = false;   // for the request at hand
  bool waiting_ = false; // for a budget
  bool reading_ = false; // waiting for the peer's bytes, as opposed to a budget or our side
  uint64_t frames_ = 0;
  foreign_protocol spoken_ = foreign_protocol::unknown;
  std::optional<outcome> over_; // no request will come any more
  std::optional<size_t> size_;  // of the request at hand, once judged
  kafka_frame frame_;           // the request at hand, once admitted
  size_t had_ = 0;              // bytes of it in frame_

  size_t buffer_begin_ = 0, buffer_end_ = 0;
  kj::byte buffer_[buffer_bytes];

  kj::TimePoint opened_, began_, last_byte_;
};

} // namespace pessoa::node
