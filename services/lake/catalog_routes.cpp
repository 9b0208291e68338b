#include "services/lake/catalog_routes.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"

#include <algorithm>
#include <set>

namespace pessoa::lake {

namespace {

constexpr char level_separator = '\x1f';

program::page_reply json_reply(const json& body, int status = 200) {
  return {status, json_io::print(body, {.replaces_invalid_utf8 = true}), "application/json"};
}

program::page_reply error_reply(int status, const char* type, const std::string& message) {
  return json_reply({{"error", {{"message", message}, {"type", type}, {"code", status}}}}, status);
}

program::page_reply outage_reply(const error& why) {
  return error_reply(503, "ServiceUnavailableException", why.message);
}

// With dots between its levels.
std::string namespace_in(const std::string& encoded) {
  auto name = percent_decode(encoded, bad_escape::keep).value_or("");
  std::ranges::replace(name, level_separator, '.');
  return name;
}

// Clients ask for nothing else if the endpoints are listed.
program::page_reply describe_catalog() {
  auto endpoints = json::array();
  for (const auto* path : {"", "/{namespace}", "/{namespace}/tables", "/{namespace}/tables/{table}"})
    endpoints.push_back(joined("GET /v1/{prefix}/namespaces", path));
  return json_reply({{"defaults", json::object()}, {"overrides", json::object()}, {"endpoints", endpoints}});
}

program::page_reply list_namespaces(const std::string& query, const std::vector<served_tables*>& all) {
  std::string parent;
  for (const auto& parameter : split_at(query, '&'))
    if (parameter.starts_with("parent=") && !parameter.ends_with('='))
      parent = namespace_in(parameter.substr(parameter.find('=') + 1)) + '.';
  std::set<std::vector<std::string>> children;
  for (const auto* each : all)
    if (const auto& space = each->place().space(); space.starts_with(parent))
      children.insert(split_at(space.substr(0, space.find('.', parent.size())), '.'));
  const auto is_parent = [&parent](const auto* each) { return each->place().space() + '.' == parent; };
  if (children.empty() && std::ranges::none_of(all, is_parent))
    return error_reply(404, "NoSuchNamespaceException",
                       "there is no namespace " + parent.substr(0, parent.size() - 1));
  return json_reply({{"namespaces", children}});
}

program::page_reply list_tables(const std::string& space, const std::vector<served_tables*>& sinks) {
  auto identifiers = json::array();
  for (auto* each : sinks) {
    const auto names = each->table_names();
    if (!names) return outage_reply(names.error());
    for (const auto& name : *names)
      identifiers.push_back({{"namespace", split_at(space, '.')}, {"name", name}});
  }
  return json_reply({{"identifiers", identifiers}});
}

program::page_reply load_table(const std::string& name, const std::vector<served_tables*>& sinks) {
  for (auto* each : sinks) {
    const auto found = each->load(name);
    if (!found) return outage_reply(found.error());
    if (*found)
      return json_reply({{"metadata-location", (*found)->path},
                         {"metadata", (*found)->document},
                         {"config", each->place().reader_properties()}});
  }
  return error_reply(404, "NoSuchTableException", "there is no table " + name);
}

} // namespace

program::page_reply answer_catalog_request(const program::page_request& request,
                                           const std::vector<served_tables*>& all) {
  const auto path = split_at(request.path.substr(1), '/');
  if (path.front() != "v1" || path.size() < 2)
    return {404, "no such page; there are /livez /readyz /metrics /v1/config\n"};
  std::vector<served_tables*> admitted;
  std::string refusal;
  for (auto* each : all) {
    const auto verdict = each->admit(request);
    if (verdict) admitted.push_back(each);
    if (!verdict) refusal = verdict.error().message;
  }
  if (admitted.empty()) return error_reply(401, "NotAuthorizedException", refusal);
  if (path.size() == 2 && path[1] == "config") return describe_catalog();
  if (path[1] != "namespaces" || path.size() > 5 || (path.size() > 3 && path[3] != "tables"))
    return error_reply(404, "NotFoundException", "this catalog only lists and loads tables");
  if (path.size() == 2) return list_namespaces(request.query, admitted);
  const auto space = namespace_in(path[2]);
  if (std::ranges::none_of(
          admitted, [&](const auto* each) { return (each->place().space() + '.').starts_with(space + '.'); }))
    return error_reply(404, "NoSuchNamespaceException", "there is no namespace " + space);
  if (path.size() == 3)
    return json_reply({{"namespace", split_at(space, '.')}, {"properties", json::object()}});
  std::erase_if(admitted, [&space](const auto* each) { return each->place().space() != space; });
  return path.size() == 4 ? list_tables(space, admitted) : load_table(path[4], admitted);
}

} // namespace pessoa::lake
