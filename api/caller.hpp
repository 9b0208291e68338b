// The sender of the requests on one connection, whatever its protocol.
#pragma once

#include <cstdint>
#include <string>

namespace pessoa::api {

enum class client_protocol : uint8_t {
  kafka,
  rpc,
  relay,   // another node, which forwards RPC calls of its clients
  internal // this node itself
};

// How a connection has shown who it is.
enum class login_state : uint8_t {
  open,        // the cluster has no secret, or the caller is this node: everything is allowed
  required,    // it has not logged in yet: nothing is
  anonymous,   // its listener asks for no login; the rules apply, as to the next three
  certificate, // a password may still replace it
  password,
  token,
  secret // it holds the cluster's secret: everything is allowed
};

struct caller {
  client_protocol protocol = client_protocol::internal;
  std::string address = {};                 // "127.0.0.1:53122"
  std::string client_id = {};               // any text that the client chose
  std::string principal = "User:ANONYMOUS"; // Kafka's name for a client that has not authenticated
  login_state login = login_state::open;
  bool encrypted = false;
  std::string credential = {}; // of a password: the verifier's key
  int64_t expiry_ms = 0;       // of a token, since 1970
  std::string listener = {};   // "rpc", "http", "kafka", or "kafka.NAME"
  bool lacks_tls = false;      // its listener takes it only while the cluster is permissive

  [[nodiscard]] bool is_unrestricted() const {
    return login == login_state::open || login == login_state::secret;
  }

  // "/127.0.0.1", as Kafka shows the host of a group's member.
  [[nodiscard]] std::string host() const;
};

// For logs: "User:ANONYMOUS at 127.0.0.1:53122 (kafka, client 'x')".
std::string to_string(const caller& who);

} // namespace pessoa::api
