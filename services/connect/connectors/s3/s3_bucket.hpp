// A connector's S3 bucket: its settings and keys, and failures as connectors report them.
#pragma once

#include "pessoa/connect.hpp"
#include "schema/http/s3_client.hpp"
#include "services/connect/connectors/http/http_client.hpp"

namespace pessoa::connect {

// The header of an object's metadata that has the chain's next offset.
inline constexpr const char* next_offset_header = "x-amz-meta-next-offset";

class s3_bucket {
public:
  // Reads url, region, bucket, addressing, access_key, secret_key, session_token, credentials_from, profile and ca_file.
  // `bucket` takes the place of that setting.
  explicit s3_bucket(settings& given, const std::string& bucket = {},
                     size_t response_bytes_max = usual_response_bytes_max);

  // These three give an error only if a secret of the settings is missing; outcome_of() has all others.
  // A failure that may pass is repeated.
  result<s3_reply> send(const char* method, const std::string& key);
  result<s3_reply> read(const std::string& key, uint64_t position, uint64_t size, s3_headers conditions = {});
  result<s3_reply> put(const std::string& key, s3_headers headers, std::string_view body,
                       std::chrono::seconds retry_time_max);
  // Up to 1,000 objects; those of one folder are in the order of their keys. `token` is empty at the beginning, and again at the end.
  result<std::vector<s3_object>> list_page(const std::string& prefix, std::string& token);
  // None: the object has no such header.
  result<std::optional<int64_t>> next_offset(const std::string& key);

  // Signs a request to another service of AWS with the same credentials. Requires: its URL has a path.
  result<void> sign(http_request& request, const std::string& service);

  // Adds what keeps it from listing the prefix. True: nothing does.
  bool check(const std::string& prefix, check_report& report);
  // Of AWS's variables that it ignores; only at the first call.
  notes take_warnings();

  [[nodiscard]] std::string name_of(const std::string& key) const { return client_.name_of(key); }

private:
  result<s3_login> login();

  std::string region_, bucket_, url_;
  std::optional<secret> access_key_, secret_key_, session_token_;
  aws_login login_;
  std::unique_ptr<credentials_source> source_; // null unless the settings ask for one
  bool has_warned_ = false;
  s3_client client_;
  std::unique_ptr<pessoa::clock> clock_ = make_system_clock();
};

result<void> outcome_of(const s3_reply& reply);

// The headers of uploads for the settings encryption and kms_key.
s3_headers read_encryption(settings& given);

} // namespace pessoa::connect
