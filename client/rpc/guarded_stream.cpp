#include "client/rpc/guarded_stream.hpp"

#include "schema/base/endian.hpp"
#include "schema/seams/transport_failure.hpp"
#include "schema/topic_config.hpp"

#include <capnp/rpc.capnp.h>
#include <capnp/serialize.h>
#include <kj/debug.h>

#include <algorithm>
#include <cstring>
#include <set>
#include <vector>

namespace pessoa::client {

namespace {

// Replies come from a builder that adds segments as it grows; Cap'n Proto's own reader stops at 512.
constexpr uint32_t segments_max = 512;

constexpr size_t word_size = sizeof(capnp::word);
// Most messages take one read. The rest of a larger one is read straight into its own memory.
constexpr size_t read_buffer_words = (32u << 10) / word_size;
constexpr size_t finish_words_max = 8;

using message_segments = kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>>;

size_t table_size(size_t segments) { return (segments / 2 + 1) * word_size; }

void append_table(message_segments message, std::vector<uint8_t>& out) {
  const auto begin = out.size();
  out.resize(begin + table_size(message.size()));
  store_le(&out[begin], static_cast<uint32_t>(message.size() - 1));
  for (size_t i = 0; i < message.size(); ++i)
    store_le(&out[begin + 4 * (i + 1)], static_cast<uint32_t>(message[i].size()));
}

class guarded_stream final : public capnp::MessageStream {
public:
  using read_message = kj::Maybe<capnp::MessageReaderAndFds>;

  guarded_stream(kj::Own<kj::AsyncIoStream> inner, size_t message_bytes_max,
                 std::shared_ptr<guard_findings> findings)
      : inner_(kj::mv(inner)), guard_(message_bytes_max), findings_(std::move(findings)) {}

  kj::Promise<read_message> tryReadMessage(kj::ArrayPtr<kj::AutoCloseFd> /*descriptors*/,
                                           capnp::ReaderOptions options,
                                           kj::ArrayPtr<capnp::word> /*scratch*/) override {
    return next_message(options);
  }

  kj::Promise<void> writeMessage(kj::ArrayPtr<const int> /*descriptors*/, message_segments message) override {
    return writeMessages(kj::arrayPtr(&message, 1));
  }

  // Cap'n Proto has one write under way at a time.
  kj::Promise<void> writeMessages(kj::ArrayPtr<message_segments> messages) override {
    if (std::all_of(messages.begin(), messages.end(), [this](auto each) { return can_wait(each); })) {
      for (const auto message : messages) {
        append_table(message, waiting_);
        waiting_.insert(waiting_.end(), message[0].asBytes().begin(), message[0].asBytes().end());
      }
      return kj::READY_NOW;
    }
    // The waiting messages go first, because a new call may have the number of a finished one.
    heads_.swap(waiting_);
    waiting_.clear();
    size_t begin = 0, end = heads_.size();
    for (const auto message : messages)
      append_table(message, heads_);
    pieces_.clear();
    for (const auto message : messages) {
      end += table_size(message.size());
      pieces_.emplace_back(&heads_[begin], end - begin);
      begin = end;
      for (const auto segment : message)
        pieces_.push_back(segment.asBytes());
    }
    return inner_->write(kj::arrayPtr(pieces_.data(), pieces_.size()).asConst());
  }

  kj::Maybe<int> getSendBufferSize() override { return nullptr; }
  kj::Promise<void> end() override {
    inner_->shutdownWrite();
    return kj::READY_NOW;
  }

private:
  kj::Promise<read_message> next_message(capnp::ReaderOptions options) {
    const auto unread = buffer_.asBytes().slice(begin_, end_);
    if (unread.size() < word_size
        || unread.size() < table_size(size_t{load_le<uint32_t>(unread.begin())} + 1))
      return fill_buffer(options);
    // The guard has accepted the table.
    auto words = kj::heapArray<capnp::word>(
        capnp::expectedSizeInWordsFromPrefix(buffer_.slice(begin_ / word_size, end_ / word_size)));
    auto whole = words.asBytes();
    const auto present = std::min(unread.size(), whole.size());
    std::memcpy(whole.begin(), unread.begin(), present);
    begin_ += present;
    if (present == whole.size()) return make_reader(kj::mv(words), options);
    begin_ = end_ = 0;
    auto rest = words.asBytes().slice(present, whole.size());
    return receive(rest, rest.size(),
                   [this, options, missing = rest.size(),
                    words = kj::mv(words)](size_t count) mutable -> kj::Promise<read_message> {
                     if (count < missing) return cut_short();
                     return make_reader(kj::mv(words), options);
                   });
  }

  kj::Promise<read_message> fill_buffer(capnp::ReaderOptions options) {
    auto all = buffer_.asBytes();
    std::memmove(all.begin(), all.begin() + begin_, end_ - begin_);
    end_ -= std::exchange(begin_, 0);
    return receive(all.slice(end_, all.size()), 1,
                   [this, options](size_t count) -> kj::Promise<read_message> {
                     if (count == 0 && end_ == 0) return read_message{};
                     if (count == 0) return cut_short();
                     end_ += count;
                     return next_message(options);
                   });
  }

