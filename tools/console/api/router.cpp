#include "tools/console/api/router.hpp"

#include "schema/error_reasons.hpp"
#include "schema/topic_config.hpp"
#include "services/program/values.hpp"
#include "tools/console/embedded_file.hpp"
#include "tools/console/http/path_pattern.hpp"
#include "tools/console/http/preconditions.hpp"

namespace pessoa::console {

namespace {

constexpr std::string_view api_prefix = "/api/v1/";

// The values of the placeholders; none if the path is another.
std::optional<std::vector<std::string>> match_path(const route& candidate, const std::string& path) {
  if (!path.starts_with(api_prefix)) return std::nullopt;
  return match_pattern(candidate.path, std::string_view{path}.substr(api_prefix.size()));
}

// A browser resolves the names "." and ".." in a path, however they are encoded. So a header can stand for the last name.
result<void> take_name_header(call& into) {
  const auto name = into.http.header("pessoa-name");
  if (name.empty()) return {};
  if ((name != "." && name != "..") || into.names.empty() || into.names.back() != "-")
    return error{ec::invalid_argument,
                 "the header Pessoa-Name takes . or .., for a path whose last name is -"};
  into.names.back() = name;
  return {};
}

std::optional<response> file_response(const std::string& path) {
  static const std::map<std::string, std::string> types{{".html", "text/html; charset=utf-8"},
                                                        {".css", "text/css; charset=utf-8"},
                                                        {".js", "text/javascript; charset=utf-8"},
                                                        {".svg", "image/svg+xml"},
                                                        {".json", "application/json"}};
  const auto name = path == "/"                      ? "index.html"
                    : path == "/api/v1/openapi.json" ? "openapi.json"
                                                     : path.substr(1);
  const auto content = embedded_file(name);
  if (!content) return std::nullopt;
  return response{200, std::string{*content}, types.at(name.substr(name.rfind('.')))};
}

result<void> check_parameters(const request& head, const route& found) {
  for (const auto& [name, value] : head.query) {
    PESSOA_CHECK(check_name(name, found.parameters, "parameter"));
    if (std::ranges::count(found.repeatable, name) == 0 && head.query.count(name) > 1)
      return error{ec::invalid_argument, "the parameter " + name + " is given twice"};
  }
  return {};
}

response failure_response(client::error why) {
  // The usual hint is about a command line.
  if (why.code == ec::invalid_argument && why.reason == error_reason::none
      && (why.hint.empty() || why.hint == describe(why.code).hint)) {
    why.hint = "/api/v1/openapi.json describes every argument";
    why.reason = error_reason::invalid_api_argument;
  }
  if (why.code == ec::denied && (why.hint.empty() || why.hint == describe(why.code).hint))
    why.hint = "ask an administrator for a rule that allows it, or log in as another user";
  if (why.hint.empty() && describe(why.code).hint.empty()) why.hint = "check the names in the request";
  return error_response(why);
}

} // namespace

router::router(console_settings settings, session_store& sessions, const std::shared_ptr<dev_commands>& dev)
    : settings_(std::move(settings)), sessions_(sessions) {
  routes_.push_back({"GET", "routes", [this](const call&) { return list_routes(); }, {}, false});
  add_session_routes(routes_, sessions_, settings_, dev);
  add_status_routes(routes_);
  add_cluster_routes(routes_);
  add_topic_routes(routes_);
  add_usage_routes(routes_);
  add_read_route(routes_);
  add_produce_route(routes_);
  add_key_routes(routes_);
  add_query_route(routes_);
  add_subject_routes(routes_);
  add_group_routes(routes_);
  add_queue_routes(routes_);
  add_mirror_route(routes_);
  add_application_routes(routes_);
  add_access_routes(routes_);
  if (dev) add_dev_routes(routes_, dev);
}

response router::list_routes() const {
  auto list = program::json::array();
  for (const auto& each : routes_)
    list.push_back({{"method", each.method},
                    {"path", std::string{api_prefix} + each.path},
                    {"parameters", each.parameters}});
  return json_response({{"routes", list}});
}

const route* router::find_route(const request& head) const {
  const auto found = std::ranges::find_if(
      routes_, [&](const route& each) { return each.method == head.method && match_path(each, head.path); });
  return found == routes_.end() ? nullptr : &*found;
}

response router::refuse_without_route(const request& head) const {
  std::vector<std::string> methods;
  for (const auto& each : routes_)
    if (match_path(each, head.path)) methods.push_back(each.method);
  if (methods.empty())
    return error_response(404, ec::not_found, "there is nothing at " + pessoa::quoted(head.path),
                          "/api/v1/routes lists the routes");
  auto refusal =
      error_response(405, ec::invalid_argument, "this route has no method " + pessoa::quoted(head.method),
                     "use " + program::join(methods, " or "));
  refusal.headers["Allow"] = program::join(methods, ", ");
  return refusal;
}

std::optional<response> router::answer_head(const request& head) const {
  static const service_profile profile{
      "console", {"application/json", "application/x-ndjson", "text/csv", "application/octet-stream"}};
  static const service_profile for_webhooks{"console", {}};
  const auto* found = find_route(head);
  const bool is_webhook =
      found != nullptr && found->path == "topics/{topic}/records" && text_parameter(head, "format") == "raw";
  if (auto refusal = check_caller(head, settings_.names, is_webhook ? for_webhooks : profile)) return refusal;
  if (head.method == "GET" || head.method == "HEAD")
    if (auto file = file_response(head.path)) return file;
  if (found == nullptr) return refuse_without_route(head);
  if (settings_.read_only && head.method != "GET" && found->needs_session && !found->only_reads)
    return error_response(403, ec::denied, "this console is read-only",
                          "use the pessoa command, or a console without --read-only");
  if (const auto checked = check_parameters(head, *found); !checked) return failure_response(checked.error());
  if (!found->evaluates_preconditions && preconditions::are_in(head))
    return error_response(400, ec::invalid_argument, "this route does not evaluate If-Match or If-None-Match",
                          "leave them out, or use topics/T/keys/K");
  return std::nullopt;
}

response router::handle(const request& whole) const {
  const auto& found = *find_route(whole);
  call current{whole, *match_path(found, whole.path), nullptr, settings_.other_registry};
  if (const auto named = take_name_header(current); !named) return failure_response(named.error());
  if (found.needs_session) {
    const auto caller = sessions_.find(whole);
    if (!caller)
      return sessions_.needs_login() ? login_failure(whole, caller.error()) : error_response(caller.error());
    current.caller = *caller;
  }
  if (found.path.starts_with("topics/"))
    if (const auto valid = check_topic_name(current.name()); !valid) return error_response(valid.error());
  auto answer = found.handle(current);
  if (!answer && http_status_of(answer.error().code) == 403 && current.caller
      && sessions_.drop_if_revoked(current.caller))
    return login_failure(whole, {ec::denied, "the user was deleted, or has another password"});
  return answer ? std::move(*answer) : failure_response(answer.error());
}

} // namespace pessoa::console
