// Blocking HTTP requests over one kept connection; the only user of libcurl.
//
// HTTPS is verified, redirects are not followed, and credentials come only from settings. Errors name the host, never the path or a
// secret.
#pragma once

#include "pessoa/connect.hpp"

namespace pessoa::connect {

struct http_request {
  std::string method;
  std::string url;
  std::vector<std::pair<std::string, std::string>> headers = {};
  std::optional<std::string_view> body = {};
  std::string user = {}, password = {};
  std::string aws_signature = {}; // "aws:amz:REGION:s3": signs with the two above
};

struct http_response {
  long status = 0;
  std::map<std::string, std::string> headers; // names in lower case
  std::string body;

  [[nodiscard]] bool succeeded() const { return status >= 200 && status < 300; }
  [[nodiscard]] bool may_pass() const { return status == 408 || status == 429 || status >= 500; }
  [[nodiscard]] std::string header(const std::string& name) const;
  // Of Retry-After, in seconds or as a date; zero without one.
  [[nodiscard]] std::chrono::seconds retry_after() const;
};

// Error: a sentence that goes on after the setting's name.
result<void> check_url(const std::string& url);
// The setting `url`, without a query or a slash at its end.
std::string read_base_url(settings& given, const std::string& fallback = {});

class http_client {
public:
  explicit http_client(settings& given) : ca_file_(given.path("ca_file")) {}

  // Also remembers it, to keep it out of messages.
  result<std::string> reveal(const secret& hidden);
  result<http_response> send(const http_request& request);
  // Connects, with TLS if the URL says so, and sends nothing.
  result<void> reach(const std::string& url);

  // "HTTP 403: the beginning of its body"
  [[nodiscard]] std::string describe(const http_response& answer) const;
  // Unavailable if the status may pass, else blocked.
  [[nodiscard]] error failure(const std::string& what, const http_response& answer,
                              const std::string& remedy) const;

private:
  struct closer {
    void operator()(void* handle) const;
  };
  result<void> prepare(const std::string& url);
  result<void> perform(const std::string& url);

  std::string ca_file_;
  std::unique_ptr<void, closer> handle_;
  std::set<std::string> revealed_;
};

// The settings user, password, token and headers.
class http_login {
public:
  explicit http_login(settings& given);
  result<void> add_to(http_request& request, http_client& client) const;
  // Adds each secret that is missing, and each value that cannot be sent.
  void check(http_client& client, check_report& report) const;

private:
  std::string user_;
  std::optional<secret> password_, token_;
  std::vector<std::pair<std::string, secret>> headers_;
};

} // namespace pessoa::connect
