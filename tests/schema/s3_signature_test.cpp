#include "schema/base/crypto.hpp"
#include "schema/http/s3_messages.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;

namespace {

// The examples of Amazon's S3 API reference, "Signature Calculations for the Authorization Header".
const s3_credentials example_keys{"AKIAIOSFODNN7EXAMPLE", "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"};
constexpr timestamp example_time{1'369'353'600'000};

std::string header_of(const http_request& request, const std::string& name) {
  for (const auto& header : request.headers)
    if (header.first == name) return header.second;
  return "(none)";
}

http_request signed_by(const std::string& url, const s3_call& call,
                       const s3_credentials& keys = example_keys) {
  return s3_endpoint{url, "examplebucket", true, "us-east-1"}.request_for(call, keys, example_time);
}

std::string authorization_of(const s3_call& call) {
  return header_of(signed_by("https://s3.amazonaws.com", call), "Authorization");
}

std::string authorization(const std::string& names, const std::string& signature) {
  return "AWS4-HMAC-SHA256 Credential=AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/aws4_request, SignedHeaders="
         + names + ", Signature=" + signature;
}

} // namespace

TEST_CASE("s3_signature: reads have the signatures of Amazon's examples", "[schema][s3]") {
  CHECK(authorization_of({"GET", "test.txt", {{"Range", "bytes=0-9"}}})
        == authorization("host;range;x-amz-content-sha256;x-amz-date",
                         "f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41"));
  CHECK(authorization_of({"GET", "", {}, {}, {{"lifecycle", ""}}})
        == authorization("host;x-amz-content-sha256;x-amz-date",
                         "fea454ca298b7da1c68078a5d1bdbfbbe0d65c699e0f91ac7a200a0136783543"));
  CHECK(authorization_of({"GET", "", {}, {}, {{"prefix", "J"}, {"max-keys", "2"}}})
        == authorization("host;x-amz-content-sha256;x-amz-date",
                         "34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7"));
}

TEST_CASE("s3_signature: an upload has the signature of Amazon's example", "[schema][s3]") {
  // Not through s3_endpoint, which would add a checksum.
  http_request request{
      "PUT",
      "https://examplebucket.s3.amazonaws.com/test%24file.text",
      {{"Date", "Fri, 24 May 2013 00:00:00 GMT"}, {"x-amz-storage-class", "REDUCED_REDUNDANCY"}}};
  const auto digest = digest_of(digest_kind::sha256, "Welcome to Amazon S3.");
  sign_s3_request(request, example_keys,
                  {"examplebucket.s3.amazonaws.com", "us-east-1", digest, example_time});
  CHECK(header_of(request, "Authorization")
        == authorization("date;host;x-amz-content-sha256;x-amz-date;x-amz-storage-class",
                         "98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd"));
}

TEST_CASE("s3_signature: a plus in a continuation token is signed as a plus", "[schema][s3]") {
  const auto request = signed_by("https://s3.amazonaws.com", s3_list_call("a b/", "1u+Gc/x=="));
  CHECK(request.url
        == "https://examplebucket.s3.amazonaws.com/"
           "?continuation-token=1u%2BGc%2Fx%3D%3D&encoding-type=url&list-type=2&prefix=a%20b%2F");
  // As botocore signs it.
  CHECK(header_of(request, "Authorization")
        == authorization("host;x-amz-content-sha256;x-amz-date",
                         "bc6eb66ddad328b1bb5a78c984735a4a434bf90e2d4a43a6fa196360f918a428"));
}

TEST_CASE("s3_signature: spaces around and within a header's value do not change it", "[schema][s3]") {
  CHECK(authorization_of({"GET", "k", {{"X-Amz-Meta-Note", "  a   b "}}})
        == authorization_of({"GET", "k", {{"x-amz-meta-note", "a b"}}}));
}

TEST_CASE("s3_signature: the host has its port unless that is the default", "[schema][s3]") {
  CHECK(header_of(signed_by("https://s3.example:443", {"GET", "k"}), "Host") == "examplebucket.s3.example");
  CHECK(header_of(signed_by("http://s3.example:443", {"GET", "k"}), "Host")
        == "examplebucket.s3.example:443");
  const s3_endpoint by_path{"http://[::1]:9000/storage", "b", false, "us-east-1"};
  CHECK(header_of(by_path.request_for({"GET", "k"}, example_keys, example_time), "Host") == "[::1]:9000");
}

TEST_CASE("s3_signature: a session token is signed, and nothing is without credentials", "[schema][s3]") {
  const auto request = signed_by("https://s3.example", {"GET", "k"}, {"key", "secret", "token"});
  CHECK(header_of(request, "x-amz-security-token") == "token");
  CHECK_THAT(header_of(request, "Authorization"), Catch::Contains(";x-amz-security-token, "));
  const s3_endpoint open{"https://s3.example", "b", false, "us-east-1"};
  CHECK(open.request_for({"GET", "k"}, std::nullopt, example_time).headers.empty());
}

TEST_CASE("s3_signature: a URL with one slash after its scheme is signed like one with two", "[schema][s3]") {
  const auto authorization_at = [](const char* url) {
    const s3_endpoint endpoint{url, "b", false, "us-east-1"};
    return header_of(endpoint.request_for({"GET", "k"}, example_keys, example_time), "Authorization");
  };
  CHECK(authorization_at("http:/s3.example") == authorization_at("http://s3.example"));
}
