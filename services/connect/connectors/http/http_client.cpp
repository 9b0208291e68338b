#include "services/connect/connectors/http/http_client.hpp"

#include "client/worker/remedy.hpp"
#include "schema/base/crypto.hpp"
#include "schema/base/result.hpp"
#include "schema/base/text.hpp"
#include "services/connect/connectors/findings.hpp"

#include <algorithm>

namespace pessoa::connect {

namespace {

constexpr std::chrono::seconds request_time_max{600};

bool is_control(char c) { return std::iscntrl(static_cast<unsigned char>(c)) != 0; }

result<void> check_header(const std::string& name, const std::string& value) {
  if (std::ranges::none_of(value, is_control)) return {};
  return blocked("the header " + name + " has a control character", "remove it");
}

} // namespace

result<void> check_url(const std::string& url) {
  PESSOA_TRY(const auto parsed, parse_http_url(url));
  if (parsed.has_login)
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

http_options read_http_options(settings& given, size_t response_bytes_max) {
  return {"pessoa-connect/" PESSOA_VERSION, given.path("ca_file"), "ca_file", response_bytes_max,
          request_time_max};
}

http_client::http_client(settings& given, size_t response_bytes_max)
    : transport_(read_http_options(given, response_bytes_max)) {}

result<std::string> http_client::reveal(const secret& hidden) {
  auto text = hidden.reveal();
  if (text && !hidden.is_literal()) revealed_.insert(*text);
  return text;
}

result<http_response> http_client::send(const http_request& request) {
  has_sent_ = false;
  for (const auto& [name, value] : request.headers)
    PESSOA_CHECK(check_header(name, value));
  if (!request.user.empty()) revealed_.insert(to_base64(request.user + ':' + request.password));
  auto answer = transport_.send(request);
  has_sent_ = transport_.has_sent();
  if (!answer) return with_remedy(answer.error());
  return std::move(*answer);
}

result<void> http_client::reach(const std::string& url) {
  const auto reached = transport_.reach(url);
  if (!reached) return with_remedy(reached.error());
  return {};
}

error http_client::with_remedy(const pessoa::error& failure) const {
  return client::with_remedy(failure.code, failure.message, transport_.remedy_for(failure), failure.reason);
}

error http_client::failure(const std::string& what, const http_response& answer,
                           const std::string& remedy) const {
  auto message = what + ": " + describe(answer);
  if (answer.may_pass()) return unavailable(std::move(message));
  return blocked(std::move(message),
                 answer.is_redirect() ? "redirects are not followed: give the final address as url"
                 : answer.status == 401 || answer.status == 403 ? "check the credentials, and their rights"
                                                                : remedy);
}

http_address::http_address(settings& given) : url_(given.text_or_secret("url")) {
  given.require("url");
  if (const auto url = url_ && url_->is_literal() ? url_->reveal() : unavailable(""))
    if (const auto valid = check_url(*url); !valid) given.refuse("url", valid.error().message);
}

result<std::string> http_address::reveal(http_client& client) const {
  PESSOA_TRY(auto url, url_ ? client.reveal(*url_) : unavailable("there is no url"));
  if (const auto valid = check_url(url); !valid)
    return blocked("url " + valid.error().message, "correct the secret");
  // A server may repeat the path or the query that it was sent.
  constexpr size_t secret_bytes_min = 8;
  if (const auto path = url.find_first_of("/?", url.find("//") + 2); !url_->is_literal() && path != url.npos)
    for (const auto& part : split_at(std::string_view{url}.substr(path), '?'))
      if (part.size() >= secret_bytes_min) client.conceal(part);
  return url;
}

void check_endpoint(http_client& client, const http_address& address, const http_login& login,
                    check_report& report) {
  login.check(client, report);
  if (const auto url = address.reveal(client);
      add_problem(report, url) && add_problem(report, client.reach(*url)))
    add_note(report, "the server can be reached; no request was sent, so path and credentials are untested");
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
