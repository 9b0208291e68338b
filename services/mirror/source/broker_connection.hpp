// One connection to a broker of the source: the versions that both sides speak, the login, and one request at a time.
#pragma once

#include "kafka/codec/frame.hpp"
#include "services/mirror/source/source_errors.hpp"
#include "services/mirror/source/source_settings.hpp"
#include "services/mirror/source/source_socket.hpp"

#include <map>

namespace pessoa::mirror {

// The same for all connections.
struct source_access {
  source_settings settings;
  tls::context_ptr context; // null: no TLS
  source_interrupt interrupt;
};

class broker_connection {
public:
  broker_connection(host_port address, const source_access& access)
      : access_(access), socket_(std::move(address), access.interrupt) {}

  // Connects, refuses a broker that is too old, and logs in.
  client::result<void> open(source_deadline deadline);

  [[nodiscard]] bool offers(kafka::api_key key) const { return versions_.contains(key); }
  // The newest that both sides speak.
  [[nodiscard]] int16_t version(kafka::api_key key) const { return versions_.at(key); }
  // False after a failure, if the broker has closed it, and shortly before its login expires.
  [[nodiscard]] bool is_reusable() const;
  [[nodiscard]] std::string name() const { return socket_.name(); }

  // First waits as long as the broker has asked for, and fails with `overloaded` if that outlasts the deadline.
  template <class Response, class Request>
  client::result<Response> call(const Request& request, source_deadline deadline,
                                std::optional<int16_t> as_version = {}) {
    const auto used = as_version ? *as_version : version(Request::message_key);
    PESSOA_TRY(const auto message,
               kafka::encode_request(request, used, ++correlation_id_, access_.settings.client_id));
    PESSOA_TRY(const auto answer, exchange(message, deadline));
    auto out = kafka::decode_response<Response>(answer, used, correlation_id_, answer_limits);
    if (!out)
      return source_error(ec::malformed_message, name() + " has sent a wrong answer: " + out.error().message);
    is_in_step_ = true;
    if constexpr (requires { out->throttle_time_ms; })
      throttled_until_ = source_clock::now() + std::chrono::milliseconds{out->throttle_time_ms};
    return std::move(*out);
  }

private:
  static constexpr kafka::decode_limits answer_limits{.elements_max = 10'000'000, .memory_factor = 32};

  client::result<bytes> exchange(const kafka::encoded& request, source_deadline deadline);
  client::result<void> agree_on_versions(source_deadline deadline);
  client::result<void> log_in(const source_login& login, source_deadline deadline);
  client::result<std::string> authenticate(const std::string& message, source_deadline deadline);

  const source_access& access_;
  source_socket socket_;
  std::map<kafka::api_key, int16_t> versions_;
  int32_t correlation_id_ = 0;
  size_t answer_bytes_max_ = 1 << 20; // until it is open
  bool is_in_step_ = false;           // each request has had its answer
  source_deadline throttled_until_{}, reusable_until_ = source_deadline::max();
};

} // namespace pessoa::mirror
