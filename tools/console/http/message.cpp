#include "tools/console/http/message.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"
#include "schema/reason_names.hpp"
#include "services/program/json.hpp"

namespace pessoa::console {

namespace {

constexpr std::string_view safety_headers =
    "Content-Security-Policy: default-src 'self'; object-src 'none'; base-uri 'none'; form-action 'self'; "
    "frame-ancestors 'none'; require-trusted-types-for 'script'\r\n"
    "X-Content-Type-Options: nosniff\r\n"
    "Cross-Origin-Resource-Policy: same-origin\r\n"
    "Referrer-Policy: same-origin\r\n"
    "Cache-Control: no-store\r\n";

std::string_view reason_phrase(int status) {
  static const std::map<int, std::string_view> phrases{{200, "OK"},
                                                       {201, "Created"},
                                                       {204, "No Content"},
                                                       {304, "Not Modified"},
                                                       {400, "Bad Request"},
                                                       {401, "Unauthorized"},
                                                       {403, "Forbidden"},
                                                       {404, "Not Found"},
                                                       {405, "Method Not Allowed"},
                                                       {408, "Request Timeout"},
                                                       {409, "Conflict"},
                                                       {412, "Precondition Failed"},
                                                       {413, "Content Too Large"},
                                                       {415, "Unsupported Media Type"},
                                                       {421, "Misdirected Request"},
                                                       {422, "Unprocessable Content"},
                                                       {428, "Precondition Required"},
                                                       {431, "Request Header Fields Too Large"},
                                                       {503, "Service Unavailable"},
                                                       {504, "Gateway Timeout"}};
  const auto found = phrases.find(status);
  return found == phrases.end() ? "Error" : found->second;
}

} // namespace

std::string request::header(const std::string& name) const {
  const auto found = headers.find(name);
  return found == headers.end() ? "" : found->second;
}

std::string request::media_type() const {
  const auto type = header("content-type");
  return lower_case(type.substr(0, type.find_first_of("; \t")));
}

std::string response_head(const response& of, bool keep_alive) {
  auto out = joined("HTTP/1.1 ", of.status, ' ', reason_phrase(of.status),
                    "\r\nContent-Type: ", of.content_type, "\r\n", safety_headers);
  if (of.status != 204 && of.status != 304)
    out += (of.stream || of.feed) ? "Transfer-Encoding: chunked\r\n"
                                  : joined("Content-Length: ", of.body.size(), "\r\n");
  if (!keep_alive) out += "Connection: close\r\n";
  for (const auto& [name, value] : of.headers)
    out += joined(name, ": ", value, "\r\n");
  return out + "\r\n";
}

int http_status_of(ec code) {
  switch (code) {
  case ec::unknown_topic:
  case ec::unknown_topic_id:
  case ec::unknown_partition:
  case ec::unknown_node:
  case ec::not_found:
    return 404;
  case ec::denied:
  case ec::topic_denied:
  case ec::group_denied:
  case ec::transactional_id_denied:
    return 403;
  case ec::topic_exists:
  case ec::topic_restoring:
  case ec::topic_owned:
    return 409;
  case ec::condition_failed:
    return 412;
  case ec::message_too_large:
    return 413;
  case ec::offset_out_of_range:
    return 400;
  case ec::timed_out:
  case ec::unknown_result:
    return 504;
  case ec::internal:
    return 500;
  default:
    return describe(code).category == error_category::request ? 400 : 503;
  }
}

response error_response(int status, ec code, std::string message, std::string hint, error_reason reason) {
  const program::json why{{"name", describe(code).name},
                          {"message", message},
                          {"hint", hint},
                          {"reason", pessoa::name_of(reason)}};
  response out{status, program::print({{"error", why}}) + '\n'};
  out.failure = {std::move(message), std::move(hint)};
  return out;
}

response error_response(const client::error& why) {
  auto message = why.message;
  if (!why.last_causes.empty()) message += "; last cause: " + why.last_causes.back();
  return error_response(http_status_of(why.code), why.code, message,
                        why.hint.empty() ? std::string{describe(why.code).hint} : why.hint, why.reason);
}

} // namespace pessoa::console
