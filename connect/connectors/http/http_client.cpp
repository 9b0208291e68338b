#include "connect/connectors/http/http_client.hpp"

#include "connect/connectors/findings.hpp"
#include "schema/base/crypto.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"
#include "tools/common/program/values.hpp"

#include <curl/curl.h>

#include <algorithm>

namespace pessoa::connect {

namespace {

constexpr size_t response_bytes_max = 32 << 20, quoted_bytes_max = 400;
constexpr long connect_seconds = 10, silence_seconds = 30, request_seconds = 600;

std::optional<std::string> url_part(const std::string& url, CURLUPart which) {
  const std::unique_ptr<CURLU, decltype(&curl_url_cleanup)> parsed{curl_url(), curl_url_cleanup};
  char* part = nullptr;
  if (curl_url_set(parsed.get(), CURLUPART_URL, url.c_str(), 0) != CURLUE_OK
      || curl_url_get(parsed.get(), which, &part, CURLU_DEFAULT_PORT) != CURLUE_OK)
    return std::nullopt;
  const std::unique_ptr<char, decltype(&curl_free)> release{part, curl_free};
  return part;
}

size_t take_body(char* data, size_t /*size*/, size_t count, void* target) {
  auto& body = static_cast<http_response*>(target)->body;
  if (body.size() + count > response_bytes_max) return 0;
  body.append(data, count);
  return count;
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

bool is_control(char c) { return std::iscntrl(static_cast<unsigned char>(c)) != 0; }

result<void> check_header(const std::string& name, const std::string& value) {
  if (std::ranges::none_of(value, is_control)) return {};
  return blocked("the header " + name + " has a control character", "remove it");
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
  const auto number = cli::parse_integer(text, 0, INT64_MAX, "seconds");
  const int64_t seconds = number ? *number : curl_getdate(text.c_str(), nullptr) - std::time(nullptr);
  return std::chrono::seconds{std::clamp<int64_t>(seconds, 0, 3600)};
}

result<void> check_url(const std::string& url) {
  const auto scheme = url_part(url, CURLUPART_SCHEME);
  if (scheme != "http" && scheme != "https")
    return {ec::invalid_config, "must be a URL that begins with http:// or https://"};
  if (url_part(url, CURLUPART_USER) || url_part(url, CURLUPART_PASSWORD))
    return {ec::invalid_config,
            R"(has a user or a password; give them as settings, such as password = { env = "NAME" })"};
  return {};
}

std::string read_base_url(settings& given, const std::string& fallback) {
  auto url = fallback.empty() ? given.text("url") : given.text("url", fallback);
  if (const auto valid = check_url(url); !valid) given.refuse("url", valid.error().message);
  if (url.find_first_of("?#") != url.npos) given.refuse("url", "cannot have a query or a fragment");
  while (url.ends_with('/'))
    url.pop_back();
  return url;
}

// -- requests ---

void http_client::closer::operator()(void* handle) const { curl_easy_cleanup(handle); }

result<std::string> http_client::reveal(const secret& hidden) {
  auto text = hidden.reveal();
  if (text && !hidden.is_literal()) revealed_.insert(*text);
  return text;
}

result<void> http_client::prepare(const std::string& url) {
  static const CURLcode initialised = curl_global_init(CURL_GLOBAL_DEFAULT);
  if (!handle_ && initialised == CURLE_OK) handle_.reset(curl_easy_init());
  if (!handle_) return unavailable("libcurl cannot start");
  auto* curl = handle_.get();
  curl_easy_reset(curl);
  curl_easy_setopt(curl, CURLOPT_URL, url.c_str());
  curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, "http,https");
  curl_easy_setopt(curl, CURLOPT_PATH_AS_IS, 1L);
  curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
  curl_easy_setopt(curl, CURLOPT_USERAGENT, "pessoa-connect/" PESSOA_VERSION);
  curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT, connect_seconds);
  curl_easy_setopt(curl, CURLOPT_LOW_SPEED_LIMIT, 1L);
  curl_easy_setopt(curl, CURLOPT_LOW_SPEED_TIME, silence_seconds);
  curl_easy_setopt(curl, CURLOPT_TIMEOUT, request_seconds);
  if (!ca_file_.empty()) {
    curl_easy_setopt(curl, CURLOPT_CAINFO, ca_file_.c_str());
    curl_easy_setopt(curl, CURLOPT_CAPATH, nullptr);
  }
  return {};
}

result<void> http_client::perform(const std::string& url) {
  char details[CURL_ERROR_SIZE] = {};
  curl_easy_setopt(handle_.get(), CURLOPT_ERRORBUFFER, details);
  const auto code = curl_easy_perform(handle_.get());
  curl_easy_setopt(handle_.get(), CURLOPT_ERRORBUFFER, nullptr);
  if (code == CURLE_OK) return {};
  auto message = joined(url_part(url, CURLUPART_HOST).value_or("?"), ':',
                        url_part(url, CURLUPART_PORT).value_or("?"), ": ",
                        code == CURLE_WRITE_ERROR ? "its answer is too large"
                        : details[0] != '\0'      ? details
                                                  : curl_easy_strerror(code));
  if (code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CACERT_BADFILE)
    return blocked(std::move(message),
                   "use the name that the server's certificate has, and give its authority as ca_file");
  return unavailable(std::move(message));
}

result<void> http_client::reach(const std::string& url) {
  PESSOA_CHECK(prepare(url));
  curl_easy_setopt(handle_.get(), CURLOPT_CONNECT_ONLY, 1L);
  auto reached = perform(url);
  handle_.reset();
  return reached;
}

result<http_response> http_client::send(const http_request& request) {
  PESSOA_CHECK(prepare(request.url));
  auto* curl = handle_.get();
  std::unique_ptr<curl_slist, decltype(&curl_slist_free_all)> headers{nullptr, curl_slist_free_all};
  for (const auto& [name, value] : request.headers) {
    PESSOA_CHECK(check_header(name, value));
    headers.reset(curl_slist_append(headers.release(), header_line(name, value).c_str()));
  }
  curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers.get());
  if (request.method == "HEAD")
    curl_easy_setopt(curl, CURLOPT_NOBODY, 1L);
  else
    curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, request.method.c_str());
  if (request.body) {
    curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(request.body->size()));
    curl_easy_setopt(curl, CURLOPT_POSTFIELDS, request.body->empty() ? "" : request.body->data());
  }
  if (!request.user.empty()) {
    curl_easy_setopt(curl, CURLOPT_USERNAME, request.user.c_str());
    curl_easy_setopt(curl, CURLOPT_PASSWORD, request.password.c_str());
    if (!request.aws_signature.empty())
      curl_easy_setopt(curl, CURLOPT_AWS_SIGV4, request.aws_signature.c_str());
    if (request.aws_signature.empty()) revealed_.insert(to_base64(request.user + ':' + request.password));
  }
  http_response answer;
  curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, take_body);
  curl_easy_setopt(curl, CURLOPT_WRITEDATA, &answer);
  curl_easy_setopt(curl, CURLOPT_HEADERFUNCTION, take_header);
  curl_easy_setopt(curl, CURLOPT_HEADERDATA, &answer);
  PESSOA_CHECK(perform(request.url));
  curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &answer.status);
  return answer;
}

