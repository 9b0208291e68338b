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

struct caller {
  client_protocol protocol = client_protocol::internal;
  std::string address = {};                 // "127.0.0.1:53122"
  std::string client_id = {};               // any text that the client chose
  std::string principal = "User:ANONYMOUS"; // Kafka's name for a client that has not authenticated

  // "/127.0.0.1", as Kafka shows the host of a group's member.
  [[nodiscard]] std::string host() const;
};

// For logs: "User:ANONYMOUS at 127.0.0.1:53122 (kafka, client 'x')".
std::string to_string(const caller& who);

} // namespace pessoa::api
