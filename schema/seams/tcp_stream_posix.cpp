#include "schema/seams/tcp_stream_posix.hpp"

#include "schema/seams/io_loop_bound_stream.hpp"
#include "schema/seams/io_loop_events_posix.hpp"

#include <kj/debug.h>

#include <algorithm>
#include <array>
#include <climits>
#include <cstring>
#include <optional>
#include <sys/socket.h>
#include <sys/uio.h>
#include <utility>

namespace pessoa {

namespace {

class tcp_stream final : public loop_bound_stream {
public:
  using piece = kj::ArrayPtr<const kj::byte>;

  tcp_stream(kj::UnixEventPort& port, kj::AutoCloseFd socket) : socket_(kj::mv(socket)) { observe(port); }

  kj::Promise<void> leave_loop() override {
    readable_.reset();
    disconnected_.reset();
    observer_ = nullptr;
    return kj::READY_NOW;
  }
  void enter_loop(io_loop& loop) override { observe(event_port_of(loop)); }

  kj::Promise<size_t> tryRead(void* buffer, size_t min_bytes, size_t max_bytes) override {
    if (max_bytes <= header_bytes_max && read_ahead_ == nullptr)
      read_ahead_ = kj::heapArray<kj::byte>(read_ahead_bytes);
    auto into = kj::arrayPtr(static_cast<kj::byte*>(buffer), max_bytes);
    const auto filled = std::min(unread_.size(), max_bytes);
    std::copy_n(unread_.begin(), filled, into.begin());
    unread_ = unread_.slice(filled, unread_.size());
    return fill(into, min_bytes, filled);
  }

  kj::Promise<void> write(const void* buffer, size_t size) override {
    return send({static_cast<const kj::byte*>(buffer), size}, nullptr);
  }
  kj::Promise<void> write(kj::ArrayPtr<const piece> pieces) override { return send(nullptr, pieces); }

  kj::Promise<void> whenWriteDisconnected() override {
    if (!disconnected_) disconnected_ = observer_->whenWriteDisconnected().fork();
    return disconnected_->addBranch();
  }
  void shutdownWrite() override { shut_down(SHUT_WR); }
  void abortRead() override { shut_down(SHUT_RD); }
  [[nodiscard]] kj::Maybe<int> getFd() const override { return socket_.get(); }

private:
  // Readers with a buffer of their own never ask for so little, and get no second one.
  static constexpr size_t header_bytes_max = 8, read_ahead_bytes = 4096;

  // The connection is of no more use after any error.
  static kj::Exception failure(const char* call, int number) {
    return {kj::Exception::Type::DISCONNECTED, __FILE__, __LINE__,
            kj::str(call, ": ", std::strerror(number))};
  }

  void observe(kj::UnixEventPort& port) {
    observer_ = kj::heap<kj::UnixEventPort::FdObserver>(port, socket_.get(),
                                                        kj::UnixEventPort::FdObserver::OBSERVE_READ_WRITE);
  }

  void shut_down(int direction) {
    if (::shutdown(socket_.get(), direction) != 0) kj::throwFatalException(failure("::shutdown()", errno));
  }

  kj::Promise<size_t> fill(kj::ArrayPtr<kj::byte> into, size_t min_bytes, size_t filled) {
    while (filled < min_bytes) {
      if (readable_)
        return std::exchange(readable_, std::nullopt)->then([this, into, min_bytes, filled] {
          return fill(into, min_bytes, filled);
        });
      const auto count = receive(into.slice(filled, into.size()));
      if (count == 0) break;
      if (count > 0)
        filled += static_cast<size_t>(count);
      else if (errno == EAGAIN)
        readable_ = observer_->whenBecomesReadable();
      else if (errno != EINTR)
        return failure("::recvmsg()", errno);
    }
    return filled;
  }

  // Returns as recv(2) does. Requires: `unread_` is empty.
  ssize_t receive(kj::ArrayPtr<kj::byte> into) {
    std::array<iovec, 2> parts{{{into.begin(), into.size()}, {read_ahead_.begin(), read_ahead_.size()}}};
    msghdr message{};
    message.msg_iov = parts.data();
    message.msg_iovlen = parts.size();
    const auto received = ::recvmsg(socket_.get(), &message, 0);
    if (received <= 0) return received;
    const auto count = static_cast<size_t>(received);
    const auto delivered = std::min(count, into.size());
    unread_ = read_ahead_.slice(0, count - delivered);
    // A short read has emptied the socket. But an end that was reported together with the data brings no further event.
    if (count < into.size() + read_ahead_.size() && !observer_->atEndHint().orDefault(true))
      readable_ = observer_->whenBecomesReadable();
    return static_cast<ssize_t>(delivered);
  }

  kj::Promise<void> send(piece first, kj::ArrayPtr<const piece> rest) {
    for (size_t sent = 0;;) {
      while (sent >= first.size()) {
        if (rest.size() == 0) return kj::READY_NOW;
        sent -= first.size();
        first = rest.front();
        rest = rest.slice(1, rest.size());
      }
      first = first.slice(sent, first.size());
      const auto count = send_some(first, rest);
      if (count < 0 && errno == EAGAIN)
        return observer_->whenBecomesWritable().then([this, first, rest] { return send(first, rest); });
      if (count < 0 && errno != EINTR) return failure("::sendmsg()", errno);
      sent = count < 0 ? 0 : static_cast<size_t>(count);
    }
  }

  ssize_t send_some(piece first, kj::ArrayPtr<const piece> rest) {
    KJ_STACK_ARRAY(iovec, parts, std::min<size_t>(1 + rest.size(), IOV_MAX), 16, 128);
    for (size_t i = 0; i < parts.size(); ++i) {
      const auto each = i == 0 ? first : rest[i - 1];
      parts[i] = {const_cast<kj::byte*>(each.begin()), each.size()};
    }
    msghdr message{};
    message.msg_iov = parts.begin();
    message.msg_iovlen = parts.size();
    return ::sendmsg(socket_.get(), &message, MSG_NOSIGNAL);
  }

  kj::AutoCloseFd socket_;
  kj::Own<kj::UnixEventPort::FdObserver> observer_;
  // Set as soon as the socket is empty, because the observer forgets an event that nobody waits for.
  std::optional<kj::Promise<void>> readable_;
  std::optional<kj::ForkedPromise<void>> disconnected_;
  kj::Array<kj::byte> read_ahead_;
  kj::ArrayPtr<kj::byte> unread_; // in `read_ahead_`
};

} // namespace

kj::Own<kj::AsyncIoStream> make_tcp_stream(kj::UnixEventPort& port, kj::AutoCloseFd socket) {
  return kj::heap<tcp_stream>(port, kj::mv(socket));
}

} // namespace pessoa
