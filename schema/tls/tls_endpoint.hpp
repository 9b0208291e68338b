// TLS 1.2 and 1.3 for a node or a client, without renegotiation and tickets.
//
// A holder of the secret issues its own certificate, and renews it daily. Between two holders, a reserved server name selects a context
// that trusts the cluster's authority alone.
#pragma once

#include "schema/access/cluster_secret.hpp"
#include "schema/seams/transport_security.hpp"

#include <atomic>
#include <mutex>

namespace pessoa::tls {

struct pem_text {
  std::string origin; // for messages
  std::string text;   // empty: not given
  friend bool operator==(const pem_text&, const pem_text&) = default;
};

struct endpoint_settings {
  std::optional<cluster_secret> secret;
  bool accepts = false;           // it is a node, which needs a secret
  std::vector<std::string> hosts; // of a node's own certificate
  // Of a node, for clients; or of a client.
  pem_text certificate, key;
  // A node's: those of clients' certificates. A client's: those of nodes'; without any, the system's.
  pem_text authorities;
};

// Errors: invalid_config, with the reason.
result<pem_text> read_pem_file(const std::string& path);

class endpoint final : public transport_security {
public:
  // Errors of both: invalid_config.
  static result<std::shared_ptr<endpoint>> make(endpoint_settings settings);
  // For new connections. After an error the former settings stay.
  result<void> replace(endpoint_settings settings);

  kj::Promise<acceptor::connection> accept(acceptor::connection accepted) override;
  kj::Promise<kj::Own<kj::AsyncIoStream>> connect(kj::Own<kj::AsyncIoStream> stream,
                                                  const std::string& host) override;
  [[nodiscard]] bool allows_plaintext() const override { return allows_plaintext_; }
  void allow_plaintext(bool allowed) { allows_plaintext_ = allowed; }

  // What a client must trust, in PEM; empty if the operator's certificate is shown.
  std::string authorities();
  // Of the certificate that clients are shown, in seconds since 1970.
  int64_t expiry();

  struct contexts;

private:
  std::shared_ptr<const contexts> current();

  std::atomic<bool> allows_plaintext_{false};
  std::mutex mutex_;
  endpoint_settings settings_;
  std::shared_ptr<const contexts> contexts_;
};

} // namespace pessoa::tls
