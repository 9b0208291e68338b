#include "node/peer/frame_stream.hpp"

#include "schema/base/crc32c.hpp"
#include "schema/seams/transport_failure.hpp"

#include <algorithm>
#include <cstring>

namespace pessoa::node {

error stream_error(const kj::Exception& e) {
  // "::writev(fd, iov): Broken pipe; iovTotal = 80"
  std::string text{e.getDescription().cStr()};
  if (auto end = text.find(';'); end != std::string::npos) text.resize(end);
  if (auto call = text.find("): "); text.rfind("::", 0) == 0 && call != std::string::npos)
    text.erase(0, call + 3);
  return {ec::disconnected, std::move(text), failure_reason(e)};
}

frame_stream::frame_stream(kj::Own<kj::AsyncIoStream> stream, peer::lane lane, const peer_limits& limits,
                           peer_traffic& traffic)
    : stream_(kj::mv(stream)), lane_(lane), limits_(limits), traffic_(traffic),
      buffer_(kj::heapArray<kj::byte>(buffer_bytes)) {}

frame_stream::frame_stream(released_stream from, peer::lane lane, const peer_limits& limits,
                           peer_traffic& traffic)
    : frame_stream(kj::mv(from.stream), lane, limits, traffic) {
  std::ranges::copy(from.unread, buffer_.begin());
  buffer_end_ = from.unread.size();
}

released_stream frame_stream::release() {
  return {kj::mv(stream_), {buffer_.begin() + buffer_begin_, buffer_.begin() + buffer_end_}};
}

frame_stream::~frame_stream() noexcept {
  traffic_.queued_bytes.fetch_sub(queued_, std::memory_order_relaxed);
}

// -- reading ---

kj::Promise<error> frame_stream::read(callbacks to) {
  to_ = std::move(to);
  return read_on();
}

kj::Promise<error> frame_stream::read_on() {
  for (;;) {
    if (!head_) {
      if (buffered() > 0 && !is_frame({buffer_.begin() + buffer_begin_, buffered()})) {
        // Enough bytes to recognise another protocol.
        if (buffered() < 8) return fill_buffer();
      } else if (buffered() < frame_head_bytes) {
        return fill_buffer();
      }
      if (auto bad = begin_frame(); bad.code != ec::none) return bad;
    }
    if (body_) {
      take_from_buffer();
      if (had_ < head_->body_bytes()) return read_body();
    }
    if (auto bad = end_frame(); bad.code != ec::none || stops_reading_) return bad;
  }
}

kj::Promise<error> frame_stream::fill_buffer() {
  if (buffer_begin_ > 0) {
    std::memmove(buffer_.begin(), buffer_.begin() + buffer_begin_, buffered());
    buffer_end_ -= buffer_begin_;
    buffer_begin_ = 0;
  }
  return stream_->tryRead(buffer_.begin() + buffer_end_, 1, buffer_.size() - buffer_end_)
      .then([this](size_t count) -> kj::Promise<error> {
        if (count == 0)
          return error{ec::disconnected, buffered() == 0 ? std::string{"the connection was closed"}
                                                         : "the connection was closed in a frame's header"};
        buffer_end_ += count;
        came(count);
        return read_on();
      });
}

kj::Promise<error> frame_stream::read_body() {
  return stream_->tryRead(body_.get() + had_, 1, head_->body_bytes() - had_)
      .then([this](size_t count) -> kj::Promise<error> {
        if (count == 0) return error{ec::disconnected, "the connection was closed in the middle of a frame"};
        had_ += count;
        came(count);
        return read_on();
      });
}

error frame_stream::begin_frame() {
  byte_view first{buffer_.begin() + buffer_begin_, buffered()};
  if (!is_frame(first)) {
    std::array<uint8_t, frame_head_bytes> all{};
    std::copy_n(first.begin(), std::min(first.size(), all.size()), all.begin());
    foreign_ = recognise(first);
    return decode_head(all, limits_).error();
  }
  auto head = decode_head(first, limits_);
  if (!head) return head.error();
  if (head->what == frame_head::kind::message && head->lane != lane_)
    return {ec::malformed_message, "a message of the other lane"};
  head_ = *head;
  had_ = 0;
  buffer_begin_ += frame_head_bytes;
  // Decoding copies everything but batches.
  if (head->batches_bytes > 0 || head->message_bytes > buffered())
    body_ = std::make_shared_for_overwrite<uint8_t[]>(head->body_bytes());
  if (to_.charge && head->what == frame_head::kind::message)
    charge_ = to_.charge(frame_head_bytes + head->body_bytes(), body_);
  return {};
}

void frame_stream::take_from_buffer() {
  auto count = std::min(head_->body_bytes() - had_, buffered());
  if (count > 0) std::memcpy(body_.get() + had_, buffer_.begin() + buffer_begin_, count);
  had_ += count;
  buffer_begin_ += count;
  if (buffer_begin_ == buffer_end_) buffer_begin_ = buffer_end_ = 0;
}

error frame_stream::end_frame() {
  peer_frame frame{*head_, {}, {}, std::move(charge_)};
  head_.reset();
  const auto body = std::move(body_);
  if (body) {
    const byte_view all{body.get(), frame.head.body_bytes()};
    frame.message = all.first(frame.head.message_bytes);
    // On the data lane the charge lasts as long as the batches, which are large and soon written. Raft keeps
    // small entries for long, so on the control lane the charge ends with the message.
    const bool charged = lane_ == peer::lane::data && frame.charge != nullptr;
    frame.batches = {charged ? frame.charge : body, all.subspan(frame.head.message_bytes)};
  } else {
    frame.message = {buffer_.begin() + buffer_begin_, frame.head.message_bytes};
    buffer_begin_ += frame.head.message_bytes;
  }
  if (crc32c(frame.message) != frame.head.message_checksum)
    return {ec::malformed_message, "the message in a frame is damaged"};
  if (frame.head.what == frame_head::kind::message)
    traffic_.messages_received.fetch_add(1, std::memory_order_relaxed);
  return to_.take(std::move(frame));
}

void frame_stream::came(size_t count) {
  traffic_.bytes_received.fetch_add(count, std::memory_order_relaxed);
  if (to_.heard) to_.heard();
}

// -- writing ---

frame_stream::outgoing frame_stream::framed(frame_head::kind kind, bytes message, bytes batches) const {
  frame_head head{kind, lane_, static_cast<uint32_t>(message.size()), static_cast<uint32_t>(batches.size()),
                  crc32c(message)};
  return {kind == frame_head::kind::message, encode_head(head), std::move(message), std::move(batches)};
}

void frame_stream::push(const wire::link_signal& signal) {
  if (finishing_) return;
  signals_.push_back(framed(frame_head::kind::signal, wire::encode_signal(signal), {}));
  flush_soon();
}

void frame_stream::push(wire::peer_parts message) {
  if (finishing_) return;
  messages_.push_back(
      framed(frame_head::kind::message, std::move(message.message), std::move(message.batches)));
  queued_ += messages_.back().size();
  traffic_.queued_bytes.fetch_add(messages_.back().size(), std::memory_order_relaxed);
}

void frame_stream::set_window(uint64_t bytes) {
  window_ = bytes;
  flush_soon();
}

void frame_stream::released(uint64_t so_far) {
  released_ = std::clamp(so_far, released_, sent_);
  flush_soon();
}

void frame_stream::finish() {
  finishing_ = true;
  flush_soon();
}

kj::Promise<void> frame_stream::write() {
  auto made = kj::newPromiseAndFulfiller<void>();
  written_ = kj::mv(made.fulfiller);
  flush();
  return kj::mv(made.promise);
}

void frame_stream::flush_soon() {
  if (std::exchange(flush_due_, true)) return;
  writes_.add(kj::evalLater([this] {
    flush_due_ = false;
    flush();
  }));
}

void frame_stream::flush() {
  // Nothing more is written after write() has ended, or its caller has dropped it.
  if (!written_ || !written_->isWaiting() || !writing_.empty()) return;
  choose();
  if (writing_.empty()) {
    if (finishing_) written_->fulfill();
    return;
  }
  writes_.add(kj::evalNow([this] {
                return stream_->write(kj::arrayPtr(pieces_.data(), pieces_.size()));
              }).then([this] {
    wrote();
    flush();
  }));
}

void frame_stream::taskFailed(kj::Exception&& why) {
  if (written_) written_->reject(kj::mv(why));
}

// Chooses the next frames: all signals, and messages within the window. The last one may exceed it.
void frame_stream::choose() {
  size_t count = 0;
  auto move_first = [&](std::deque<outgoing>& from) {
    count += from.front().size();
    writing_.push_back(std::move(from.front()));
    from.pop_front();
  };
  while (!signals_.empty() && writing_.size() < frames_at_a_time_max)
    move_first(signals_);
  while (!finishing_ && !messages_.empty() && sent_ - released_ < window_
         && writing_.size() < frames_at_a_time_max && count < write_bytes_max) {
    sent_ += messages_.front().size();
    traffic_.messages_sent.fetch_add(1, std::memory_order_relaxed);
    move_first(messages_);
  }
  for (auto& frame : writing_)
    for (byte_view piece : {byte_view{frame.head}, frame.message.view(), frame.batches.view()})
      if (!piece.empty()) pieces_.push_back(kj::arrayPtr(piece.data(), piece.size()));
}

void frame_stream::wrote() {
  for (auto& frame : writing_) {
    traffic_.bytes_sent.fetch_add(frame.size(), std::memory_order_relaxed);
    if (!frame.is_message) continue;
    queued_ -= frame.size();
    traffic_.queued_bytes.fetch_sub(frame.size(), std::memory_order_relaxed);
  }
  writing_.clear();
  pieces_.clear();
}

} // namespace pessoa::node
