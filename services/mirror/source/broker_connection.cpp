#include "services/mirror/source/broker_connection.hpp"

#include "kafka/messages/api_versions.hpp"
#include "kafka/messages/sasl_authenticate.hpp"
#include "kafka/messages/sasl_handshake.hpp"
#include "schema/access/scram.hpp"
#include "schema/base/joined.hpp"
#include "schema/topic_config.hpp"

#include <algorithm>
#include <array>

namespace pessoa::mirror {

namespace {

struct spoken_api {
  kafka::api_key key;
  kafka::version_range versions;
  bool is_for_login = false, is_optional = false;
};

// Kafka 2.5 and Redpanda have the oldest of each. With older ones, leader epochs or offsets in open transactions are unknown.
constexpr std::array<spoken_api, 11> spoken_apis{{
    {kafka::api_key::fetch, {11, 16}},
    {kafka::api_key::metadata, {7, 12}},
    {kafka::api_key::list_offsets, {4, 9}},
    {kafka::api_key::describe_configs, {1, 4}},
    {kafka::api_key::list_groups, {1, 5}},
    {.key = kafka::api_key::describe_groups, .versions = {0, 5}, .is_optional = true},
    {kafka::api_key::find_coordinator, {1, 4}},
    {kafka::api_key::offset_fetch, {7, 9}},
    {.key = kafka::api_key::describe_acls, .versions = {1, 3}, .is_optional = true},
    {kafka::api_key::sasl_handshake, {1, 1}, true},
    {kafka::api_key::sasl_authenticate, {1, 2}, true},
}};

constexpr size_t source_answer_bytes_max = 256U << 20U;
constexpr std::chrono::milliseconds login_lifetime_max = std::chrono::hours{24 * 365};

} // namespace

client::result<void> broker_connection::open(source_deadline deadline) {
  const auto& settings = access_.settings;
  PESSOA_CHECK(socket_.connect(deadline));
  if (settings.tls)
    PESSOA_CHECK(socket_.start_tls(access_.context.get(), settings.tls->checks_host_name, deadline));
  PESSOA_CHECK(agree_on_versions(deadline));
  if (settings.login) PESSOA_CHECK(log_in(*settings.login, deadline));
  answer_bytes_max_ = source_answer_bytes_max;
  return {};
}

bool broker_connection::is_reusable() const {
  return is_in_step_ && source_clock::now() < reusable_until_ && socket_.is_quiet();
}

client::result<bytes> broker_connection::exchange(const kafka::encoded& request, source_deadline deadline) {
  const auto began = source_clock::now();
  PESSOA_CHECK(access_.interrupt.wait(-1, 0, std::min(throttled_until_, deadline)));
  if (throttled_until_ > std::max(began, deadline))
    return source_error(ec::overloaded, name() + " throttles the mirror");
  deadline += source_clock::now() - began;

  is_in_step_ = false;
  PESSOA_CHECK(socket_.write(request.joined(), deadline));
  std::array<uint8_t, 4> length{};
  PESSOA_CHECK(socket_.read(length, deadline));
  const size_t size = load_be<uint32_t>(length.data());
  if (size > answer_bytes_max_) {
    const bool is_tls_alert = length[0] == 0x15 && length[1] == 3;
    return source_error(ec::wrong_protocol,
                        is_tls_alert        ? name() + " expects TLS"
                        : versions_.empty() ? name() + " does not speak Kafka's protocol"
                                            : joined(name(), " announces an answer of ", size,
                                                     " bytes, and at most ", answer_bytes_max_, " are read"));
  }
  const std::shared_ptr<uint8_t[]> answer = std::make_unique_for_overwrite<uint8_t[]>(size);
  PESSOA_CHECK(socket_.read({answer.get(), size}, deadline));
  return bytes{{answer, answer.get()}, {answer.get(), size}};
}

client::result<void> broker_connection::agree_on_versions(source_deadline deadline) {
  const auto answer = call<kafka::api_versions_response>(kafka::api_versions_request{}, deadline, 0);
  // In TLS 1.3 a certificate is refused after the handshake, and Java's alert about it cannot be decrypted.
  if (!answer && answer.error().code == ec::disconnected)
    return source_error(
        ec::disconnected, answer.error().message,
        access_.context
            ? "check the client's certificate in --from-config, and that --from names a Kafka listener"
            : source_error(ec::wrong_protocol, "").hint);
  PESSOA_CHECK(answer);
  if (answer->error_code != 0) return source_refusal(answer->error_code, "ApiVersions");
  std::string lacking;
  for (const auto& spoken : spoken_apis) {
    if (spoken.is_for_login && !access_.settings.login) continue;
    const auto offered = std::ranges::find(answer->api_keys, static_cast<int16_t>(spoken.key),
                                           &kafka::api_versions_response_api::api_key);
    const bool is_offered = offered != answer->api_keys.end();
    if (is_offered && offered->max_version >= spoken.versions.min
        && offered->min_version <= spoken.versions.max)
      versions_[spoken.key] = std::min(offered->max_version, spoken.versions.max);
    else if (!spoken.is_optional)
      lacking +=
          joined(lacking.empty() ? "" : ", or ", kafka::info(spoken.key).name, " in a version from ",
                 spoken.versions.min, " to ", spoken.versions.max,
                 is_offered ? joined(" (only ", offered->min_version, " to ", offered->max_version, ')')
                            : std::string{});
  }
  if (!lacking.empty()) return source_error(ec::unsupported_version, name() + " does not offer " + lacking);
  return {};
}

client::result<void> broker_connection::log_in(const source_login& login, source_deadline deadline) {
  kafka::sasl_handshake_request request;
  request.mechanism = login.mechanism;
  PESSOA_TRY(const auto answer, call<kafka::sasl_handshake_response>(request, deadline));
  if (answer.error_code != 0) {
    std::string offered;
    for (const auto& mechanism : answer.mechanisms)
      offered += (offered.empty() ? "" : ", ") + pessoa::quoted(mechanism);
    return source_error(ec::invalid_config,
                        joined(name(), " does not offer ", login.mechanism,
                               offered.empty() ? ", or any login" : ", only " + offered),
                        offered.empty() ? "change security.protocol in --from-config"
                                        : "change sasl.mechanism in --from-config");
  }
  const auto digest = scram_digest(login.mechanism);
  if (!digest) {
    PESSOA_CHECK(authenticate(joined('\0', login.user, '\0', login.password), deadline));
    return {};
  }
  scram_client scram{*digest, login.user, login.password, to_hex(secure_random(18))};
  const auto refused = [&](const error& why) {
    return source_error(ec::denied, joined("the login at ", name(), " has failed: ", why.message));
  };
  PESSOA_TRY(const auto challenge, authenticate(scram.first_message(), deadline));
  const auto proof = scram.final_message(challenge);
  if (!proof) return refused(proof.error());
  PESSOA_TRY(const auto outcome, authenticate(*proof, deadline));
  if (const auto checked = scram.check_server(outcome); !checked) return refused(checked.error());
  return {};
}

client::result<std::string> broker_connection::authenticate(const std::string& message,
                                                            source_deadline deadline) {
  kafka::sasl_authenticate_request request;
  request.auth_bytes = bytes::copy(as_bytes(message));
  const auto began = source_clock::now();
  PESSOA_TRY(const auto answer, call<kafka::sasl_authenticate_response>(request, deadline));
  if (answer.error_code != 0)
    return source_error(
        ec::denied,
        joined(name(), " refuses the login: ", pessoa::quoted(answer.error_message.value_or(""), 200)),
        "check the user's name, the password and sasl.mechanism in --from-config");
  // The broker would close the connection at the first request after that time.
  if (answer.session_lifetime_ms > 0)
    reusable_until_ =
        began + std::min(std::chrono::milliseconds{answer.session_lifetime_ms}, login_lifetime_max) * 3 / 4;
  return std::string{as_text(answer.auth_bytes.view())};
}

} // namespace pessoa::mirror
