#include "schema/tls/tls_stream.hpp"

#include "schema/base/joined.hpp"
#include "schema/error_reasons.hpp"
#include "schema/seams/transport_failure.hpp"
#include "schema/tls/certificates.hpp"
#include "schema/topic_config.hpp"

#include <kj/debug.h>

#include <array>
#include <cstring>

namespace pessoa::tls {

namespace {

constexpr size_t record_bytes = 16 << 10, flush_bytes = 128 << 10, record_overhead_bytes = 64;
constexpr size_t receive_bytes_min = 2 << 10, receive_bytes_max = 128 << 10;
// A peer can cause output, and not read it.
constexpr size_t unsent_bytes_max = 2 * flush_bytes;

kj::Exception exception_of(kj::Exception::Type type, const std::string& text, error_reason reason) {
  return transport_failure(type, joined(tls_error_prefix, text), reason);
}
kj::Exception broken_by(const std::string& text, error_reason reason = {}) {
  return exception_of(kj::Exception::Type::DISCONNECTED, text, reason);
}

// OpenSSL gives each alert that it receives an error of its own. Call it before last_reason(), which clears the error.
bool has_received_alert() {
  const int code = ERR_GET_REASON(ERR_peek_error());
  return code >= SSL_AD_REASON_OFFSET && code <= SSL_AD_REASON_OFFSET + UINT8_MAX;
}

class prefixed_stream final : public stream_wrapper {
public:
  prefixed_stream(kj::Own<kj::AsyncIoStream> inner, kj::byte first)
      : stream_wrapper(kj::mv(inner)), first_(first) {}

  kj::Promise<size_t> tryRead(void* buffer, size_t min_bytes, size_t max_bytes) override {
    if (max_bytes == 0 || std::exchange(is_given_, true))
      return inner_->tryRead(buffer, min_bytes, max_bytes);
    auto* out = static_cast<kj::byte*>(buffer);
    *out = first_;
    if (min_bytes <= 1) return size_t{1};
    return inner_->tryRead(out + 1, min_bytes - 1, max_bytes - 1).then([](size_t count) {
      return count + 1;
    });
  }
  kj::Promise<void> write(const void* buffer, size_t size) override { return inner_->write(buffer, size); }
  kj::Promise<void> write(kj::ArrayPtr<const kj::ArrayPtr<const kj::byte>> pieces) override {
    return inner_->write(pieces);
  }
  void shutdownWrite() override { inner_->shutdownWrite(); }

private:
  kj::byte first_;
  bool is_given_ = false;
};

std::string explain_verdict(long verdict) {
  switch (verdict) {
  case X509_V_ERR_CERT_HAS_EXPIRED:
    return "has expired: renew it, or check the clocks";
  case X509_V_ERR_CERT_NOT_YET_VALID:
    return "is not valid yet: check the clocks";
  case X509_V_ERR_HOSTNAME_MISMATCH:
  case X509_V_ERR_IP_ADDRESS_MISMATCH:
    return "is for another name than the one that was dialled: use a name that it has, or set the node's "
           "advertise";
  case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
  case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
  case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
  case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
  case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
    return "is from an unknown authority: the two sides have different secrets, or this side trusts other "
           "authorities";
  default:
    return joined("is not valid: ", X509_verify_cert_error_string(verdict));
  }
}

} // namespace

kj::Own<kj::AsyncIoStream> with_first_byte(kj::Own<kj::AsyncIoStream> inner, kj::byte first) {
  return kj::heap<prefixed_stream>(kj::mv(inner), first);
}

const BIO_METHOD* tls_stream::buffer_method() {
  static const BIO_METHOD* const method = [] {
    auto* made = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "kj");
    BIO_meth_set_read(made, [](BIO* from, char* into, int size) {
      auto& self = *static_cast<tls_stream*>(BIO_get_data(from));
      const auto count = std::min(static_cast<size_t>(size), self.received_end_ - self.received_begin_);
      BIO_clear_retry_flags(from);
      if (count == 0) {
        BIO_set_retry_read(from);
        return -1;
      }
      std::memcpy(into,
                  self.received_.begin() + std::exchange(self.received_begin_, self.received_begin_ + count),
                  count);
      return static_cast<int>(count);
    });
    BIO_meth_set_write(made, [](BIO* to, const char* data, int size) {
      static_cast<tls_stream*>(BIO_get_data(to))->unsent_.append(data, static_cast<size_t>(size));
      return size;
    });
    BIO_meth_set_ctrl(made,
                      [](BIO*, int command, long, void*) { return command == BIO_CTRL_FLUSH ? 1L : 0L; });
    return made;
  }();
  return method;
}

