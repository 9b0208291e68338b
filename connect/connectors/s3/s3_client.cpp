#include "connect/connectors/s3/s3_client.hpp"

#include "connect/connectors/chain_sink.hpp"
#include "connect/connectors/findings.hpp"
#include "schema/base/crypto.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"
#include "schema/topic_config.hpp"

#include <pugixml.hpp>

#include <algorithm>

namespace pessoa::connect {

namespace {

// As listings encode keys: a plus is a space.
std::string decode_listed_key(std::string key) {
  std::ranges::replace(key, '+', ' ');
  return percent_decode(key, bad_escape::keep).value_or("");
}

std::string read_plain_name(settings& given, const std::string& key, const std::string& fallback) {
  auto name = fallback.empty() ? given.text(key) : given.text(key, fallback);
  if (name.empty() || name.starts_with('.') || percent_encode(name) != name)
    given.refuse(key, "must have only letters, digits, '.', '_' and '-'");
  return name;
}

std::string_view unquoted(std::string_view etag) {
  return etag.size() >= 2 && etag.front() == '"' && etag.back() == '"' ? etag.substr(1, etag.size() - 2)
                                                                       : etag;
}

// These come with a status of 400, and pass by themselves.
bool is_transient(std::string_view code) {
  constexpr std::string_view codes[] = {"RequestTimeout",
                                        "BadDigest",
                                        "IncompleteBody",
                                        "XAmzContentSHA256Mismatch",
                                        "XAmzContentChecksumMismatch",
                                        "KMS.ThrottlingException",
                                        "ThrottlingException"};
  return std::ranges::count(codes, code) > 0;
}

// Empty if the code and the status tell nothing special.
std::string_view remedy_for(std::string_view code, long status) {
  if (code == "InvalidObjectState") return "restore the object from its archive";
  if (code == "RequestTimeTooSkewed") return "set this machine's clock";
  if (code == "ExpiredToken" || code == "InvalidToken" || code == "TokenRefreshRequired")
    return "renew session_token and its keys";
  if (code == "KeyTooLongError" || code == "XMinioInvalidObjectName" || status == 414)
    return "choose another prefix";
  if (code.starts_with("KMS.")) return "check the bucket's encryption key, and the right to use it";
  if (code.ends_with("QuotaExceeded") || status == 507) return "free some space, or raise the quota";
  if (status == 501) return "use a server with ListObjectsV2 and conditional writes";
  return {};
}

} // namespace

bool s3_object::has_etag(std::string_view other) const { return unquoted(etag) == unquoted(other); }

s3_client::s3_client(settings& given)
    : client_(given), region_(read_plain_name(given, "region", "us-east-1")),
      bucket_(read_plain_name(given, "bucket", "")),
      bucket_url_(read_base_url(given, "https://s3." + region_ + ".amazonaws.com")),
      access_key_(given.text_or_secret("access_key")), secret_key_(given.secret("secret_key")),
      session_token_(given.secret("session_token")) {
  if (access_key_ || session_token_) given.require("secret_key");
  if (secret_key_) given.require("access_key");
  const auto host = bucket_url_.find("://");
  if (given.choice("addressing", {"path", "host"}) == "host" && host != bucket_url_.npos)
    bucket_url_.insert(host + 3, bucket_ + '.');
  else
    bucket_url_ += '/' + bucket_;
}

std::string s3_client::name_of(const std::string& key) const {
  return pessoa::quoted("s3://" + bucket_ + '/' + key, 400);
}

// Concurrent conditional writes get 409.
error s3_client::failure(const std::string& verb, const std::string& key, const http_response& answer) const {
  auto brief = answer;
  pugi::xml_document document;
  const auto details = document.load_buffer(answer.body.data(), answer.body.size()) ? document.child("Error")
                                                                                    : pugi::xml_node{};
  const std::string_view code = details.child_value("Code");
  if (details) brief.body = joined(code, ": ", details.child_value("Message"));
  auto why = client_.failure("cannot " + verb + ' ' + name_of(key), brief,
                             "check url, region and bucket; the bucket must exist");
  auto region = answer.header("x-amz-bucket-region");
  if (region.empty()) region = details.child_value("Region");
  const bool is_about_region = answer.status == 301 || answer.status == 307 || answer.status == 400;
  if (is_about_region && !region.empty() && region != region_ && percent_encode(region) == region
      && !is_transient(code))
    return blocked(why.message, "the bucket is in another region: set region = \"" + region + '"');
  if (const auto remedy = remedy_for(code, answer.status); !remedy.empty() && !is_transient(code))
    return blocked(why.message, std::string{remedy});
  if (verb == "write" && (answer.status == 413 || code == "EntityTooLarge"))
    return {ec::message_too_large, why.message};
  return answer.status == 409 || is_transient(code) ? unavailable(why.message) : why;
}

// curl signs the URL as it is written, so it must be canonical: encoded, and with sorted parameters.
result<http_response> s3_client::send(const char* method, const std::string& key, headers extra,
                                      std::optional<std::string_view> body,
                                      const std::map<std::string, std::string>& query) {
  http_request request{method, bucket_url_ + '/' + percent_encode(key, "/"), std::move(extra), body};
  char separator = '?';
  for (const auto& [name, value] : query)
    request.url += joined(std::exchange(separator, '&'), name, '=', percent_encode(value));
  const auto digest = digest_of(digest_kind::sha256, body.value_or(""));
  if (access_key_ && secret_key_) {
    PESSOA_TRY(request.user, client_.reveal(*access_key_));
    PESSOA_TRY(request.password, client_.reveal(*secret_key_));
    request.aws_signature = "aws:amz:" + region_ + ":s3";
    request.headers.emplace_back("x-amz-content-sha256", to_hex(digest));
  }
  if (body && takes_checksums_) {
    request.headers.emplace_back("x-amz-sdk-checksum-algorithm", "SHA256");
    request.headers.emplace_back("x-amz-checksum-sha256", to_base64(digest));
  }
  if (session_token_) {
    PESSOA_TRY(auto token, client_.reveal(*session_token_));
    request.headers.emplace_back("x-amz-security-token", std::move(token));
  }
  return client_.send(request);
}

// Some servers refuse the checksum's headers.
result<http_response> s3_client::put(const std::string& key, const headers& extra, std::string_view body) {
  PESSOA_TRY(auto answer, send("PUT", key, extra, body));
  const bool may_be_the_checksum =
      answer.status == 501
      || (answer.status == 400 && lower_case(answer.body).find("checksum") != answer.body.npos
          && answer.body.find("Mismatch") == answer.body.npos
          && answer.body.find("BadDigest") == answer.body.npos);
  if (!takes_checksums_ || !may_be_the_checksum) return answer;
  takes_checksums_ = false;
  auto without = send("PUT", key, extra, body);
  takes_checksums_ = !without || !(without->succeeded() || without->status == 412);
  return takes_checksums_ ? answer : without;
}

bool s3_client::check(const std::string& prefix, check_report& report) {
  bool has_secrets = true;
  for (const auto* hidden : {&access_key_, &secret_key_, &session_token_})
    if (*hidden && !add_problem(report, client_.reveal(**hidden))) has_secrets = false;
  if (std::string token; has_secrets) return add_problem(report, list_page(prefix, token));
  add_problem(report, client_.reach(bucket_url_));
  return false;
}

result<std::vector<s3_object>> s3_client::list_page(const std::string& prefix, std::string& token) {
  std::map<std::string, std::string> query{{"list-type", "2"}, {"encoding-type", "url"}, {"prefix", prefix}};
  if (!token.empty()) query["continuation-token"] = token;
  PESSOA_TRY(const auto answer, send("GET", "", {}, {}, query));
  if (!answer.succeeded()) return failure("list", prefix, answer);
  pugi::xml_document document;
  const auto listing = document.load_buffer(answer.body.data(), answer.body.size())
                           ? document.child("ListBucketResult")
                           : pugi::xml_node{};
  const bool has_more = listing.child("IsTruncated").text().as_bool();
  const std::string next = has_more ? listing.child_value("NextContinuationToken") : "";
  if (!listing || (has_more && (next.empty() || next == token)))
    return unavailable("the listing of " + name_of(prefix) + " is damaged: " + client_.describe(answer));
  token = next;
  const bool is_encoded = std::string_view{listing.child_value("EncodingType")} == "url";
  std::vector<s3_object> objects;
  for (const auto& entry : listing.children("Contents")) {
    const std::string key = entry.child_value("Key");
    objects.push_back({is_encoded ? decode_listed_key(key) : key, entry.child_value("ETag"),
                       entry.child("Size").text().as_llong()});
    if (!objects.back().key.starts_with(prefix))
      return unavailable("the listing of " + name_of(prefix) + " has a key from elsewhere");
  }
  return objects;
}

result<std::optional<int64_t>> s3_client::next_offset(const std::string& key) {
  PESSOA_TRY(const auto answer, send("HEAD", key));
  if (!answer.succeeded()) return failure("read", key, answer);
  return parse_offset(answer.header(next_offset_header));
}

} // namespace pessoa::connect
