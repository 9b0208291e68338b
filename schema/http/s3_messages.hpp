// The requests and answers of S3, for the nodes' bucket and for connectors. Nothing here sends.
#pragma once

#include "schema/http/s3_signature.hpp"

namespace pessoa {

using s3_headers = std::vector<std::pair<std::string, std::string>>;

struct s3_call {
  std::string method;
  std::string key; // empty: the bucket itself
  s3_headers headers = {};
  std::optional<std::string_view> body = {};
  std::map<std::string, std::string> query = {};
};

// One bucket on one server. Not thread-safe.
class s3_endpoint {
public:
  // `url` has no slash at its end. `by_host`: the bucket is named in the host, not in the path.
  s3_endpoint(std::string url, const std::string& bucket, bool by_host, std::string region);
  static std::string amazon_url(const std::string& region) {
    return "https://s3." + region + ".amazonaws.com";
  }

  [[nodiscard]] const std::string& bucket_url() const { return bucket_url_; }
  [[nodiscard]] const std::string& region() const { return region_; }

  // Signed with SigV4, which covers the body, if there are credentials. It refers to the call's body.
  [[nodiscard]] http_request request_for(s3_call call, const std::optional<s3_credentials>& credentials,
                                         timestamp now) const;

  // `send` makes the request of a PUT, and returns a result with its http_response. The request has a checksum, which buckets
  // with Object Lock require. If the server refuses that, it is made again without one, and so are all later ones.
  template <class Send>
  auto put(const Send& send) -> decltype(send()) {
    auto answer = send();
    if (!answer || !takes_checksums_ || !may_refuse_checksum(*answer)) return answer;
    takes_checksums_ = false;
    auto without = send();
    takes_checksums_ = !without || !(without->succeeded() || without->status == 412);
    return takes_checksums_ ? answer : without;
  }

private:
  static bool may_refuse_checksum(const http_response& answer);

  std::string bucket_url_, host_, region_;
  bool takes_checksums_ = true;
};

// The headers by which an upload asks for an encryption, such as "aws:kms". Both arguments may be empty.
s3_headers s3_encryption_headers(const std::string& kind, const std::string& kms_key);

// S3 may begin an answer with status 200, and then send an error. Such an answer gets the status 500, and so does a page
// without an ETag in answer to a write, as from a proxy. The content of an object is taken as it comes.
void correct_s3_status(const s3_call& call, http_response& answer);

// An answer with a status of failure.
struct s3_refusal {
  std::string code;          // "NoSuchKey"; may be empty
  http_response brief;       // with "CODE: MESSAGE" as its body, if the server gave them
  bool is_transient = false; // although its status does not say so
  std::string other_region;  // where the bucket is, if that was the reason
  std::string_view remedy;   // empty if the code and the status tell nothing special
};
s3_refusal read_s3_refusal(const http_response& answer, const std::string& region);

struct s3_object {
  std::string key;
  std::string etag;
  int64_t size = 0;

  // Servers differ in whether they quote it.
  [[nodiscard]] bool has_etag(std::string_view other) const;
};

struct s3_listing {
  std::vector<s3_object> objects;
  std::string token; // of the next page; empty at the end
};
// ListObjectsV2. `token` is empty for the first page.
s3_call s3_list_call(const std::string& prefix, const std::string& token);
// None if it is no listing, or if it does not lead beyond `token`, that of its call.
std::optional<s3_listing> read_s3_listing(const http_response& answer, const std::string& token);

// A lifecycle rule that is enabled, and deletes the current versions of objects without tags, or makes them unreadable.
struct s3_expiry_rule {
  std::string id, prefix;
};
// GetBucketLifecycleConfiguration.
s3_call s3_lifecycle_call();
// A server without this request has no rules. nullopt: the answer does not tell.
std::optional<std::vector<s3_expiry_rule>> read_s3_expiry_rules(const http_response& answer);

} // namespace pessoa