tls_stream::tls_stream(kj::Own<kj::AsyncIoStream> inner, session_ptr session)
    : stream_wrapper(kj::mv(inner)), session_(std::move(session)) {
  auto* buffers = BIO_new(buffer_method());
  const bool has_memory = session_ && buffers != nullptr;
  KJ_REQUIRE(has_memory, "no memory for TLS");
  BIO_set_data(buffers, this);
  BIO_set_init(buffers, 1);
  SSL_set_bio(session_.get(), buffers, buffers);
  SSL_set_app_data(session_.get(), this);
}

// -- the handshake ---

int tls_stream::note_verdict(int accepted, X509_STORE_CTX* verification) {
  auto* of =
      static_cast<SSL*>(X509_STORE_CTX_get_ex_data(verification, SSL_get_ex_data_X509_STORE_CTX_idx()));
  if (accepted == 0)
    static_cast<tls_stream*>(SSL_get_app_data(of))->rejected_subject_ =
        subject_of(X509_STORE_CTX_get0_cert(verification));
  return accepted;
}

kj::Exception tls_stream::handshake_failure() const {
  const bool is_alert = has_received_alert();
  const bool is_plain_text = ERR_GET_REASON(ERR_peek_error()) == SSL_R_WRONG_VERSION_NUMBER;
  const auto reason = last_reason();
  const auto verdict = SSL_get_verify_result(session());
  if (verdict == X509_V_OK && is_plain_text)
    return exception_of(kj::Exception::Type::FAILED, "the other side answers in plain text: it has no secret",
                        error_reason::tls_not_offered);
  return exception_of(kj::Exception::Type::FAILED,
                      verdict != X509_V_OK ? "the certificate " + pessoa::quoted(rejected_subject_, 200) + ' '
                                                 + explain_verdict(verdict)
                      : is_alert ? "the other side does not accept this one: " + reason
                                 : "the handshake has failed: " + reason,
                      error_reason::tls_refused);
}

kj::Promise<void> tls_stream::handshake() {
  ERR_clear_error();
  const int status = SSL_do_handshake(session());
  if (status != 1 && SSL_get_error(session(), status) != SSL_ERROR_WANT_READ) {
    auto why = handshake_failure();
    send(); // the alert
    // Closing with unread bytes would reset the connection, and the client would lose the alert.
    if (SSL_is_server(session()) == 0 || rejected_subject_.empty()) return why;
    return drain().then([why = kj::mv(why)]() -> kj::Promise<void> { return kj::cp(why); });
  }
  send();
  if (status == 1) return kj::READY_NOW;
  return receive().then([this](bool has_more) -> kj::Promise<void> {
    if (has_more) return handshake();
    return broken_by("the other side has closed the connection during the handshake: it may not speak TLS");
  });
}

// -- reading ---

kj::Promise<bool> tls_stream::receive() {
  if (unsent_.size() > unsent_bytes_max) return broken_by("the other side does not read");
  const bool was_full = received_end_ == received_.size() && received_end_ > 0;
  const auto size = was_full                            ? receive_bytes_max
                    : received_end_ < receive_bytes_min ? receive_bytes_min
                                                        : received_.size();
  if (size != received_.size()) received_ = kj::heapArray<kj::byte>(size);
  received_begin_ = received_end_ = 0;
  return inner_->tryRead(received_.begin(), 1, size).then([this](size_t count) {
    received_end_ = count;
    return count > 0;
  });
}

kj::Promise<void> tls_stream::drain() {
  return receive().then(
      [this](bool has_more) { return has_more ? drain() : kj::Promise<void>{kj::READY_NOW}; },
      [](const kj::Exception&) { return kj::Promise<void>{kj::READY_NOW}; });
}

kj::Promise<size_t> tls_stream::tryRead(void* buffer, size_t min_bytes, size_t max_bytes) {
  return read_on(static_cast<kj::byte*>(buffer), min_bytes, max_bytes, 0);
}

