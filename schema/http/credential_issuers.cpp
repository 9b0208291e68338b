#include "schema/http/credential_issuers.hpp"

#include "schema/base/crypto.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/json_io.hpp"
#include "schema/base/text.hpp"
#include "schema/http/aws_profiles.hpp"
#include "schema/http/command_output.hpp"
#include "schema/http/request_retries.hpp"
#include "schema/seams/seams_posix.hpp"

#include <nlohmann/json.hpp>
#include <pugixml.hpp>

#include <ctime>

namespace pessoa {

namespace {

// Less than a request to the bucket may take, so that its error says what hangs.
constexpr std::chrono::seconds issuer_time_max{15};
constexpr size_t issuer_answer_bytes_max = 1 << 20;

// "2027-01-01T09:00:00Z", also with a fraction, or with an offset in place of the Z.
std::optional<timestamp> parse_expiration(const std::string& text) {
  std::tm parts{}, zone{};
  const char* rest = ::strptime(text.c_str(), "%Y-%m-%dT%H:%M:%S", &parts);
  if (rest == nullptr) return std::nullopt;
  if (*rest == '.') rest += std::string{rest}.append("!").find_first_not_of("0123456789", 1);
  if (*rest != '\0') rest = ::strptime(rest, "%z", &zone);
  if (rest == nullptr || *rest != '\0') return std::nullopt;
  return timestamp{(::timegm(&parts) - zone.tm_gmtoff) * 1000};
}

result<issued_credentials> issued_of(s3_credentials given, const std::string& expiration) {
  if (given.access_key.empty() || given.secret_key.empty())
    return {ec::invalid_config, "the answer lacks AccessKeyId or SecretAccessKey"};
  auto checked = checked_credentials(std::move(given));
  if (!checked) return {ec::invalid_config, checked.error().message};
  issued_credentials out{std::move(*checked), parse_expiration(expiration)};
  if (!expiration.empty() && !out.expires)
    return {ec::invalid_config, "the answer's Expiration is no time such as 2027-01-01T09:00:00Z"};
  return out;
}

result<issued_credentials> issued_of_json(const std::string& text, const char* token_name) {
  const auto object = json_io::try_parse<nlohmann::json>(text);
  if (!object.is_object()) return {ec::invalid_config, "the answer is no JSON object"};
  if (const auto version = object.find("Version");
      version != object.end() && version->is_number() && version->get<double>() != 1)
    return {ec::invalid_config, "the answer's Version is not 1"};
  const auto member = [&](const char* name) {
    const auto found = object.find(name);
    return found != object.end() && found->is_string() ? found->get<std::string>() : std::string{};
  };
  return issued_of({member("AccessKeyId"), member("SecretAccessKey"), member(token_name)},
                   member("Expiration"));
}

result<http_response> ask_issuer(http_request request, const std::string& ca_file,
                                 const std::atomic<bool>& cancelled) {
  http_transport transport{
      {"pessoa", ca_file, "the bucket's authority", issuer_answer_bytes_max, issuer_time_max, &cancelled}};
  request_retries retries{issuer_time_max, &cancelled};
  for (;;) {
    request.time_max = retries.time_left();
    auto answer = transport.send(request);
    if (retries.pause_after(answer)) continue;
    const auto remedy = answer ? "" : transport.remedy_for(answer.error());
    if (remedy.empty()) return answer;
    return {answer.error().code, joined(answer.error().message, "; ", remedy), answer.error().reason};
  }
}

// `caller` signs the request, if it is not null.
result<issued_credentials> ask_sts(const std::string& action, const sts_role& role, const std::string& token,
                                   const s3_credentials* caller, const std::atomic<bool>& cancelled) {
  auto form = "Action=" + action + "&Version=2011-06-15";
  for (const auto& [name, value] :
       std::map<std::string, std::string>{{"RoleArn", role.arn},
                                          {"RoleSessionName", role.session_name},
                                          {"ExternalId", role.external_id},
                                          {"DurationSeconds", role.duration_seconds},
                                          {"WebIdentityToken", token}})
    if (!value.empty()) form += joined('&', name, '=', percent_encode(value));
  http_request request{"POST", role.url + '/', {{"Content-Type", "application/x-www-form-urlencoded"}}, form};
  std::set<std::string> secrets{token, percent_encode(token)};
  if (caller != nullptr) {
    PESSOA_TRY(const auto server, parse_http_url(role.url));
    sign_s3_request(request, *caller,
                    {server.host_header, role.region, digest_of(digest_kind::sha256, form),
                     make_system_clock()->wall(), "sts"});
    secrets = {caller->access_key, caller->secret_key, caller->session_token};
  }
  PESSOA_TRY(auto answer, ask_issuer(std::move(request), role.ca_file, cancelled));
  pugi::xml_document document;
  document.load_buffer(answer.body.data(), answer.body.size());
  if (answer.succeeded()) {
    const auto given = document.document_element().child((action + "Result").c_str()).child("Credentials");
    return issued_of({given.child_value("AccessKeyId"), given.child_value("SecretAccessKey"),
                      given.child_value("SessionToken")},
                     given.child_value("Expiration"));
  }
  const auto details = document.document_element().child("Error");
  const std::string code = details.child_value("Code");
  answer.body = details ? joined(code, ": ", details.child_value("Message")) : "";
  const auto message = "STS answers " + answer.summary(secrets);
  if (answer.may_pass() || code == "Throttling" || code == "IDPCommunicationError")
    return {ec::disconnected, message};
  return {ec::denied, message + "; check the role's name, and whom its policy trusts"};
}

} // namespace

result<issued_credentials> assume_role(const sts_role& role, const s3_credentials& caller,
                                       const std::atomic<bool>& cancelled) {
  return ask_sts("AssumeRole", role, "", &caller, cancelled);
}

result<issued_credentials> assume_role_with_web_identity(const sts_role& role, const std::string& token,
                                                         const std::atomic<bool>& cancelled) {
  return ask_sts("AssumeRoleWithWebIdentity", role, token, nullptr, cancelled);
}

result<issued_credentials> ask_container_endpoint(const std::string& url, const std::string& authorization,
                                                  const std::atomic<bool>& cancelled) {
  http_request request{.method = "GET", .url = url, .avoids_proxy = true};
  if (!authorization.empty()) request.headers.emplace_back("Authorization", authorization);
  PESSOA_TRY(const auto answer, ask_issuer(std::move(request), "", cancelled));
  if (answer.succeeded()) return issued_of_json(answer.body, "Token");
  const auto message = joined("it answers HTTP ", answer.status);
  if (answer.may_pass()) return {ec::disconnected, message};
  return {ec::denied, message + "; check the container's role, and its authorization token"};
}

result<issued_credentials> run_credential_process(const std::string& command,
                                                  const std::atomic<bool>& cancelled) {
  const auto output = output_of_command(command, issuer_time_max, issuer_answer_bytes_max, cancelled);
  auto issued = output ? issued_of_json(*output, "SessionToken") : output.error();
  if (issued) return issued;
  return {issued.error().code, "credential_process: " + issued.error().message, issued.error().reason};
}

} // namespace pessoa
