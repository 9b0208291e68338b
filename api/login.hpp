// One SASL login on a connection, whatever its protocol.
#pragma once

#include "api/front.hpp"
#include "protocol/access/sasl_server.hpp"

namespace pessoa::api {

struct login_reply {
  std::string message;
  bool is_complete = false; // the front now knows the user
};

class login_attempt {
public:
  // The mechanisms of this connection; none on an open cluster.
  static std::vector<std::string> mechanisms(const front& node);
  // Error: denied, for another mechanism. The front outlives the attempt.
  static result<std::shared_ptr<login_attempt>> begin(front& node, std::string_view mechanism);

  // Errors come after 100 ms, and end the attempt: denied; overloaded.
  kj::Promise<result<login_reply>> step(std::string_view message);

  login_attempt(front& node, std::string_view mechanism, protocol::sasl_server server)
      : node_(node), mechanism_(mechanism), server_(std::move(server)) {}

private:
  front& node_;
  std::string mechanism_;
  protocol::sasl_server server_;
};

} // namespace pessoa::api
