// SaslHandshake and SaslAuthenticate. A failure ends the connection after its answer.
#include "kafka/handlers/handlers.hpp"
#include "schema/base/endian.hpp"

namespace pessoa::kafka {

namespace {

constexpr int64_t session_lifetime_ms_max = 86'400'000; // Java's client counts it in nanoseconds

using login_outcome = result<api::login_reply>;

template <class Response>
answer refuse_and_close(const exchange& x, Response out, number code, const error& why) {
  out.error_code = +code;
  auto told = reply(x, out);
  told.close = why;
  return told;
}

kj::Promise<login_outcome> take_login_message(const exchange& x, byte_view message) {
  return x.from->login->step(std::string{message.begin(), message.end()}).then([x](login_outcome done) {
    if (!done || done->is_complete) {
      x.from->login.reset();
      x.from->is_login_raw = false;
    }
    return done;
  });
}

} // namespace

template <>
kj::Promise<answer> sasl_handshake_handler::handle(exchange x, sasl_handshake_request asked) {
  sasl_handshake_response out;
  out.mechanisms = api::login_attempt::mechanisms(x.to());
  if (x.from->login)
    return refuse_and_close(x, out, number::illegal_sasl_state,
                            {ec::denied, "a second SaslHandshake came during a login"});
  auto begun = api::login_attempt::begin(x.to(), asked.mechanism);
  if (!begun)
    return refuse_and_close(
        x, out, out.mechanisms.empty() ? number::illegal_sasl_state : number::unsupported_sasl_mechanism,
        begun.error());
  x.from->login = std::move(*begun);
  x.from->is_login_raw = x.version == 0;
  return reply(x, out);
}

template <>
kj::Promise<answer> sasl_authenticate_handler::handle(exchange x, sasl_authenticate_request asked) {
  if (!x.from->login)
    return refuse_and_close(x, sasl_authenticate_response{}, number::illegal_sasl_state,
                            {ec::denied, "SaslAuthenticate came without SaslHandshake"});
  return take_login_message(x, asked.auth_bytes.view()).then([x](const login_outcome& done) {
    sasl_authenticate_response out;
    if (!done && done.error().code == ec::overloaded)
      return closing(done.error()); // clients would take 58 for final
    if (!done) {
      out.error_message = done.error().message;
      return refuse_and_close(x, out, number::sasl_authentication_failed, done.error());
    }
    out.auth_bytes = bytes::copy(as_bytes(done->message));
    // Clients then log in again before their token expires.
    if (done->is_complete && x.version >= 1 && x.to().who().login == api::login_state::token)
      out.session_lifetime_ms = std::clamp<int64_t>(x.to().who().expiry_ms - x.to().time().wall().value(), 1,
                                                    session_lifetime_ms_max);
    return reply(x, out);
  });
}

kj::Promise<answer> serve_raw_login(const exchange& x) {
  return take_login_message(x, x.frame.view()).then([](const login_outcome& done) {
    if (!done) return closing(done.error());
    std::vector<uint8_t> frame(sizeof(int32_t));
    store_be(frame.data(), static_cast<int32_t>(done->message.size()));
    frame.insert(frame.end(), done->message.begin(), done->message.end());
    answer out;
    out.message = {{bytes::copy(frame)}, frame.size()};
    return out;
  });
}

} // namespace pessoa::kafka
