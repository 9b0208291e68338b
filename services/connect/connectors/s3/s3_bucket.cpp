#include "services/connect/connectors/s3/s3_bucket.hpp"

#include "client/worker/remedy.hpp"
#include "schema/base/crypto.hpp"
#include "schema/base/text.hpp"
#include "services/connect/connectors/chain_sink.hpp"
#include "services/connect/connectors/findings.hpp"

namespace pessoa::connect {

namespace {

constexpr aws_setting_names connector_setting_names{"credentials_from", "profile", "region", "url",
                                                    "ca_file"};
constexpr s3_remedies connector_remedies{
    "set region = \"",
    "\"",
    "url",
    "check url, region and bucket; the bucket must exist",
    "if the bucket's policy demands an encryption header, set encryption and kms_key to match it",
    "check that the bucket's policy allows that encryption header, or set encryption and kms_key to match it",
    "mend that, or change credentials_from and profile"};
constexpr s3_time_limit read_time_limit{std::chrono::seconds{20}};

error connector_error(const s3_failure& failure) {
  const auto& [cause, remedy] = failure;
  return client::with_remedy(cause.code == ec::denied ? ec::invalid_config : cause.code, cause.message,
                             remedy, cause.reason);
}

std::string read_plain_name(settings& given, const std::string& key, const std::string& fallback) {
  auto name = fallback.empty() ? given.text(key) : given.text(key, fallback);
  if (name.empty() || name.starts_with('.') || percent_encode(name) != name)
    given.refuse(key, "must have only letters, digits, '.', '_' and '-'");
  return name;
}

aws_login read_login(settings& given, const std::string& region, const std::string& url) {
  aws_login login{"", given.text("profile", ""), "", region, url, given.path("ca_file")};
  if (given.has("credentials_from"))
    login.provider =
        given.choice("credentials_from", {"variables", "profile", "web-identity", "container", "aws"});
  else if (!login.profile.empty())
    login.provider = "profile";
  if (!login.profile.empty() && login.provider != "profile")
    given.refuse("profile", "needs credentials_from = \"profile\"");
  return login;
}

// The bucket's name goes in front of the host's.
bool read_host_addressing(settings& given, const std::string& url) {
  if (given.choice("addressing", {"path", "host"}) != "host") return false;
  const auto parsed = parse_http_url(url);
  if (parsed
      && (parsed->authority.starts_with('[')
          || parsed->authority.find_first_not_of("0123456789.:") == std::string::npos))
    given.refuse("addressing", R"(cannot be "host" if url has an IP address; use "path", or a host's name)");
  return true;
}

} // namespace

s3_headers read_encryption(settings& given) {
  const auto kind = given.choice("encryption", {"none", "AES256", "aws:kms", "aws:kms:dsse"});
  const auto key = given.text("kms_key", "");
  if (!key.empty() && !kind.starts_with("aws:kms")) given.refuse("kms_key", "needs encryption = \"aws:kms\"");
  return s3_encryption_headers(kind == "none" ? "" : kind, key);
}

s3_bucket::s3_bucket(settings& given, const std::string& bucket, size_t response_bytes_max)
    : region_(read_plain_name(given, "region", "us-east-1")),
      bucket_(bucket.empty() ? read_plain_name(given, "bucket", "") : bucket),
      url_(read_base_url(given, s3_endpoint::amazon_url(region_))),
      access_key_(given.text_or_secret("access_key")), secret_key_(given.secret("secret_key")),
      session_token_(given.secret("session_token")), login_(read_login(given, region_, url_)),
      client_({{url_, bucket_, read_host_addressing(given, url_), region_},
               bucket_,
               read_http_options(given, response_bytes_max),
               connector_remedies}) {
  if (access_key_ || session_token_) given.require("secret_key");
  if (secret_key_) given.require("access_key");
  if (login_.provider.empty()) return;
  if (access_key_) given.refuse("access_key", "cannot stand beside credentials_from or profile");
  source_ = std::make_unique<credentials_source>(login_);
}

result<void> outcome_of(const s3_reply& reply) {
  if (reply.failure) return connector_error(*reply.failure);
  return {};
}

result<s3_login> s3_bucket::login() {
  s3_login out{source_.get()};
  if (!access_key_ || !secret_key_) return out;
  auto& keys = out.keys.emplace();
  PESSOA_TRY(keys.access_key, access_key_->reveal());
  PESSOA_TRY(keys.secret_key, secret_key_->reveal());
  if (session_token_) {
    PESSOA_TRY(keys.session_token, session_token_->reveal());
  }
  return out;
}

result<s3_reply> s3_bucket::send(const char* method, const std::string& key) {
  PESSOA_TRY(const auto as, login());
  return client_.send({method, key}, as, read_time_limit);
}

result<s3_reply> s3_bucket::read(const std::string& key, uint64_t position, uint64_t size,
                                 s3_headers conditions) {
  PESSOA_TRY(const auto as, login());
  return client_.read({"GET", key, std::move(conditions)}, position, size, as, read_time_limit);
}

result<s3_reply> s3_bucket::put(const std::string& key, s3_headers headers, std::string_view body,
                                std::chrono::seconds retry_time_max) {
  PESSOA_TRY(const auto as, login());
  return client_.send({"PUT", key, std::move(headers), body}, as, {retry_time_max});
}

// Other services than S3 sign the path encoded once more.
result<void> s3_bucket::sign(http_request& request, const std::string& service) {
  PESSOA_TRY(auto as, login());
  if (source_) {
    auto issued = source_->current();
    if (!issued && issued.error().code == ec::disconnected) return unavailable(issued.error().message);
    if (!issued) return blocked(issued.error().message, std::string{connector_remedies.failed_login});
    as.keys = std::move(issued->credentials);
  }
  PESSOA_TRY(const auto parsed, parse_http_url(request.url));
  if (!as.keys)
    return blocked("there are no credentials to sign with",
                   "set credentials_from, or access_key and secret_key");
  const auto url = request.url;
  const auto path = url.find('/', url.find("://") + 3), query = std::min(url.find('?'), url.size());
  request.url.replace(path, query - path, percent_encode(url.substr(path, query - path), "/"));
  sign_s3_request(request, *as.keys,
                  {parsed.host_header, region_, digest_of(digest_kind::sha256, request.body.value_or("")),
                   clock_->wall(), service});
  request.url = url;
  return {};
}

notes s3_bucket::take_warnings() {
  if (std::exchange(has_warned_, true)) return {};
  // Keys of the settings may come from that variable.
  pessoa::result<credential_plan> plan = access_key_ ? credential_plan{"access_key", {"AWS_ACCESS_KEY_ID"}}
                                                     : credential_plan{"an anonymous user", {}};
  if (source_) plan = source_->check();
  if (!plan) return {}; // the first request says why
  return ignored_aws_settings(login_, *plan, connector_setting_names);
}

bool s3_bucket::check(const std::string& prefix, check_report& report) {
  for (const auto& warning : take_warnings())
    add_note(report, warning);
  bool has_secrets = true;
  for (const auto* hidden : {&access_key_, &secret_key_, &session_token_})
    if (*hidden && !add_problem(report, (*hidden)->reveal())) has_secrets = false;
  if (std::string token; has_secrets) return add_problem(report, list_page(prefix, token));
  if (const auto failure = client_.reach()) add_problem(report, result<void>{connector_error(*failure)});
  return false;
}

result<std::vector<s3_object>> s3_bucket::list_page(const std::string& prefix, std::string& token) {
  PESSOA_TRY(const auto as, login());
  auto page = client_.list(s3_list_call(prefix, token), as, read_time_limit);
  if (page.failure) return connector_error(*page.failure);
  token = std::move(page.token);
  return std::move(page.objects);
}

result<std::optional<int64_t>> s3_bucket::next_offset(const std::string& key) {
  PESSOA_TRY(const auto reply, send("HEAD", key));
  PESSOA_CHECK(outcome_of(reply));
  return parse_offset(reply.answer.header(next_offset_header));
}

} // namespace pessoa::connect
