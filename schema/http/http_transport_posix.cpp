#include "schema/base/utf8.hpp"
#include "schema/http/http_transport.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"
#include "schema/host_port.hpp"
#include "schema/seams/shared_library_posix.hpp"

#include <curl/curl.h>

#include <algorithm>
#include <charconv>
#include <cstdlib>

namespace pessoa {

namespace {

constexpr long connect_seconds = 10, silence_seconds = 30;
constexpr size_t reserved_bytes_max = 32 << 20, summary_bytes_max = 400;
constexpr std::string_view libcurl_remedy = "install the package libcurl4, or the one that has libcurl.so.4";

class curl_library : shared_library {
public:
#define PESSOA_CURL_FUNCTION(name) decltype(curl_##name)* name = find<decltype(curl_##name)>("curl_" #name)
  PESSOA_CURL_FUNCTION(easy_cleanup);
  PESSOA_CURL_FUNCTION(easy_getinfo);
  PESSOA_CURL_FUNCTION(easy_init);
  PESSOA_CURL_FUNCTION(easy_perform);
  PESSOA_CURL_FUNCTION(easy_reset);
  PESSOA_CURL_FUNCTION(easy_setopt);
  PESSOA_CURL_FUNCTION(easy_strerror);
  PESSOA_CURL_FUNCTION(free);
  PESSOA_CURL_FUNCTION(getdate);
  PESSOA_CURL_FUNCTION(global_init);
  PESSOA_CURL_FUNCTION(slist_append);
  PESSOA_CURL_FUNCTION(slist_free_all);
  PESSOA_CURL_FUNCTION(url);
  PESSOA_CURL_FUNCTION(url_cleanup);
  PESSOA_CURL_FUNCTION(url_get);
  PESSOA_CURL_FUNCTION(url_set);
#undef PESSOA_CURL_FUNCTION

