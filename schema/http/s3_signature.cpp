#include "schema/http/s3_signature.hpp"

#include "schema/base/crypto.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"

#include <algorithm>
#include <array>
#include <ctime>

namespace pessoa {

namespace {

constexpr std::string_view signing_algorithm = "AWS4-HMAC-SHA256";

// "20130524T000000Z"
std::string basic_iso_time(timestamp time) {
  const std::time_t seconds = time.value() / 1000;
  std::tm parts{};
  std::array<char, 32> text{};
  return {text.data(),
          std::strftime(text.data(), text.size(), "%Y%m%dT%H%M%SZ", ::gmtime_r(&seconds, &parts))};
}

// Without spaces at its ends, and with one space in place of several.
std::string canonical_header_value(std::string_view value) {
  std::string out;
  for (const auto& word : split_at(value, ' '))
    if (!word.empty()) out += (out.empty() ? "" : " ") + word;
  return out;
}

struct canonical_headers {
  std::string lines, names;
};

canonical_headers canonical_headers_of(const http_request& request) {
  std::map<std::string, std::string> sorted;
  for (const auto& [name, value] : request.headers) {
    const auto [entry, is_first] = sorted.try_emplace(lower_case(name));
    entry->second += (is_first ? "" : ",") + canonical_header_value(value);
  }
  canonical_headers out;
  for (const auto& [name, value] : sorted) {
    out.lines += joined(name, ':', value, '\n');
    out.names += (out.names.empty() ? "" : ";") + name;
  }
  return out;
}

// The path and the query, each on a line.
std::string canonical_target(std::string_view url) {
  const auto host = url.find_first_not_of('/', url.find(':') + 1); // libcurl takes one to three slashes
  const auto target = url.substr(std::min(url.find('/', host), url.size()));
  const auto mark = target.find('?');
  return joined(target.substr(0, mark), '\n', mark == target.npos ? "" : target.substr(mark + 1), '\n');
}

} // namespace

void sign_s3_request(http_request& request, const s3_credentials& credentials,
                     const s3_signing_context& context) {
  const auto time = basic_iso_time(context.now), body_hash = to_hex(context.body_sha256);
  request.headers.emplace_back("Host", context.host);
  request.headers.emplace_back("x-amz-date", time);
  request.headers.emplace_back("x-amz-content-sha256", body_hash);
  if (!credentials.session_token.empty())
    request.headers.emplace_back("x-amz-security-token", credentials.session_token);

  const auto headers = canonical_headers_of(request);
  const auto canonical_request = joined(request.method, '\n', canonical_target(request.url), headers.lines,
                                        '\n', headers.names, '\n', body_hash);
  const auto scope = joined(time.substr(0, 8), '/', context.region, '/', context.service, "/aws4_request");
  auto key = "AWS4" + credentials.secret_key;
  for (const auto& part : split_at(scope, '/'))
    key = hmac(digest_kind::sha256, key, part);
  const auto signature = hmac(digest_kind::sha256, key,
                              joined(signing_algorithm, '\n', time, '\n', scope, '\n',
                                     to_hex(digest_of(digest_kind::sha256, canonical_request))));
  request.headers.emplace_back("Authorization",
                               joined(signing_algorithm, " Credential=", credentials.access_key, '/', scope,
                                      ", SignedHeaders=", headers.names, ", Signature=", to_hex(signature)));
}

} // namespace pessoa