  // Calls `go_on` with the number of bytes, if the guard accepts them.
  template <class Continuation>
  kj::Promise<read_message> receive(kj::ArrayPtr<kj::byte> into, size_t min_bytes, Continuation go_on) {
    return inner_->tryRead(into.begin(), min_bytes, into.size())
        .then(
            [this, into, go_on = kj::mv(go_on)](size_t count) mutable -> kj::Promise<read_message> {
              findings_->bytes += count;
              auto fine = guard_.feed(into.begin(), count);
              if (fine.ok()) return go_on(count);
              findings_->wrong = fine.error();
              auto text = to_string(fine.error());
              return kj::Exception{kj::Exception::Type::DISCONNECTED, __FILE__, __LINE__,
                                   kj::heapString(text.data(), text.size())};
            },
            [this](kj::Exception&& e) -> kj::Promise<read_message> {
              // Cap'n Proto would report only a disconnect.
              if (is_tls_refusal(e))
                findings_->wrong = error{ec::denied, e.getDescription().cStr(), failure_reason(e)};
              return kj::mv(e);
            });
  }

  static kj::Exception cut_short() {
    return KJ_EXCEPTION(DISCONNECTED, "the connection ended in the middle of a message");
  }

  read_message make_reader(kj::Array<capnp::word> words, capnp::ReaderOptions options) {
    auto reader = kj::heap<capnp::FlatArrayMessageReader>(words.asPtr(), options);
    if (const auto message = reader->getRoot<capnp::rpc::Message>(); message.isReturn()) {
      const auto answer = message.getReturn();
      if (!answer.isResults() || answer.getResults().getCapTable().size() > 0)
        urgent_.insert(answer.getAnswerId());
    }
    return capnp::MessageReaderAndFds{reader.attach(kj::mv(words)), nullptr};
  }

  bool can_wait(message_segments segments) {
    if (segments.size() != 1 || segments[0].size() > finish_words_max) return false;
    capnp::SegmentArrayMessageReader reader{segments};
    const auto message = reader.getRoot<capnp::rpc::Message>();
    if (!message.isFinish()) return false;
    const auto finish = message.getFinish();
    const bool cancels = finish.getReleaseResultCaps();
    return urgent_.erase(finish.getQuestionId()) == 0 && !cancels;
  }

  kj::Own<kj::AsyncIoStream> inner_;
  frame_guard guard_;
  std::shared_ptr<guard_findings> findings_;

  kj::Array<capnp::word> buffer_ = kj::heapArray<capnp::word>(read_buffer_words);
  size_t begin_ = 0, end_ = 0; // of its unread bytes; a message begins at a word

  std::set<uint32_t>
      urgent_; // answered calls of which the node keeps more than an entry until their `Finish`
  std::vector<uint8_t> waiting_; // framed messages
  std::vector<uint8_t>
      heads_; // of the write under way: the messages that have waited, and the segment tables
  std::vector<kj::ArrayPtr<const kj::byte>> pieces_; // likewise
};

} // namespace

error frame_guard::foreign(std::string what) const { return {ec::wrong_protocol, "this port " + what}; }

result<void> frame_guard::feed(const uint8_t* data, size_t size) {
  while (size > 0) {
    if (body_bytes_ > 0) {
      auto n = std::min<uint64_t>(body_bytes_, size);
      body_bytes_ -= n;
      data += n;
      size -= n;
      continue;
    }
    auto n = std::min(sizeof word_ - word_bytes_, size);
    std::copy(data, data + n, word_ + word_bytes_);
    word_bytes_ += n;
    data += n;
    size -= n;
    // Other protocols may say little and wait: four bytes are enough to know them.
    if (first_ && word_bytes_ >= 4) {
      std::string_view text{reinterpret_cast<const char*>(word_), 4};
      if (text == "HTTP") return foreign("answers in HTTP");
      if (text == "SSH-") return foreign("answers in SSH");
      if (load_le<uint32_t>(word_) >= segments_max)
        return foreign("does not speak Cap'n Proto; it began with "
                       + pessoa::quoted({reinterpret_cast<const char*>(word_), word_bytes_}));
    }
    if (word_bytes_ < sizeof word_) continue;
    word_bytes_ = 0;
    PESSOA_CHECK(word());
    first_ = false;
  }
  return {};
}

// The table: the number of segments less one, the size of each in words, and a gap when their number is even.
result<void> frame_guard::word() {
  auto take = [&](uint32_t words) { message_words_ += words, ++sizes_read_; };
  if (segments_ == 0) {
    auto less_one = load_le<uint32_t>(word_);
    if (less_one >= segments_max)
      return {ec::malformed_message, "a message of " + std::to_string(less_one) + " segments"};
    segments_ = less_one + 1;
    sizes_read_ = 0;
    message_words_ = 0;
    take(load_le<uint32_t>(word_ + 4));
  } else {
    take(load_le<uint32_t>(word_));
    if (sizes_read_ < segments_) take(load_le<uint32_t>(word_ + 4));
  }
  if (message_words_ * 8 > message_bytes_max_) {
    if (first_) return foreign("does not speak Cap'n Proto");
    return {ec::malformed_message, "a message of " + std::to_string(message_words_ * 8) + " bytes, more than "
                                       + std::to_string(message_bytes_max_)};
  }
  if (sizes_read_ < segments_) return {};
  segments_ = 0;
  body_bytes_ = message_words_ * 8;
  return {};
}

kj::Own<capnp::MessageStream> guard_stream(kj::Own<kj::AsyncIoStream> stream, size_t message_bytes_max,
                                           std::shared_ptr<guard_findings> findings) {
  return kj::heap<guarded_stream>(kj::mv(stream), message_bytes_max, std::move(findings));
}

} // namespace pessoa::client
