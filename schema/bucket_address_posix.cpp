#include "schema/base/local_path.hpp"
#include "schema/base/text.hpp"
#include "schema/bucket_address.hpp"
#include "schema/host_port.hpp"

#include <algorithm>
#include <filesystem>
#include <set>

namespace pessoa {

namespace {

constexpr std::string_view s3_scheme = "s3://";

error bad_bucket(std::string why) { return {ec::invalid_argument, std::move(why)}; }

error login_in_bucket() {
  return bad_bucket("the address has a login; give it in bucket-credentials, or as AWS_ACCESS_KEY_ID and "
                    "AWS_SECRET_ACCESS_KEY");
}

bool has_control_character(std::string_view text) {
  return std::ranges::any_of(text, [](unsigned char c) { return c < ' ' || c == 0x7f; });
}

bool is_plain_s3_name(std::string_view text) {
  return !text.empty() && text.size() <= 255 && !text.starts_with('.') && percent_encode(text) == text;
}

std::string without_final_slashes(std::string_view text) {
  return std::string{text.substr(0, text.find_last_not_of('/') + 1)};
}

result<std::string> parse_bucket_endpoint(const std::string& text) {
  if (text.find('@') != text.npos) return login_in_bucket();
  if (!text.starts_with("http://") && !text.starts_with("https://"))
    return bad_bucket("endpoint must begin with http:// or https://");
  const auto begin = text.find("://") + 3;
  const auto authority = text.substr(begin, text.find('/', begin) - begin);
  if ((!parse_host_port(authority) && !parse_host_port(authority + ":80"))
      || text.find_first_of("?# ") != text.npos)
    return bad_bucket("endpoint must be a URL such as https://HOST:PORT, without a query");
  return without_final_slashes(text);
}

// Requires: parse_bucket_endpoint() has accepted it.
bool has_numeric_host(std::string_view endpoint) {
  const auto rest = endpoint.substr(endpoint.find("://") + 3);
  const auto host = rest.substr(0, rest.find_first_of(":/"));
  return host.starts_with('[') || host.find_first_not_of("0123456789.") == host.npos;
}

result<void> read_bucket_option(const std::string& name, const std::string& value, bucket_address& into) {
  if (name == "endpoint") {
    PESSOA_TRY(into.endpoint, parse_bucket_endpoint(value));
  } else if (name == "region") {
    if (!is_region_name(value)) return bad_bucket("region must be a name such as eu-west-1");
    into.region = value;
  } else if (name == "addressing") {
    if (value != "host" && value != "path") return bad_bucket("addressing must be path or host");
    into.by_host = value == "host";
  } else if (name == "ca") {
    if (value.empty()) return bad_bucket("ca must name a file");
    into.ca_file = value;
  } else if (name == "encryption") {
    if (value != "AES256" && value != "aws:kms" && value != "aws:kms:dsse")
      return bad_bucket("encryption must be AES256, aws:kms or aws:kms:dsse");
    into.encryption = value;
  } else if (name == "kms-key") {
    if (value.empty()) return bad_bucket("kms-key must name a key");
    into.kms_key = value;
  } else if (name == "lifecycle") {
    if (value != "none") return bad_bucket("lifecycle must be none, or be left out");
    into.has_no_lifecycle = true;
  } else {
    return bad_bucket("the address has an unknown option; there are endpoint, region, addressing, ca, "
                      "encryption, kms-key and lifecycle");
  }
  return {};
}

result<void> read_bucket_options(std::string_view query, bucket_address& into) {
  std::set<std::string> given;
  for (const auto& option : split_at(query, '&')) {
    if (option.empty()) continue;
    const auto name = option.substr(0, option.find('='));
    const auto value = percent_decode(option.substr(std::min(name.size() + 1, option.size())));
    if (!value || has_control_character(*value))
      return bad_bucket("an option has a wrong escape; write % as %25");
    PESSOA_CHECK(read_bucket_option(name, *value, into));
    if (!given.insert(name).second) return bad_bucket(name + " is given twice");
  }
  if (!into.ca_file.empty() && into.endpoint.starts_with("http://"))
    return bad_bucket("ca needs an endpoint with https://");
  if (!into.kms_key.empty() && !into.encryption.starts_with("aws:kms"))
    return bad_bucket("kms-key needs encryption=aws:kms");
  if (into.by_host && !into.endpoint.empty() && has_numeric_host(into.endpoint))
    return bad_bucket("addressing=host needs an endpoint with a host's name, not an IP address");
  return {};
}

result<bucket_address> parse_s3_address(std::string_view text) {
  constexpr size_t prefix_bytes_max = 512; // S3's keys have 1024
  const auto path = text.substr(0, text.find('?'));
  if (path.find('@') != path.npos) return login_in_bucket();
  bucket_address out;
  out.bucket = path.substr(0, path.find('/'));
  if (!is_plain_s3_name(out.bucket))
    return bad_bucket("s3:// must be followed by a bucket's name, of letters, digits, '.', '_' and '-'; a "
                      "server is given as ?endpoint=URL");
  out.prefix = without_final_slashes(path.substr(std::min(out.bucket.size() + 1, path.size())));
  // Options that have lost their '?' would send the requests to Amazon.
  if (out.prefix.find_first_of("&#") != out.prefix.npos || out.prefix.find("endpoint=") != out.prefix.npos)
    return bad_bucket("options begin with '?', as in s3://BUCKET/PREFIX?endpoint=URL");
  const auto is_odd = [](const std::string& part) { return part.empty() || part == "." || part == ".."; };
  if (!out.prefix.empty() && std::ranges::any_of(split_at(out.prefix, '/'), is_odd))
    return bad_bucket("no part of the prefix may be empty, '.' or '..'");
  if (out.prefix.size() > prefix_bytes_max || !is_utf8(out.prefix))
    return bad_bucket("the prefix must be UTF-8, of at most 512 bytes");
  PESSOA_CHECK(read_bucket_options(text.substr(std::min(path.size() + 1, text.size())), out));
  return out;
}

} // namespace

std::string bucket_address::name() const {
  if (!directory.empty()) return directory;
  return std::string{s3_scheme} + bucket + (prefix.empty() ? "" : "/") + prefix;
}

bool is_s3_address(std::string_view text) { return text.starts_with(s3_scheme); }

bool is_region_name(std::string_view text) { return is_plain_s3_name(text); }

result<bucket_address> parse_bucket_address(std::string_view text) {
  if (text.empty()) return bad_bucket("the address is empty");
  if (has_control_character(text)) return bad_bucket("the address has a control character");
  if (is_s3_address(text)) return parse_s3_address(text.substr(s3_scheme.size()));
  if (text.find("://") != text.npos || lower_case(text).starts_with("s3:"))
    return bad_bucket(
        "the address must begin with s3://, or be the path of a directory; a server is given as "
        "s3://BUCKET/PREFIX?endpoint=URL");
  if (const auto why = why_no_local_path(text)) return bad_bucket("the directory " + *why);
  std::error_code trouble;
  bucket_address out;
  out.directory = without_final_slashes(std::filesystem::absolute(text, trouble).lexically_normal().string());
  if (trouble) return bad_bucket("the working directory is unknown; give an absolute path");
  if (out.directory.empty()) return bad_bucket("the root directory cannot be a bucket");
  return out;
}

} // namespace pessoa
