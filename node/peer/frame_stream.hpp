// One connection between two nodes as frames: reads them whole, writes what is queued together.
//
// Heads are checked before bodies are read (node/peer/frame.hpp). Signals are written before messages;
// messages only as far as the other side's window reaches. Lives on one loop.
#pragma once

#include "node/peer/frame.hpp"
#include "node/stream/foreign_protocol.hpp"
#include "schema/seams/io_loop.hpp"
#include "schema/wire/peer_codec.hpp"

#include <atomic>
#include <deque>
#include <functional>

namespace pessoa::node {

// Of all connections together; for metrics.
struct peer_traffic {
  std::atomic<uint64_t> bytes_sent{0}, bytes_received{0}, messages_sent{0}, messages_received{0};
  std::atomic<uint64_t> queued_bytes{0}; // at this moment
};

struct peer_frame {
  frame_head head;
  byte_view message;            // valid until `take` returns
  bytes batches;                // on the data lane they keep the charge as well
  std::shared_ptr<void> charge; // keeps the frame's memory
};

// A connection on its way to another loop.
struct released_stream {
  kj::Own<kj::AsyncIoStream> stream;
  std::vector<uint8_t> unread; // received behind the last frame that was taken
};

// The system's reason for a broken stream: "Broken pipe".
error stream_error(const kj::Exception& e);

class frame_stream final : private kj::TaskSet::ErrorHandler {
public:
  struct callbacks {
    // A whole frame; an error ends the reading with it.
    std::function<error(peer_frame)> take;
    // Bytes came.
    std::function<void()> heard;
    // Charges a message of so many bytes until it is released, and keeps `memory` as long; may be empty, or return null.
    std::function<std::shared_ptr<void>(size_t bytes, std::shared_ptr<void> memory)> charge;
  };
  // `limits` and `traffic` must outlive it.
  frame_stream(kj::Own<kj::AsyncIoStream> stream, peer::lane lane, const peer_limits& limits,
               peer_traffic& traffic);
  // Goes on where another one has stopped. Requires: the stream has entered this loop.
  frame_stream(released_stream from, peer::lane lane, const peer_limits& limits, peer_traffic& traffic);
  ~frame_stream() noexcept;
  KJ_DISALLOW_COPY(frame_stream);

  // Until the peer ends (disconnected), breaks the framing, or `take` objects. Rejects when the stream does. Once.
  kj::Promise<error> read(callbacks to);
  // Until finish() was called and all signals are written. Rejects when the stream does. Once.
  kj::Promise<void> write();

  void push(const wire::link_signal& signal); // written soon
  void push(wire::peer_parts message);        // call flush() after the last one
  // Passes the queued frames to the stream within this call. Those that must wait for an earlier write or for the window
  // follow by themselves.
  void flush();
  void set_window(uint64_t bytes); // what the other side takes at a time; 0 before
  void released(uint64_t so_far);  // by the other side, since the beginning
  void finish();                   // no more messages
  // Inside `take`: read() then ends with ec::none.
  void stop_reading() { stops_reading_ = true; }
  // Requires: read() was stopped, and write() has ended.
  released_stream release();

  void set_lane(peer::lane lane) { lane_ = lane; }              // once the handshake has said it
  [[nodiscard]] size_t queued_bytes() const { return queued_; } // messages, written in part or not at all
  [[nodiscard]] kj::AsyncIoStream& stream() { return *stream_; }
  [[nodiscard]] foreign_protocol foreign() const { return foreign_; } // after wrong_protocol

private:
  struct outgoing {
    bool is_message;
    frame_head_data head;
    bytes message, batches;
    [[nodiscard]] size_t size() const { return head.size() + message.size() + batches.size(); }
  };
  static constexpr size_t buffer_bytes = 32u << 10;   // small frames come many at a time
  static constexpr size_t frames_at_a_time_max = 300; // three pieces each: below IOV_MAX
  static constexpr size_t write_bytes_max = 4u << 20;

  kj::Promise<error> read_on();
  kj::Promise<error> fill_buffer();
  kj::Promise<error> read_body();
  error begin_frame();
  error end_frame();
  void take_from_buffer();
  void came(size_t count);
  [[nodiscard]] size_t buffered() const { return buffer_end_ - buffer_begin_; }

  outgoing framed(frame_head::kind kind, bytes message, bytes batches) const;
  void flush_soon();
  void taskFailed(kj::Exception&& why) override;
  void choose();
  void wrote();

  kj::Own<kj::AsyncIoStream> stream_;
  peer::lane lane_;
  const peer_limits& limits_;
  peer_traffic& traffic_;

  callbacks to_;
  kj::Array<kj::byte> buffer_;
  size_t buffer_begin_ = 0, buffer_end_ = 0;
  std::optional<frame_head> head_;  // of the frame at hand
  std::shared_ptr<uint8_t[]> body_; // null for a frame that is taken from the buffer
  std::shared_ptr<void> charge_;
  size_t had_ = 0; // bytes of the body

  std::deque<outgoing> signals_, messages_;
  std::vector<outgoing> writing_;
  std::vector<kj::ArrayPtr<const kj::byte>> pieces_; // of `writing_`
  kj::Own<kj::PromiseFulfiller<void>> written_;      // set while write() runs
  uint64_t window_ = 0, sent_ = 0, released_ = 0;
  size_t queued_ = 0;
  bool finishing_ = false, flush_due_ = false, stops_reading_ = false;
  foreign_protocol foreign_ = foreign_protocol::unknown;
  kj::TaskSet writes_{*this}; // last: they go first
};

} // namespace pessoa::node
