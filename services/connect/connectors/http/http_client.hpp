// The HTTP requests of connectors, with their settings and their kinds of failure.
//
// Credentials come only from settings. Errors name the host, never the path or a secret.
#pragma once

#include "pessoa/connect.hpp"
#include "schema/http/http_transport.hpp"

namespace pessoa::connect {

// Error: a sentence that goes on after the setting's name.
result<void> check_url(const std::string& url);
// The setting `url`, without a query or a slash at its end.
std::string read_base_url(settings& given, const std::string& fallback = {});
inline constexpr size_t usual_response_bytes_max = 32 << 20;
// With the setting `ca_file`.
http_options read_http_options(settings& given, size_t response_bytes_max = usual_response_bytes_max);

class http_client {
public:
  explicit http_client(settings& given, size_t response_bytes_max = usual_response_bytes_max);

  // Also remembers it, to keep it out of messages.
  result<std::string> reveal(const secret& hidden);
  void conceal(const std::string& text) { revealed_.insert(text); }
  result<http_response> send(const http_request& request);
  // Connects, with TLS if the URL says so, and sends nothing.
  result<void> reach(const std::string& url);

  // See http_transport::has_sent().
  [[nodiscard]] bool has_sent() const { return has_sent_; }

  // "HTTP 403: the beginning of its body"
  [[nodiscard]] std::string describe(const http_response& answer) const { return answer.summary(revealed_); }
  // Unavailable if the status may pass, else blocked.
  [[nodiscard]] error failure(const std::string& what, const http_response& answer,
                              const std::string& remedy) const;

private:
  [[nodiscard]] error with_remedy(const pessoa::error& failure) const;

  http_transport transport_;
  std::set<std::string> revealed_;
  bool has_sent_ = false;
};

// The setting `url`, which may be a secret.
class http_address {
public:
  explicit http_address(settings& given);
  result<std::string> reveal(http_client& client) const;

private:
  std::optional<secret> url_;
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

// Sends no request.
void check_endpoint(http_client& client, const http_address& address, const http_login& login,
                    check_report& report);

} // namespace pessoa::connect
