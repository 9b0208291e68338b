// session: who the caller is and what this console offers; login and logout.
#include "tools/console/api/dev_commands.hpp"
#include "tools/console/api/routes.hpp"

namespace pessoa::console {

namespace {

std::string session_cookie(const request& from, const console_settings& settings, const std::string& token) {
  const bool secure = from.encrypted || (settings.names.published && settings.names.published->https);
  return session_store::cookie_name(from) + '=' + token + "; Path=/api/; HttpOnly; SameSite=Strict"
         + (secure ? "; Secure" : "") + (token.empty() ? "; Max-Age=0" : "");
}

reply log_in(const call& c, session_store& sessions, const console_settings& settings) {
  if (!sessions.needs_login()) return {ec::invalid_argument, "this cluster is open, and has no logins"};
  PESSOA_TRY(const auto body, json_body::parse(c.http, {"user", "password", "bearer"}));
  PESSOA_TRY(const auto user, body.text("user"));
  PESSOA_TRY(const auto password, body.text("password"));
  PESSOA_TRY(const bool bearer, body.flag("bearer"));
  const auto token = sessions.log_in(user, password);
  if (!token) return login_failure(c.http, token.error());
  if (bearer) return json_response({{"user", user}, {"token", *token}});
  auto answer = json_response({{"user", user}});
  answer.headers["Set-Cookie"] = session_cookie(c.http, settings, *token);
  return answer;
}

} // namespace

response login_failure(const request& from, const client::error& why) {
  if (why.code != ec::denied) return error_response(why);
  auto worded = why;
  if (why.hint.empty() || why.hint == describe(why.code).hint)
    worded.hint = "log in with the name and password of a user of this cluster";
  auto refusal = error_response(worded);
  refusal.status = 401;
  // For Basic, a browser would open its own dialog.
  refusal.headers["WWW-Authenticate"] =
      from.header("user-agent").starts_with("Mozilla/") ? "Bearer" : "Basic realm=\"pessoa\", Bearer";
  return refusal;
}

void add_session_routes(route_table& routes, session_store& sessions, const console_settings& settings,
                        const std::shared_ptr<dev_commands>& dev) {
  const auto describe_session = [&sessions, &settings, dev](const call& c) {
    const auto caller = sessions.find(c.http);
    return json_response(
        {{"version", PESSOA_VERSION},
         {"secured", sessions.needs_login()},
         {"user", caller && sessions.needs_login() ? program::json((*caller)->user) : program::json{}},
         {"readOnly", settings.read_only},
         {"dev", dev && (caller ? dev->check_caller(**caller).ok() : !sessions.needs_login())}});
  };
  const auto log_out = [&sessions, &settings](const call& c) {
    sessions.log_out(c.http);
    auto answer = json_response(program::json::object());
    answer.headers["Set-Cookie"] = session_cookie(c.http, settings, "");
    return answer;
  };
  routes.push_back({"GET", "session", describe_session, {}, false});
  routes.push_back({"POST",
                    "session",
                    [&sessions, &settings](const call& c) { return log_in(c, sessions, settings); },
                    {},
                    false});
  routes.push_back({"DELETE", "session", log_out, {}, false});
}

} // namespace pessoa::console
