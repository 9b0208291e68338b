#include "schema/http/s3_messages.hpp"

#include "schema/base/crypto.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"

#include <pugixml.hpp>

#include <algorithm>

namespace pessoa {

namespace {

// As listings encode keys: a plus is a space.
std::string decode_listed_key(std::string key) {
  std::ranges::replace(key, '+', ' ');
  return percent_decode(key, bad_escape::keep).value_or("");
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
  if (code == "KeyTooLongError" || code == "XMinioInvalidObjectName" || code == "XMinioInvalidResourceName"
      || status == 414)
    return "choose another prefix";
  if (code.starts_with("KMS.")) return "check the bucket's encryption key, and the right to use it";
  if (code.ends_with("QuotaExceeded") || status == 507) return "free some space, or raise the quota";
  if (status == 501) return "use a server with ListObjectsV2 and conditional writes";
  return {};
}

} // namespace

s3_endpoint::s3_endpoint(std::string url, const std::string& bucket, bool by_host, std::string region)
    : bucket_url_(std::move(url)), region_(std::move(region)) {
  if (const auto host = bucket_url_.find("://"); by_host && host != bucket_url_.npos)
    bucket_url_.insert(host + 3, bucket + '.');
  else
    bucket_url_ += '/' + bucket;
  if (const auto parsed = parse_http_url(bucket_url_)) host_ = parsed->host_header;
}

// The URL is signed as it is written, so it must be canonical: encoded, and with sorted parameters.
http_request s3_endpoint::request_for(s3_call call, const std::optional<s3_credentials>& credentials,
                                      timestamp now) const {
  http_request request{std::move(call.method), bucket_url_ + '/' + percent_encode(call.key, "/"),
                       std::move(call.headers), call.body};
  char separator = '?';
  for (const auto& [name, value] : call.query)
    request.url += joined(std::exchange(separator, '&'), name, '=', percent_encode(value));
  const auto digest = digest_of(digest_kind::sha256, call.body.value_or(""));
  if (call.body && takes_checksums_) {
    request.headers.emplace_back("x-amz-sdk-checksum-algorithm", "SHA256");
    request.headers.emplace_back("x-amz-checksum-sha256", to_base64(digest));
  }
  if (credentials) sign_s3_request(request, *credentials, {host_, region_, digest, now});
  return request;
}

bool s3_endpoint::may_refuse_checksum(const http_response& answer) {
  return answer.status == 501
         || (answer.status == 400 && lower_case(answer.body).find("checksum") != answer.body.npos
             && answer.body.find("Mismatch") == answer.body.npos
             && answer.body.find("BadDigest") == answer.body.npos);
}

s3_headers s3_encryption_headers(const std::string& kind, const std::string& kms_key) {
  s3_headers out;
  if (!kind.empty()) out.emplace_back("x-amz-server-side-encryption", kind);
  if (!kms_key.empty()) out.emplace_back("x-amz-server-side-encryption-aws-kms-key-id", kms_key);
  return out;
}

void correct_s3_status(const s3_call& call, http_response& answer) {
  if (!answer.succeeded() || (call.method == "GET" && !call.key.empty())) return;
  const bool is_foreign = call.method == "PUT" && !answer.body.empty() && answer.header("etag").empty();
  if (is_foreign || answer.body.find("<Error>") != answer.body.npos) answer.status = 500;
}

s3_refusal read_s3_refusal(const http_response& answer, const std::string& region) {
  pugi::xml_document document;
  const auto details = document.load_buffer(answer.body.data(), answer.body.size()) ? document.child("Error")
                                                                                    : pugi::xml_node{};
  s3_refusal out;
  out.code = details.child_value("Code");
  out.brief = answer;
  if (details) out.brief.body = joined(out.code, ": ", details.child_value("Message"));
  // Concurrent conditional writes get 409.
  out.is_transient = answer.status == 409 || is_transient(out.code);
  if (is_transient(out.code)) return out;
  auto named = answer.header("x-amz-bucket-region");
  if (named.empty()) named = details.child_value("Region");
  const bool is_about_region = answer.status == 301 || answer.status == 307 || answer.status == 400;
  if (is_about_region && named != region && percent_encode(named) == named) out.other_region = named;
  out.remedy = remedy_for(out.code, answer.status);
  return out;
}

bool s3_object::has_etag(std::string_view other) const { return unquoted(etag) == unquoted(other); }

s3_call s3_list_call(const std::string& prefix, const std::string& token) {
  s3_call call{"GET", "", {}, {}, {{"list-type", "2"}, {"encoding-type", "url"}, {"prefix", prefix}}};
  if (!token.empty()) call.query["continuation-token"] = token;
  return call;
}

std::optional<s3_listing> read_s3_listing(const http_response& answer, const std::string& token) {
  pugi::xml_document document;
  const auto listing = document.load_buffer(answer.body.data(), answer.body.size())
                           ? document.child("ListBucketResult")
                           : pugi::xml_node{};
  const bool has_more = listing.child("IsTruncated").text().as_bool();
  s3_listing out{{}, has_more ? listing.child_value("NextContinuationToken") : ""};
  if (!listing || (has_more && (out.token.empty() || out.token == token))) return std::nullopt;
  const bool is_encoded = std::string_view{listing.child_value("EncodingType")} == "url";
  for (const auto& entry : listing.children("Contents")) {
    const std::string key = entry.child_value("Key");
    out.objects.push_back({is_encoded ? decode_listed_key(key) : key, entry.child_value("ETag"),
                           entry.child("Size").text().as_llong()});
  }
  return out;
}

s3_call s3_lifecycle_call() { return {"GET", "", {}, {}, {{"lifecycle", ""}}}; }

std::optional<std::vector<s3_expiry_rule>> read_s3_expiry_rules(const http_response& answer) {
  std::vector<s3_expiry_rule> out;
  if (answer.status == 204 || answer.status == 404 || answer.status == 405 || answer.status == 501)
    return out;
  pugi::xml_document document;
  if (!document.load_buffer(answer.body.data(), answer.body.size())) return std::nullopt;
  // A server that ignores the query lists the bucket.
  if (document.select_node("/Error[Code = 'NotImplemented'] | /ListBucketResult")) return out;
  if (!answer.succeeded() || !document.select_node("/*[contains(name(), 'Lifecycle')]")) return std::nullopt;
  for (const auto& found : document.select_nodes(
           "/*/Rule[Status = 'Enabled' and (Expiration/Days > 0 or Expiration/Date != '' or "
           "Transition/StorageClass = 'GLACIER' or Transition/StorageClass = 'DEEP_ARCHIVE') and "
           "not(.//Tag/Key != '')]"))
    out.push_back({found.node().child_value("ID"),
                   found.node().select_node(".//Prefix[. != '']").node().child_value()});
  return out;
}

} // namespace pessoa