  curl_library() : shared_library("libcurl.so.4") {}
  [[nodiscard]] bool is_usable() const { return is_usable_; }

private:
  bool is_usable_ = is_loaded() && global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK; // after the functions
};

const curl_library& libcurl() {
  static const curl_library loaded;
  return loaded;
}

std::optional<std::string> url_part(const std::string& url, CURLUPart which,
                                    unsigned flags = CURLU_DEFAULT_PORT) {
  const auto& curl = libcurl();
  const std::unique_ptr<CURLU, decltype(curl.url_cleanup)> parsed{curl.url(), curl.url_cleanup};
  char* part = nullptr;
  if (curl.url_set(parsed.get(), CURLUPART_URL, url.c_str(), 0) != CURLUE_OK
      || curl.url_get(parsed.get(), which, &part, flags) != CURLUE_OK)
    return std::nullopt;
  const std::unique_ptr<char, decltype(curl.free)> release{part, curl.free};
  return part;
}

std::string authority_of(const std::string& url) {
  return url_part(url, CURLUPART_HOST).value_or("?") + ':' + url_part(url, CURLUPART_PORT).value_or("?");
}

std::string host_header_of(const std::string& url) {
  const auto port = url_part(url, CURLUPART_PORT, CURLU_NO_DEFAULT_PORT);
  return url_part(url, CURLUPART_HOST, CURLU_PUNYCODE).value_or("?") + (port ? ':' + *port : "");
}

// libcurl itself resolves the names below localhost to loopback.
bool is_loopback_url(const std::string& url) {
  const auto host = lower_case(url_part(url, CURLUPART_HOST).value_or(""));
  return is_loopback_host(host) || host.ends_with(".localhost");
}

// Replaces a proxy whose login is refused. libcurl applies no_proxy first, and otherwise rejects this scheme before it connects.
constexpr const char* refused_proxy = "refused://localhost";

// libcurl takes the first of these variables that is set, and speaks plain HTTP to a proxy without a scheme.
result<void> check_proxy_login(const std::string& url) {
  const bool has_tls = url_part(url, CURLUPART_SCHEME) == "https";
  for (const char* variable : {has_tls ? "https_proxy" : "http_proxy", has_tls ? "HTTPS_PROXY" : "http_proxy",
                               "all_proxy", "ALL_PROXY"}) {
    const char* value = std::getenv(variable);
    const std::string_view proxy = value != nullptr ? value : "";
    if (proxy.empty()) continue;
    if (proxy.find('@') == proxy.npos || proxy.find("://") != proxy.npos) break;
    return {ec::invalid_config, joined(authority_of(url), ": the variable ", variable,
                                       " has a login, but does not say whether the proxy has TLS")};
  }
  return {};
}

std::optional<int64_t> parse_header_number(std::string_view text) {
  int64_t number = 0;
  const auto parsed = std::from_chars(text.data(), text.data() + text.size(), number);
  if (parsed.ec != std::errc{} || parsed.ptr != text.data() + text.size() || number < 0) return std::nullopt;
  return number;
}

struct bounded_body {
  http_response* answer;
  size_t bytes_max;
};

size_t take_body(char* data, size_t /*size*/, size_t count, void* target) {
  const auto& body = *static_cast<bounded_body*>(target);
  auto& text = body.answer->body;
  if (text.size() + count > body.bytes_max) return 0;
  if (text.empty()) {
    const auto announced = parse_header_number(body.answer->header("content-length")).value_or(0);
    text.reserve(std::min({static_cast<size_t>(announced), body.bytes_max, reserved_bytes_max}));
  }
  text.append(data, count);
  return count;
}

int ask_whether_cancelled(void* cancelled, curl_off_t, curl_off_t, curl_off_t, curl_off_t) {
  return *static_cast<const std::atomic<bool>*>(cancelled) ? 1 : 0;
}

size_t take_header(char* data, size_t /*size*/, size_t count, void* target) {
  const std::string_view line{data, count};
  const auto colon = line.find(':');
  if (colon == line.npos) return count;
  const auto first = line.find_first_not_of(" \t", colon + 1), last = line.find_last_not_of(" \t\r\n");
  static_cast<http_response*>(target)->headers[lower_case(line.substr(0, colon))] =
      first <= last ? line.substr(first, last + 1 - first) : "";
  return count;
}

// libcurl leaves out "NAME:", and sends "NAME;" as an empty header.
std::string header_line(const std::string& name, const std::string& value) {
  return value.find_first_not_of(' ') == value.npos ? name + ';' : joined(name, ": ", value);
}

} // namespace

std::string http_response::header(const std::string& name) const {
  const auto found = headers.find(name);
  return found == headers.end() ? "" : found->second;
}

std::chrono::seconds http_response::retry_after() const {
  const auto text = header("retry-after");
  const auto number = parse_header_number(text);
  const int64_t seconds = number ? *number : libcurl().getdate(text.c_str(), nullptr) - std::time(nullptr);
  return std::chrono::seconds{std::clamp<int64_t>(seconds, 0, 3600)};
}

std::string without_secrets(std::string text, const std::set<std::string>& secrets) {
  constexpr std::string_view mask = "***";
  for (const auto& secret : secrets)
    for (auto at = text.find(secret); !secret.empty() && at != text.npos;
         at = text.find(secret, at + mask.size()))
      text.replace(at, secret.size(), mask);
  return text;
}

std::string http_response::summary(const std::set<std::string>& secrets) const {
  auto shown = abbreviated(without_secrets(body.substr(0, 64 << 10), secrets), summary_bytes_max);
  std::ranges::replace_if(
      shown, [](char c) { return std::iscntrl(static_cast<unsigned char>(c)) != 0; }, ' ');
  return joined("HTTP ", status, shown.empty() ? "" : ": ", shown);
}

result<http_url> parse_http_url(const std::string& url) {
  if (!libcurl().is_usable()) return {ec::invalid_config, joined("needs libcurl: ", libcurl_remedy)};
  const auto scheme = url_part(url, CURLUPART_SCHEME);
  if (scheme != "http" && scheme != "https")
    return {ec::invalid_config, "must be a URL that begins with http:// or https://"};
  return http_url{authority_of(url), host_header_of(url),
                  url_part(url, CURLUPART_USER) || url_part(url, CURLUPART_PASSWORD)};
}

void http_transport::closer::operator()(void* handle) const { libcurl().easy_cleanup(handle); }

result<void> http_transport::prepare(const std::string& url, bool avoids_proxy) {
  const auto& curl = libcurl();
  if (!curl.is_usable()) return {ec::invalid_config, "libcurl cannot be loaded"};
  if (!handle_) handle_.reset(curl.easy_init());
  if (!handle_) return {ec::disconnected, "libcurl cannot start"};
  auto* handle = handle_.get();
  curl.easy_reset(handle);
  curl.easy_setopt(handle, CURLOPT_URL, url.c_str());
  curl.easy_setopt(handle, CURLOPT_PROTOCOLS_STR, "http,https");
  curl.easy_setopt(handle, CURLOPT_PATH_AS_IS, 1L);
  curl.easy_setopt(handle, CURLOPT_NOSIGNAL, 1L);
  curl.easy_setopt(handle, CURLOPT_USERAGENT, options_.user_agent.c_str());
  curl.easy_setopt(handle, CURLOPT_CONNECTTIMEOUT, connect_seconds);
  curl.easy_setopt(handle, CURLOPT_LOW_SPEED_LIMIT, 1L);
  curl.easy_setopt(handle, CURLOPT_LOW_SPEED_TIME, silence_seconds);
  curl.easy_setopt(handle, CURLOPT_TIMEOUT, static_cast<long>(options_.request_time_max.count()));
  // A proxy would carry a login for this machine to another one.
  const bool is_direct = avoids_proxy || is_loopback_url(url);
  if (is_direct) curl.easy_setopt(handle, CURLOPT_PROXY, "");
  if (!is_direct && !check_proxy_login(url)) curl.easy_setopt(handle, CURLOPT_PROXY, refused_proxy);
  has_refused_proxy_ = false;
  if (!options_.ca_file.empty()) {
    curl.easy_setopt(handle, CURLOPT_CAINFO, options_.ca_file.c_str());
    curl.easy_setopt(handle, CURLOPT_CAPATH, nullptr);
  }
  if (options_.cancelled != nullptr) {
    curl.easy_setopt(handle, CURLOPT_XFERINFOFUNCTION, ask_whether_cancelled);
    curl.easy_setopt(handle, CURLOPT_XFERINFODATA, options_.cancelled);
    curl.easy_setopt(handle, CURLOPT_NOPROGRESS, 0L);
  }
  return {};
}

result<void> http_transport::perform(const std::string& url) {
  const auto& curl = libcurl();
  char details[CURL_ERROR_SIZE] = {};
  curl.easy_setopt(handle_.get(), CURLOPT_ERRORBUFFER, details);
  const auto code = curl.easy_perform(handle_.get());
  curl.easy_setopt(handle_.get(), CURLOPT_ERRORBUFFER, nullptr);
  if (code == CURLE_OK) return {};
  has_refused_proxy_ = std::string_view{details}.contains(refused_proxy);
  if (has_refused_proxy_) PESSOA_CHECK(check_proxy_login(url));
  auto message = joined(authority_of(url), ": ",
                        code == CURLE_WRITE_ERROR ? "its answer is too large"
                        : details[0] != '\0'      ? details
                                                  : curl.easy_strerror(code));
  const bool is_untrusted = code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CACERT_BADFILE;
  return {is_untrusted ? ec::invalid_config : ec::disconnected, std::move(message)};
}

std::string http_transport::remedy_for(const error& failure) const {
  if (failure.code != ec::invalid_config) return {};
  if (!libcurl().is_usable()) return std::string{libcurl_remedy};
  if (has_refused_proxy_)
    return "begin it with https://; or with http://, and so let the network read that login";
  return "use the name that the server's certificate has, and give its authority as " + options_.ca_setting
         + (options_.ca_file.empty() ? "; public authorities come with the package ca-certificates" : "");
}

result<void> http_transport::reach(const std::string& url) {
  PESSOA_CHECK(prepare(url, false));
  libcurl().easy_setopt(handle_.get(), CURLOPT_CONNECT_ONLY, 1L);
  auto reached = perform(url);
  handle_.reset();
  return reached;
}

result<http_response> http_transport::send(const http_request& request) {
  has_sent_ = false;
  PESSOA_CHECK(prepare(request.url, request.avoids_proxy));
  const auto& curl = libcurl();
  auto* handle = handle_.get();
  std::unique_ptr<curl_slist, decltype(curl.slist_free_all)> headers{nullptr, curl.slist_free_all};
  for (const auto& [name, value] : request.headers)
    headers.reset(curl.slist_append(headers.release(), header_line(name, value).c_str()));
  curl.easy_setopt(handle, CURLOPT_HTTPHEADER, headers.get());
  if (request.method == "HEAD")
    curl.easy_setopt(handle, CURLOPT_NOBODY, 1L);
  else
    curl.easy_setopt(handle, CURLOPT_CUSTOMREQUEST, request.method.c_str());
  if (request.body) {
    curl.easy_setopt(handle, CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(request.body->size()));
    curl.easy_setopt(handle, CURLOPT_POSTFIELDS, request.body->empty() ? "" : request.body->data());
  }
  if (!request.user.empty()) {
    curl.easy_setopt(handle, CURLOPT_USERNAME, request.user.c_str());
    curl.easy_setopt(handle, CURLOPT_PASSWORD, request.password.c_str());
  }
  if (request.time_max)
    curl.easy_setopt(handle, CURLOPT_TIMEOUT, static_cast<long>(request.time_max->count()));
  if (request.may_be_slow) curl.easy_setopt(handle, CURLOPT_LOW_SPEED_TIME, 0L);
  http_response answer;
  bounded_body body{&answer, options_.response_bytes_max};
  curl.easy_setopt(handle, CURLOPT_WRITEFUNCTION, take_body);
  curl.easy_setopt(handle, CURLOPT_WRITEDATA, &body);
  curl.easy_setopt(handle, CURLOPT_HEADERFUNCTION, take_header);
  curl.easy_setopt(handle, CURLOPT_HEADERDATA, &answer);
  const auto performed = perform(request.url);
  long sent_bytes = 0;
  curl.easy_getinfo(handle, CURLINFO_REQUEST_SIZE, &sent_bytes);
  has_sent_ = sent_bytes > 0;
  PESSOA_CHECK(performed);
  curl.easy_getinfo(handle, CURLINFO_RESPONSE_CODE, &answer.status);
  return answer;
}

} // namespace pessoa
