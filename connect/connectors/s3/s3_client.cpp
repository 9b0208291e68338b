#include "connect/connectors/s3/s3_client.hpp"

#include "connect/connectors/chain_sink.hpp"
#include "connect/connectors/findings.hpp"
#include "schema/base/text.hpp"
#include "schema/topic_config.hpp"

namespace pessoa::connect {

namespace {

std::string read_plain_name(settings& given, const std::string& key, const std::string& fallback) {
  auto name = fallback.empty() ? given.text(key) : given.text(key, fallback);
  if (name.empty() || name.starts_with('.') || percent_encode(name) != name)
    given.refuse(key, "must have only letters, digits, '.', '_' and '-'");
  return name;
}

} // namespace

s3_client::s3_client(settings& given)
    : client_(given), region_(read_plain_name(given, "region", "us-east-1")),
      bucket_(read_plain_name(given, "bucket", "")),
      url_(read_base_url(given, s3_endpoint::amazon_url(region_))),
      access_key_(given.text_or_secret("access_key")), secret_key_(given.secret("secret_key")),
      session_token_(given.secret("session_token")),
      endpoint_(url_, bucket_, given.choice("addressing", {"path", "host"}) == "host", region_) {
  if (access_key_ || session_token_) given.require("secret_key");
  if (secret_key_) given.require("access_key");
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
  return refusal.is_transient ? unavailable(why.message) : why;
}

result<http_response> s3_client::send(const char* method, const std::string& key, headers extra,
                                      std::optional<std::string_view> body,
                                      const std::map<std::string, std::string>& query) {
  std::optional<s3_credentials> credentials;
  if (access_key_ && secret_key_) {
    PESSOA_TRY(credentials.emplace().access_key, client_.reveal(*access_key_));
    PESSOA_TRY(credentials->secret_key, client_.reveal(*secret_key_));
    if (session_token_) {
      PESSOA_TRY(credentials->session_token, client_.reveal(*session_token_));
    }
  }
  const s3_call call{method, key, std::move(extra), body, query};
  auto answer = client_.send(endpoint_.request_for(call, credentials, clock_->wall()));
  if (answer) correct_s3_status(call, *answer);
  return answer;
}

result<http_response> s3_client::put(const std::string& key, const headers& extra, std::string_view body) {
  return endpoint_.put([&] { return send("PUT", key, extra, body); });
}

bool s3_client::check(const std::string& prefix, check_report& report) {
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
