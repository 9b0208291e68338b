// Signs requests to S3 with Amazon's Signature Version 4.
//
// libcurl can sign too, but from 8.14 on it refuses paths that are sent as written, and it signs a plus in a query as a space.
#pragma once

#include "schema/http/http_transport.hpp"
#include "schema/ids.hpp"

namespace pessoa {

struct s3_credentials {
  std::string access_key, secret_key;
  std::string session_token = {}; // may be empty
  friend bool operator==(const s3_credentials&, const s3_credentials&) = default;
};

struct s3_signing_context {
  std::string_view host; // the value of the Host header
  std::string_view region;
  std::string_view body_sha256; // raw bytes
  timestamp now;
  std::string_view service = "s3";
};

// Adds Authorization and the headers that it refers to. The signature covers all headers of the request.
// Requires: the URL has a path, and is canonical: percent-encoded, with its parameters sorted and each with an equals sign.
void sign_s3_request(http_request& request, const s3_credentials& credentials,
                     const s3_signing_context& context);

} // namespace pessoa