kj::Promise<size_t> tls_stream::read_on(kj::byte* buffer, size_t min_bytes, size_t max_bytes, size_t got) {
  int status = SSL_ERROR_NONE;
  while (got < max_bytes && status == SSL_ERROR_NONE) {
    size_t count = 0;
    ERR_clear_error();
    status = SSL_get_error(session(), SSL_read_ex(session(), buffer + got, max_bytes - got, &count));
    got += count;
  }
  const bool has_failed =
      status != SSL_ERROR_NONE && status != SSL_ERROR_WANT_READ && status != SSL_ERROR_ZERO_RETURN;
  // With TLS 1.3 a client hears only now that its certificate was not accepted.
  const bool is_alert = has_failed && has_received_alert();
  const auto reason = has_failed ? last_reason() : "";
  send();
  if (is_alert)
    return broken_by("the other side does not accept this one: " + reason, error_reason::tls_refused);
  if (has_failed) return broken_by(reason);
  if (got >= min_bytes || status == SSL_ERROR_ZERO_RETURN) return got;
  return receive().then([this, buffer, min_bytes, max_bytes, got](bool has_more) -> kj::Promise<size_t> {
    if (!has_more) return got;
    return read_on(buffer, min_bytes, max_bytes, got);
  });
}

// -- writing ---

kj::Promise<void> tls_stream::write(const void* buffer, size_t size) {
  return kj::evalNow([&] { return write_on({static_cast<const kj::byte*>(buffer), size}, {}); });
}

kj::Promise<void> tls_stream::write(kj::ArrayPtr<const piece> pieces) {
  return kj::evalNow([&] { return write_on({}, pieces); });
}

void tls_stream::encrypt(piece plain) {
  size_t count = 0;
  ERR_clear_error();
  if (plain.size() > 0 && SSL_write_ex(session(), plain.begin(), plain.size(), &count) != 1)
    kj::throwFatalException(broken_by(last_reason()));
}

kj::Promise<void> tls_stream::write_on(piece first, kj::ArrayPtr<const piece> rest) {
  auto total = first.size();
  for (const auto* next = rest.begin(); next != rest.end() && total < flush_bytes; ++next)
    total += next->size();
  total = std::min(total, flush_bytes);
  unsent_.reserve(unsent_.size() + total + (total / record_bytes + 1) * record_overhead_bytes);

  std::array<kj::byte, record_bytes>
      gathered; // NOLINT(cppcoreguidelines-pro-type-member-init): an output buffer
  size_t filled = 0;
  for (auto left = total; left > 0;) {
    if (first.size() == 0) {
      first = rest.front();
      rest = rest.slice(1, rest.size());
    }
    const auto count = std::min({first.size(), record_bytes - filled, left});
    if (count == record_bytes) {
      encrypt(first.slice(0, count));
    } else {
      std::copy_n(first.begin(), count, gathered.begin() + filled);
      filled += count;
      if (filled == record_bytes) encrypt({gathered.data(), std::exchange(filled, 0)});
    }
    first = first.slice(count, first.size());
    left -= count;
  }
  encrypt({gathered.data(), filled});
  send();
  if (total < flush_bytes) return when_sent();
  return when_sent().then([this, first, rest] { return write_on(first, rest); });
}

void tls_stream::shutdownWrite() {
  if (std::exchange(is_shut_, true)) return;
  SSL_shutdown(session());
  ERR_clear_error();
  send();
  if (!is_sending_) inner_->shutdownWrite();
}

kj::Promise<void> tls_stream::leave_loop() {
  return when_sent().then([this] {
    sender_ = nullptr;
    return stream_wrapper::leave_loop();
  });
}

void tls_stream::send() {
  if (is_sending_ || unsent_.empty() || broken_ != nullptr) return;
  is_sending_ = true;
  sender_ = kj::evalNow([this] { return send_on(); }).eagerlyEvaluate([this](kj::Exception&& e) {
    if (sent_) sent_->reject(kj::cp(e));
    broken_ = kj::mv(e);
  });
}

kj::Promise<void> tls_stream::send_on() {
  std::string{}.swap(sending_);
  sending_.swap(unsent_);
  if (!sending_.empty())
    return inner_->write(sending_.data(), sending_.size()).then([this] { return send_on(); });
  if (is_shut_) inner_->shutdownWrite();
  is_sending_ = false;
  if (sent_) std::exchange(sent_, {})->fulfill();
  return kj::READY_NOW;
}

kj::Promise<void> tls_stream::when_sent() {
  KJ_IF_MAYBE (why, broken_) return kj::cp(*why);
  if (!is_sending_) return kj::READY_NOW;
  auto made = kj::newPromiseAndFulfiller<void>();
  sent_ = kj::mv(made.fulfiller);
  return kj::mv(made.promise);
}

} // namespace pessoa::tls
