#include "persistence/bucket/directory_store.hpp"
#include "persistence/bucket/open_store.hpp"
#include "persistence/bucket/s3_store.hpp"
#include "schema/http/s3_messages.hpp"
#include "schema/topic_config.hpp"

#include <fstream>

namespace pessoa::persistence {

namespace {

constexpr aws_setting_names node_setting_names{
    "bucket-credentials-from", "bucket-profile", "region=NAME in the bucket's address",
    "endpoint=URL in the bucket's address", "ca=FILE in the bucket's address"};

// Fills in the region and the endpoint.
result<void> complete_s3_address(bucket_address& address) {
  if (!address.ca_file.empty() && std::ifstream{address.ca_file}.peek() == EOF)
    return error{ec::invalid_argument,
                 "the bucket's ca " + pessoa::quoted(address.ca_file, 300)
                     + " is missing, empty or unreadable: name a file with certificates in PEM"};
  if (address.region.empty()) address.region = aws_variable("AWS_REGION");
  if (address.region.empty()) address.region = "us-east-1";
  if (!is_region_name(address.region))
    return error{ec::invalid_argument, "AWS_REGION must be a name such as eu-west-1"};
  if (address.endpoint.empty()) address.endpoint = s3_endpoint::amazon_url(address.region);
  if (const auto valid = parse_http_url(address.endpoint); !valid)
    return error{ec::invalid_argument, "the bucket's endpoint " + valid.error().message};
  return {};
}

} // namespace

result<std::unique_ptr<object_store>> open_object_store(std::string_view address, const bucket_login& login,
                                                        std::vector<std::string>& warnings) {
  PESSOA_TRY(auto parsed, parse_bucket_address(address));
  if (!parsed.directory.empty())
    return make_threaded_store(make_directory_store(std::move(parsed.directory)));
  PESSOA_CHECK(complete_s3_address(parsed));
  const aws_login whole{login.provider, login.profile,   login.file,
                        parsed.region,  parsed.endpoint, parsed.ca_file};
  auto credentials = std::make_unique<credentials_source>(whole);
  PESSOA_TRY(const auto plan, credentials->check());
  for (auto& warning : ignored_aws_settings(whole, plan, node_setting_names))
    warnings.push_back(std::move(warning));
  return make_threaded_store(make_s3_store(std::move(parsed), std::move(credentials)));
}

} // namespace pessoa::persistence