// A server may repeat what it was sent.
std::string http_client::describe(const http_response& answer) const {
  constexpr std::string_view mask = "***";
  auto body = answer.body.substr(0, 64 << 10);
  for (const auto& text : revealed_)
    for (auto at = body.find(text); at != body.npos; at = body.find(text, at + mask.size()))
      body.replace(at, text.size(), mask);
  if (body.size() > quoted_bytes_max) body.replace(quoted_bytes_max, body.npos, "...");
  std::ranges::replace_if(body, is_control, ' ');
  return joined("HTTP ", answer.status, body.empty() ? "" : ": ", body);
}

error http_client::failure(const std::string& what, const http_response& answer,
                           const std::string& remedy) const {
  auto message = what + ": " + describe(answer);
  if (answer.may_pass()) return unavailable(std::move(message));
  const bool is_redirect = answer.status >= 300 && answer.status < 400;
  return blocked(std::move(message), is_redirect ? "redirects are not followed: give the final address as url"
                                     : answer.status == 401 || answer.status == 403
                                         ? "check the credentials, and their rights"
                                         : remedy);
}

// -- logging in ---

http_login::http_login(settings& given)
    : user_(given.text("user", "")), password_(given.secret("password")), token_(given.secret("token")) {
  if (password_) given.require("user");
  if (token_ && !user_.empty()) given.refuse("token", "cannot stand beside user");
  for (const auto& key : given.keys_in("headers")) {
    auto name = key.substr(key.find('.') + 1);
    if (name.empty() || percent_encode(name) != name) given.refuse(key, "cannot be a header's name");
    if (auto value = given.text_or_secret(key)) headers_.emplace_back(std::move(name), std::move(*value));
  }
}

result<void> http_login::add_to(http_request& request, http_client& client) const {
  request.user = user_;
  if (password_) {
    PESSOA_TRY(request.password, client.reveal(*password_));
  }
  if (token_) {
    PESSOA_TRY(const auto token, client.reveal(*token_));
    request.headers.emplace_back("Authorization", "Bearer " + token);
  }
  for (const auto& header : headers_) {
    std::erase_if(request.headers,
                  [&](const auto& other) { return lower_case(other.first) == lower_case(header.first); });
    PESSOA_TRY(auto value, client.reveal(header.second));
    request.headers.emplace_back(header.first, std::move(value));
  }
  return {};
}

void http_login::check(http_client& client, check_report& report) const {
  if (password_) add_problem(report, client.reveal(*password_));
  auto headers = headers_;
  if (token_) headers.emplace_back("Authorization", *token_);
  for (const auto& [name, hidden] : headers)
    if (const auto value = client.reveal(hidden); add_problem(report, value))
      add_problem(report, check_header(name, *value));
}

} // namespace pessoa::connect
