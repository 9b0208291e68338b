// OpenSSL over a KJ stream. Small pieces are gathered into records of 16 KiB; buffers exist only while they are needed.
#pragma once

#include "schema/seams/io_loop_bound_stream.hpp"
#include "schema/seams/transport_security.hpp"
#include "schema/tls/openssl_objects.hpp"

#include <vector>

namespace pessoa::tls {

// Passes everything on but reading and writing.
class stream_wrapper : public loop_bound_stream {
public:
  explicit stream_wrapper(kj::Own<kj::AsyncIoStream> inner) : inner_(kj::mv(inner)) {}

  kj::Promise<void> whenWriteDisconnected() override { return inner_->whenWriteDisconnected(); }
  void abortRead() override { inner_->abortRead(); }
  kj::Promise<void> leave_loop() override { return pessoa::leave_loop(*inner_); }
  void enter_loop(io_loop& loop) override { pessoa::enter_loop(*inner_, loop); }

protected:
  kj::Own<kj::AsyncIoStream> inner_;
};

// Gives a byte that was read from the stream once more.
kj::Own<kj::AsyncIoStream> with_first_byte(kj::Own<kj::AsyncIoStream> inner, kj::byte first);

class tls_stream final : public stream_wrapper {
public:
  // `session` is set to connect or to accept.
  tls_stream(kj::Own<kj::AsyncIoStream> inner, session_ptr session);

  // Before anything else.
  kj::Promise<void> handshake();
  [[nodiscard]] SSL* session() const { return session_.get(); }

  kj::Promise<size_t> tryRead(void* buffer, size_t min_bytes, size_t max_bytes) override;
  kj::Promise<void> write(const void* buffer, size_t size) override;
  kj::Promise<void> write(kj::ArrayPtr<const kj::ArrayPtr<const kj::byte>> pieces) override;
  void shutdownWrite() override;
  kj::Promise<void> leave_loop() override;

  // For the verification callback: notes the subject of a certificate that was not accepted.
  static int note_verdict(int accepted, X509_STORE_CTX* verification);

private:
  using piece = kj::ArrayPtr<const kj::byte>;

  static const BIO_METHOD* buffer_method();
  kj::Promise<size_t> read_on(kj::byte* buffer, size_t min_bytes, size_t max_bytes, size_t got);
  // False at the end of the stream.
  kj::Promise<bool> receive();
  kj::Promise<void> drain();
  kj::Promise<void> write_on(piece first, kj::ArrayPtr<const piece> rest);
  void encrypt(piece plain);
  void send();
  kj::Promise<void> send_on();
  kj::Promise<void> when_sent();
  [[nodiscard]] kj::Exception handshake_failure() const;

  session_ptr session_;
  kj::Array<kj::byte> received_;
  size_t received_begin_ = 0, received_end_ = 0;
  std::string unsent_, sending_; // reads cause output too, so both go through one queue
  bool is_sending_ = false, is_shut_ = false;
  std::string rejected_subject_;
  kj::Maybe<kj::Exception> broken_;
  kj::Own<kj::PromiseFulfiller<void>> sent_;
  kj::Promise<void> sender_ = nullptr;
};

} // namespace pessoa::tls
