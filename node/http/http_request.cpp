#include "node/http/http_request.hpp"

#include <algorithm>

namespace pessoa::node {

namespace {

// RFC 9110, 5.6.2
bool is_token(char c) {
  auto u = static_cast<unsigned char>(c);
  return (u >= 'a' && u <= 'z') || (u >= 'A' && u <= 'Z') || (u >= '0' && u <= '9')
         || std::string_view{"!#$%&'*+-.^_`|~"}.find(c) != std::string_view::npos;
}

bool same_ignoring_case(std::string_view a, std::string_view b) {
  auto lower = [](char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c + 32) : c; };
  return std::equal(a.begin(), a.end(), b.begin(), b.end(),
                    [&](char x, char y) { return lower(x) == lower(y); });
}

std::string_view trimmed(std::string_view text) {
  while (!text.empty() && (text.front() == ' ' || text.front() == '\t'))
    text.remove_prefix(1);
  while (!text.empty() && (text.back() == ' ' || text.back() == '\t'))
    text.remove_suffix(1);
  return text;
}

http_reply refuse(const char* why) { return {400, std::string{"bad request: "} + why + "\n"}; }

const char* reason_of(int status) {
  switch (status) {
  case 200:
    return "OK";
  case 400:
    return "Bad Request";
  case 401:
    return "Unauthorized";
  case 403:
    return "Forbidden";
  case 404:
    return "Not Found";
  case 405:
    return "Method Not Allowed";
  case 408:
    return "Request Timeout";
  case 413:
    return "Content Too Large";
  case 431:
    return "Request Header Fields Too Large";
  case 500:
    return "Internal Server Error";
  case 503:
    return "Service Unavailable";
  case 505:
    return "HTTP Version Not Supported";
  default:
    return "Unknown";
  }
}

std::optional<http_reply> judge_header(std::string_view line) {
  auto colon = line.find(':');
  // Also a folded line, which begins with a blank, and a blank before the colon.
  if (colon == 0 || colon == std::string_view::npos
      || !std::all_of(line.begin(), line.begin() + colon, is_token))
    return refuse("a header line is not NAME: VALUE");
  auto name = line.substr(0, colon), value = trimmed(line.substr(colon + 1));
  if (same_ignoring_case(name, "Transfer-Encoding"))
    return http_reply{413, "requests with a body are not supported\n"};
  if (same_ignoring_case(name, "Content-Length") && value != "0")
    return http_reply{413, "requests with a body are not supported\n"};
  return std::nullopt;
}

// Proxies may send whole addresses, and servers take them (RFC 9112, 3.2.2).
std::string_view without_authority(std::string_view target) {
  constexpr std::string_view scheme = "http://";
  if (!same_ignoring_case(target.substr(0, scheme.size()), scheme)) return target;
  auto path = target.find('/', scheme.size());
  return path == std::string_view::npos ? "/" : target.substr(path);
}

} // namespace

std::optional<size_t> http_head_bytes(std::string_view data) {
  auto end = data.find("\r\n\r\n");
  if (end == std::string_view::npos) return std::nullopt;
  return end + 4;
}

bool may_begin_http(std::string_view data) {
  // A method of at most 16 letters and a blank.
  auto end = std::find_if_not(data.begin(), data.end(), [](char c) { return c >= 'A' && c <= 'Z'; });
  if (end - data.begin() > 16) return false;
  return end == data.end() || (*end == ' ' && end != data.begin());
}

std::variant<http_request, http_reply> parse_http_request(std::string_view head) {
  if (head.size() < 4 || head.substr(head.size() - 4) != "\r\n\r\n") return refuse("it ends too early");
  head.remove_suffix(2);
  for (size_t i = 0; i < head.size(); ++i) {
    bool line_end = head[i] == '\r' && i + 1 < head.size() && head[i + 1] == '\n';
    if (line_end) {
      ++i;
      continue;
    }
    auto u = static_cast<unsigned char>(head[i]);
    if ((u < 0x20 && u != '\t') || u == 0x7f) return refuse("it holds a control character");
  }
  auto take_line = [&] {
    auto end = head.find("\r\n");
    auto line = head.substr(0, end);
    head.remove_prefix(end + 2);
    return line;
  };
  auto first = take_line();
  auto blank = first.find(' '), last = first.rfind(' ');
  if (blank == std::string_view::npos || blank == last || blank == 0)
    return refuse("its first line is not METHOD PATH VERSION");
  auto method = first.substr(0, blank), target = first.substr(blank + 1, last - blank - 1),
       version = first.substr(last + 1);
  if (!may_begin_http(first)) return refuse("the method is not a word of capital letters");
  // Later versions of the same major one read the same (RFC 9110, 2.5).
  if (version.size() != 8 || !version.starts_with("HTTP/1.") || version[7] < '0' || version[7] > '9')
    return http_reply{505, "only HTTP/1.x is supported\n"};
  target = without_authority(target);
  if (target.empty() || target[0] != '/' || target.find(' ') != std::string_view::npos)
    return refuse("the path does not begin with '/'");
  size_t lengths = 0, hosts = 0;
  std::string authorization;
  while (!head.empty()) {
    auto line = take_line();
    if (auto bad = judge_header(line)) return *bad;
    auto name = line.substr(0, line.find(':'));
    if (same_ignoring_case(name, "Content-Length") && ++lengths > 1) return refuse("two lengths");
    if (same_ignoring_case(name, "Host")) ++hosts;
    if (same_ignoring_case(name, "Authorization")) authorization = trimmed(line.substr(name.size() + 1));
  }
  if (hosts > 1 || (hosts == 0 && version != "HTTP/1.0"))
    return refuse("it needs exactly one Host header (Host: NAME)");
  const auto path = target.substr(0, target.find('?'));
  return http_request{std::string{method}, std::string{path},
                      std::string{target.substr(std::min(path.size() + 1, target.size()))}, authorization};
}

std::string to_text(const http_reply& reply, bool head_only) {
  std::string out =
      "HTTP/1.1 " + std::to_string(reply.status) + ' ' + reason_of(reply.status)
      + "\r\nContent-Type: " + reply.type + "\r\nContent-Length: " + std::to_string(reply.body.size())
      + "\r\nCache-Control: no-store\r\nX-Content-Type-Options: nosniff\r\nConnection: close\r\n";
  if (!reply.allow.empty()) out += "Allow: " + reply.allow + "\r\n";
  if (reply.status == 401) out += "WWW-Authenticate: Basic realm=\"pessoa\", charset=\"UTF-8\"\r\n";
  out += "\r\n";
  if (!head_only) out += reply.body;
  return out;
}

} // namespace pessoa::node
