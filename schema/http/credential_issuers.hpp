// Asks for temporary credentials: of STS, a container's endpoint, or a program. Each call blocks, for 15 s at most.
//
// Errors: disconnected (it may pass); denied, invalid_config (a person must act). None repeats a credential or a token.
#pragma once

#include "schema/http/s3_signature.hpp"

namespace pessoa {

struct issued_credentials {
  s3_credentials credentials;
  std::optional<timestamp> expires = {};
};

struct sts_role {
  std::string url, region, ca_file; // of STS; the URL has no slash at its end
  std::string arn, session_name;
  std::string external_id = {}, duration_seconds = {}; // may be empty
};

result<issued_credentials> assume_role(const sts_role& role, const s3_credentials& caller,
                                       const std::atomic<bool>& cancelled);
result<issued_credentials> assume_role_with_web_identity(const sts_role& role, const std::string& token,
                                                         const std::atomic<bool>& cancelled);
// Never through a proxy. `authorization` may be empty.
result<issued_credentials> ask_container_endpoint(const std::string& url, const std::string& authorization,
                                                  const std::atomic<bool>& cancelled);
// Through /bin/sh. The program's stderr is this process's.
result<issued_credentials> run_credential_process(const std::string& command,
                                                  const std::atomic<bool>& cancelled);

} // namespace pessoa
