#include "tools/console/registry/router.hpp"

#include "schema/base/text.hpp"
#include "schema/topic_config.hpp"
#include "services/program/values.hpp"
#include "tools/console/http/path_pattern.hpp"
#include "tools/console/registry/readiness.hpp"
#include "tools/console/registry/routes.hpp"

namespace pessoa::console::rest {

namespace {

const service_profile& registry_profile() {
  static const service_profile profile{"registry",
                                       {"application/vnd.schemaregistry.v1+json",
                                        "application/vnd.schemaregistry+json", "application/json",
                                        "application/octet-stream"}};
  return profile;
}

// Of our JSON types the first that Accept names, else the first of all.
std::string answer_type(const request& from) {
  const auto accepted = lower_case(from.header("accept"));
  const auto& types = registry_profile().body_types;
  return std::string{*std::ranges::min_element(types, {}, [&](std::string_view type) {
    return type.ends_with("json") ? accepted.find(type) : std::string::npos;
  })};
}

response refusal_response(const refusal& why) {
  response out{why.http_status(),
               program::print({{"error_code", static_cast<int>(why.code)}, {"message", why.message}}),
               std::string{registry_profile().body_types.front()}};
  if (out.status == 401) out.headers["WWW-Authenticate"] = "Basic realm=\"pessoa\"";
  return out;
}

response restate_error(int status, const error_text& why) {
  // The usual hint is about records.
  const auto hint = status == 413 ? "a schema may have 1 MiB" : why.hint;
  return refusal_response(http_refusal(status, why.message + (hint.empty() ? "" : "; " + hint)));
}

// Without slashes at its ends, and without the default context.
std::string_view route_path(const request& from) {
  std::string_view path = from.path;
  path.remove_prefix(std::min(path.find_first_not_of('/'), path.size()));
  if (path.ends_with('/')) path.remove_suffix(1);
  for (const std::string_view context : {"contexts/./", "contexts/:.:/", "contexts/%3A.%3A/"})
    if (path.starts_with(context)) return path.substr(context.size());
  return path;
}

class registry_router {
public:
  registry_router(session_store& sessions, served_names names, bool read_only)
      : sessions_(sessions), names_(std::move(names)), read_only_(read_only) {
    add_schema_routes(routes_);
    add_subject_routes(routes_);
    add_setting_routes(routes_);
  }

  [[nodiscard]] std::optional<response> answer_head(const request& head) const {
    if (auto refused = check_caller(head, names_, registry_profile())) return refused;
    // Health checks ask this, without a login.
    if (route_path(head).empty() && (head.method == "GET" || head.method == "HEAD"))
      return response{200, "{}", answer_type(head)};
    if (find_route(head) == nullptr) return refuse_without_route(head);
    if (read_only_ && (head.method == "PUT" || head.method == "DELETE"))
      return refusal_response(read_only_refusal());
    return std::nullopt;
  }

  [[nodiscard]] response handle(const request& whole) const {
    auto body = answer(whole);
    // An open cluster denies nothing, so it was secured after the registry had started.
    if (!body && !sessions_.needs_login() && body.error().cause && body.error().code == refusal_code::denied)
      body = refusal{refusal_code::denied, body.error().cause->message + "; " + secured_cluster_remedy};
    auto out = body ? response{200, std::move(body).value()} : refusal_response(body.error());
    out.content_type = answer_type(whole);
    return out;
  }

private:
  [[nodiscard]] const route* find_route(const request& head) const {
    const auto found = std::ranges::find_if(routes_, [&](const route& each) {
      return each.method == head.method && match_pattern(each.path, route_path(head));
    });
    return found == routes_.end() ? nullptr : &*found;
  }

  [[nodiscard]] response refuse_without_route(const request& head) const {
    std::vector<std::string> methods;
    for (const auto& each : routes_)
      if (match_pattern(each.path, route_path(head))) methods.emplace_back(each.method);
    if (methods.empty())
      return refusal_response(http_refusal(404, "this registry has nothing at " + pessoa::quoted(head.path)));
    auto out = refusal_response(http_refusal(405, "this route has no method " + pessoa::quoted(head.method)
                                                      + "; use " + program::join(methods, " or ")));
    out.headers["Allow"] = program::join(methods, ", ");
    return out;
  }

  [[nodiscard]] reply answer(const request& whole) const {
    const auto caller = sessions_.find(whole);
    if (!caller && caller.error().code == ec::denied && sessions_.needs_login())
      return http_refusal(401, caller.error().message + "; " + caller.error().hint);
    if (!caller) return registry::store_failure(caller.error());
    PESSOA_CHECK(refuse_unsupported_parameters(whole));
    const auto& found = *find_route(whole);
    auto body =
        found.handle({whole, *match_pattern(found.path, route_path(whole)), *(*caller)->schemas, read_only_});
    if (!body && body.error().code == refusal_code::denied && sessions_.drop_if_revoked(*caller))
      return http_refusal(401, "the user was deleted, or has another password");
    return body;
  }

  session_store& sessions_;
  const served_names names_;
  const bool read_only_;
  route_table routes_;
};

} // namespace

refusal read_only_refusal() {
  return {refusal_code::denied,
          "this registry is read-only; use 'pessoa schema', or a registry without --read-only"};
}

request_handlers make_handlers(session_store& sessions, const served_names& names, bool read_only) {
  const auto routes = std::make_shared<const registry_router>(sessions, names, read_only);
  return {[routes](const request& head) { return routes->answer_head(head); },
          [routes](const request& whole) { return routes->handle(whole); }, restate_error};
}

} // namespace pessoa::console::rest
