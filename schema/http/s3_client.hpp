// The client of one S3 bucket, for the nodes and for connectors. It signs and repeats requests, and explains their failures.
//
// Thread-safe. Requests block. No failure repeats a credential.
#pragma once

#include "schema/http/credentials_source.hpp"
#include "schema/http/s3_messages.hpp"

namespace pessoa {

// The remedies that name settings, which nodes and connectors spell differently.
struct s3_remedies {
  std::string_view before_region, after_region;
  std::string_view endpoint;           // the setting's name
  std::string_view wrong_address;      // for a failure of unknown cause
  std::string_view missing_encryption; // if a write that asks for none is denied
  std::string_view refused_encryption;
  std::string_view failed_login = {}; // added to the remedy of the source of credentials
};

struct s3_client_options {
  s3_endpoint endpoint;
  std::string bucket;
  http_options http;
  s3_remedies remedies;
};

// With neither member, requests are anonymous.
struct s3_login {
  credentials_source* source = nullptr;
  std::optional<s3_credentials> keys = {};
};

// Failures that may pass are repeated for at most `time_max`, which may be zero.
struct s3_time_limit {
  std::chrono::seconds time_max{};
  bool ends_attempt = false; // otherwise each attempt has the time of the HTTP options
};

struct s3_failure {
  error cause; // disconnected (it may pass), denied, invalid_config or message_too_large
  std::string remedy = {};
};

struct s3_reply {
  std::string action;        // "cannot read 's3://BUCKET/KEY'"
  http_response answer = {}; // with status 0 if there is none
  // Set for each status of failure, also for one that the caller expects, such as 412.
  std::optional<s3_failure> failure = {};
  bool lacks_key = false;             // a missing bucket, and a server that is not S3, answer 404 too
  bool may_have_been_applied = false; // by an earlier attempt
};

struct s3_page : s3_listing {
  std::optional<s3_failure> failure = {};
  bool is_malformed = false; // the failure is an answer with a status of success
};

class s3_client {
public:
  explicit s3_client(s3_client_options options) : options_(std::move(options)) {}

  s3_reply send(const s3_call& call, const s3_login& login, s3_time_limit limit);
  // The answer's body has the bytes of that range which exist, even if the server ignores ranges. Requires: size > 0.
  s3_reply read(s3_call call, uint64_t position, uint64_t size, const s3_login& login, s3_time_limit limit);
  // Requires: the call is one of s3_list_call().
  s3_page list(const s3_call& call, const s3_login& login, s3_time_limit limit);
  // Connects, with TLS if the URL says so, and sends nothing.
  std::optional<s3_failure> reach();

  [[nodiscard]] std::string name_of(const std::string& key) const; // "'s3://BUCKET/KEY'"
  [[nodiscard]] uint64_t repeated_requests() const { return repeated_; }

private:
  struct connection {
    http_transport transport;
    s3_endpoint endpoint;
  };

  connection take_connection();
  void put_back(connection used);
  result<http_response> attempt(const s3_call& call, const std::optional<s3_credentials>& keys,
                                std::optional<std::chrono::seconds> time_max, std::string& remedy);
  [[nodiscard]] std::string action_of(const s3_call& call) const;
  [[nodiscard]] s3_failure explain(const s3_call& call, const s3_reply& reply,
                                   const credentials_source::reading& login) const;

  const s3_client_options options_;
  const std::unique_ptr<clock> clock_ = make_system_clock(); // the server compares it with its own
  std::atomic<uint64_t> repeated_{0};
  std::mutex mutex_;
  std::vector<connection> idle_;
};

} // namespace pessoa
