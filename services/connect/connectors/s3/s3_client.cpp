#include "services/connect/connectors/s3/s3_client.hpp"

#include "schema/base/crypto.hpp"
#include "schema/base/text.hpp"
#include "schema/http/request_retries.hpp"
#include "schema/topic_config.hpp"
#include "services/connect/connectors/chain_sink.hpp"
#include "services/connect/connectors/findings.hpp"

namespace pessoa::connect {

namespace {

constexpr aws_setting_names connector_setting_names{"credentials_from", "profile", "region", "url",
                                                    "ca_file"};
constexpr std::chrono::seconds read_retries_time_max{20};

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

s3_client::headers read_encryption(settings& given) {
  const auto kind = given.choice("encryption", {"none", "AES256", "aws:kms", "aws:kms:dsse"});
  const auto key = given.text("kms_key", "");
  if (!key.empty() && !kind.starts_with("aws:kms")) given.refuse("kms_key", "needs encryption = \"aws:kms\"");
  return s3_encryption_headers(kind == "none" ? "" : kind, key);
}

s3_client::s3_client(settings& given, const std::string& bucket)
    : client_(given), region_(read_plain_name(given, "region", "us-east-1")),
      bucket_(bucket.empty() ? read_plain_name(given, "bucket", "") : bucket),
      url_(read_base_url(given, s3_endpoint::amazon_url(region_))),
      access_key_(given.text_or_secret("access_key")), secret_key_(given.secret("secret_key")),
      session_token_(given.secret("session_token")), login_(read_login(given, region_, url_)),
      endpoint_(url_, bucket_, read_host_addressing(given, url_), region_) {
  if (access_key_ || session_token_) given.require("secret_key");
  if (secret_key_) given.require("access_key");
  if (login_.provider.empty()) return;
  if (access_key_) given.refuse("access_key", "cannot stand beside credentials_from or profile");
  source_ = std::make_unique<credentials_source>(login_);
}

std::string s3_client::name_of(const std::string& key) const {
  return pessoa::quoted("s3://" + bucket_ + '/' + key, 400);
}

error s3_client::failure(const std::string& verb, const std::string& key, const http_response& answer) const {
  const auto refusal = read_s3_refusal(answer, region_);
  auto why = client_.failure("cannot " + verb + ' ' + name_of(key), refusal.brief,
                             "check url, region and bucket; the bucket must exist");
  if (!refusal.other_region.empty())
    return blocked(why.message,
                   "the bucket is in another region: set region = \"" + refusal.other_region + '"');
  if (!refusal.remedy.empty()) return blocked(why.message, std::string{refusal.remedy});
  if (verb == "write" && (answer.status == 413 || refusal.code == "EntityTooLarge"))
    return {ec::message_too_large, why.message};
  if (verb == "write" && refusal.code == "AccessDenied")
    return blocked(why.message, "check the credentials, and their rights; if the bucket's policy demands an "
                                "encryption header, set encryption and kms_key to match it");
  return refusal.is_transient ? unavailable(why.message) : why;
}

result<std::optional<s3_credentials>> s3_client::credentials() {
  std::optional<s3_credentials> out;
  if (source_) {
    auto login = source_->current();
    if (!login && login.error().code == ec::disconnected) return unavailable(login.error().message);
    if (!login) return blocked(login.error().message, "mend that, or change credentials_from and profile");
    out = std::move(login->credentials);
  } else if (access_key_ && secret_key_) {
    PESSOA_TRY(out.emplace().access_key, client_.reveal(*access_key_));
    PESSOA_TRY(out->secret_key, client_.reveal(*secret_key_));
    if (session_token_) {
      PESSOA_TRY(out->session_token, client_.reveal(*session_token_));
    }
  }
  return out;
}

// A sink repeats its uploads itself, and knows what to make of an object that exists by then.
result<http_response> s3_client::send(const char* method, const std::string& key, headers extra,
                                      std::optional<std::string_view> body,
                                      const std::map<std::string, std::string>& query) {
  const s3_call call{method, key, std::move(extra), body, query};
  request_retries retries{read_retries_time_max, nullptr};
  for (bool has_new_login = false;;) {
    PESSOA_TRY(const auto login, credentials());
    auto answer = client_.send(endpoint_.request_for(call, login, clock_->wall()));
    if (!answer && !body && retries.pause_after(pessoa::error{answer.error().code, ""})) continue;
    if (!answer) return answer;
    correct_s3_status(call, *answer);
    if (answer->succeeded()) return answer;
    if (source_ && !has_new_login && source_->replaces_after(*answer, *login)) {
      has_new_login = true;
    } else if (body || !retries.pause_after(*answer)) {
      if (source_)
        answer->body = without_secrets(std::move(answer->body),
                                       {login->access_key, login->secret_key, login->session_token});
      return answer;
    }
  }
}

// Other services than S3 sign the path encoded once more.
result<void> s3_client::sign(http_request& request, const std::string& service) {
  PESSOA_TRY(const auto login, credentials());
  PESSOA_TRY(const auto parsed, parse_http_url(request.url));
  if (!login)
    return blocked("there are no credentials to sign with",
                   "set credentials_from, or access_key and secret_key");
  const auto url = request.url;
  const auto path = url.find('/', url.find("://") + 3), query = std::min(url.find('?'), url.size());
  request.url.replace(path, query - path, percent_encode(url.substr(path, query - path), "/"));
  sign_s3_request(request, *login,
                  {parsed.host_header, region_, digest_of(digest_kind::sha256, request.body.value_or("")),
                   clock_->wall(), service});
  request.url = url;
  return {};
}

notes s3_client::take_warnings() {
  if (std::exchange(has_warned_, true)) return {};
  // Keys of the settings may come from that variable.
  pessoa::result<credential_plan> plan = access_key_ ? credential_plan{"access_key", {"AWS_ACCESS_KEY_ID"}}
                                                     : credential_plan{"an anonymous user", {}};
  if (source_) plan = source_->check();
  if (!plan) return {}; // the first request says why
  return ignored_aws_settings(login_, *plan, connector_setting_names);
}

result<http_response> s3_client::put(const std::string& key, const headers& extra, std::string_view body) {
  return endpoint_.put([&] { return send("PUT", key, extra, body); });
}

bool s3_client::check(const std::string& prefix, check_report& report) {
  for (const auto& warning : take_warnings())
    add_note(report, warning);
  bool has_secrets = true;
  for (const auto* hidden : {&access_key_, &secret_key_, &session_token_})
    if (*hidden && !add_problem(report, client_.reveal(**hidden))) has_secrets = false;
  if (std::string token; has_secrets) return add_problem(report, list_page(prefix, token));
  add_problem(report, client_.reach(endpoint_.bucket_url()));
  return false;
}

result<std::vector<s3_object>> s3_client::list_page(const std::string& prefix, std::string& token) {
  PESSOA_TRY(const auto answer, send("GET", "", {}, {}, s3_list_call(prefix, token).query));
  if (!answer.succeeded()) return failure("list", prefix, answer);
  auto listing = read_s3_listing(answer, token);
  if (!listing)
    return unavailable("the listing of " + name_of(prefix) + " is damaged: " + client_.describe(answer));
  token = listing->token;
  for (const auto& object : listing->objects)
    if (!object.key.starts_with(prefix))
      return unavailable("the listing of " + name_of(prefix) + " has a key from elsewhere");
  return std::move(listing->objects);
}

result<std::optional<int64_t>> s3_client::next_offset(const std::string& key) {
  PESSOA_TRY(const auto answer, send("HEAD", key));
  if (!answer.succeeded()) return failure("read", key, answer);
  return parse_offset(answer.header(next_offset_header));
}

} // namespace pessoa::connect
