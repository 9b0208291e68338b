// The requests to one bucket of S3, signed with SigV4.
#pragma once

#include "schema/http/credentials_source.hpp"
#include "schema/http/s3_messages.hpp"
#include "schema/seams/seams_posix.hpp"
#include "services/connect/connectors/http/http_client.hpp"

namespace pessoa::connect {

// The header of an object's metadata that has the chain's next offset.
inline constexpr const char* next_offset_header = "x-amz-meta-next-offset";

class s3_client {
public:
  // Reads url, region, bucket, addressing, access_key, secret_key, session_token, credentials_from, profile and ca_file.
  // `bucket` takes the place of that setting.
  explicit s3_client(settings& given, const std::string& bucket = {});

  using headers = std::vector<std::pair<std::string, std::string>>;
  // Repeats a read whose failure may pass.
  result<http_response> send(const char* method, const std::string& key, headers extra = {},
                             std::optional<std::string_view> body = {},
                             const std::map<std::string, std::string>& query = {});
  // With a checksum, which buckets with Object Lock require.
  result<http_response> put(const std::string& key, const headers& extra, std::string_view body);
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

  [[nodiscard]] std::string name_of(const std::string& key) const; // "s3://BUCKET/KEY"
  [[nodiscard]] error failure(const std::string& verb, const std::string& key,
                              const http_response& answer) const;

private:
  result<std::optional<s3_credentials>> credentials();

  http_client client_;
  std::string region_, bucket_, url_;
  std::optional<secret> access_key_, secret_key_, session_token_;
  aws_login login_;
  std::unique_ptr<credentials_source> source_; // null unless the settings ask for one
  bool has_warned_ = false;
  s3_endpoint endpoint_;
  std::unique_ptr<pessoa::clock> clock_ = make_system_clock();
};

// The headers of uploads for the settings encryption and kms_key.
s3_client::headers read_encryption(settings& given);

} // namespace pessoa::connect
