// Blocking HTTP requests over one kept connection; the only user of libcurl.
//
// HTTPS is verified, redirects are not followed, and loopback is never reached through a proxy. Errors name the host, never the path
// or a secret. libcurl brings thirty libraries with it, so it is loaded at its first use and not at the program's start.
#pragma once

#include "schema/base/result.hpp"

#include <atomic>
#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string_view>

namespace pessoa {

struct http_request {
  std::string method;
  std::string url;
  std::vector<std::pair<std::string, std::string>> headers = {}; // without control characters
  std::optional<std::string_view> body = {};
  std::string user = {}, password = {};
  std::optional<std::chrono::seconds> time_max = {}; // instead of that of the options
  bool avoids_proxy = false;
  bool may_be_slow = false; // the server may be silent for all of the time, and not only for 30 s
};

struct http_response {
  long status = 0;
  std::map<std::string, std::string> headers; // names in lower case
  std::string body;

  [[nodiscard]] bool succeeded() const { return status >= 200 && status < 300; }
  [[nodiscard]] bool may_pass() const { return status == 408 || status == 429 || status >= 500; }
  [[nodiscard]] bool is_redirect() const { return status >= 300 && status < 400; }
  [[nodiscard]] std::string header(const std::string& name) const;
  // Of Retry-After, in seconds or as a date; zero without one.
  [[nodiscard]] std::chrono::seconds retry_after() const;
  // "HTTP 403: the beginning of its body", without these secrets: a server may repeat what it was sent.
  [[nodiscard]] std::string summary(const std::set<std::string>& secrets) const;
};

// With *** in place of each.
std::string without_secrets(std::string text, const std::set<std::string>& secrets);

struct http_url {
  std::string authority;   // HOST:PORT
  std::string host_header; // without the scheme's default port, and in ASCII
  bool has_login = false;
};
// Error: invalid_config, a sentence that goes on after the name of the URL's setting.
result<http_url> parse_http_url(const std::string& url);

struct http_options {
  std::string user_agent;
  std::string ca_file;
  std::string ca_setting; // how users give that file, for remedies
  size_t response_bytes_max = 0;
  std::chrono::seconds request_time_max{};
  const std::atomic<bool>* cancelled = nullptr; // once it is true, a request ends within a second
};

// Errors: disconnected (it may pass), invalid_config (the certificate is not trusted, a proxy with a login has no scheme, or libcurl is missing).
class http_transport {
public:
  explicit http_transport(http_options options) : options_(std::move(options)) {}

  result<http_response> send(const http_request& request);
  // Connects, with TLS if the URL says so, and sends nothing.
  result<void> reach(const std::string& url);
  // For the last error of those two; empty if it may pass.
  [[nodiscard]] std::string remedy_for(const error& failure) const;
  // Whether some of the last request has left, so that the server may have acted on it.
  [[nodiscard]] bool has_sent() const { return has_sent_; }

private:
  struct closer {
    void operator()(void* handle) const;
  };
  result<void> prepare(const std::string& url, bool avoids_proxy);
  result<void> perform(const std::string& url);

  http_options options_;
  std::unique_ptr<void, closer> handle_;
  bool has_refused_proxy_ = false; // in the last call
  bool has_sent_ = false;
};

} // namespace pessoa
