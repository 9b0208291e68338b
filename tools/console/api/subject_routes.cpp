// subjects and subjects/S: the cluster's schemas. Changes go through `pessoa schema` and `pessoa registry`.
#include "services/registry/store/store.hpp"
#include "services/registry/store/topic_guards.hpp"
#include "tools/console/api/routes.hpp"

namespace pessoa::console {

namespace {

// The store only knows that a topic may be guarded: it may have been deleted since.
client::result<program::json> find_guarded_topic(const client::cluster& cluster, const std::string& subject) {
  const auto part = registry::guarded_part::of_subject(subject);
  if (!part) return program::json{};
  const auto guard = registry::topic_guards{cluster}.read(*part);
  if (!guard && http_status_of(guard.error().code) >= 500) return guard.error();
  return guard && *guard ? program::json(part->topic) : program::json{};
}

// Requires: it has a version that is not deleted. "guardedTopic" is still a flag.
program::json subject_as_json(const registry::store_state& state, const std::string& name) {
  const auto& entry = state.subject(name);
  const auto versions = entry.version_numbers(false);
  const auto id = entry.versions.at(versions.back()).id;
  return {{"name", name},
          {"type", to_string(state.schemas().at(id).format)},
          {"versions", versions},
          {"latestId", id},
          {"compatibility", to_string(state.level_of(name))},
          {"mode", to_string(state.mode_of(name))},
          {"guardedTopic", entry.guarded}};
}

client::result<void> name_guarded_topic(const call& c, program::json& subject) {
  auto& guarded = subject["guardedTopic"];
  PESSOA_TRY(guarded, guarded.get<bool>()
                          ? find_guarded_topic(c.caller->cluster, subject["name"].get<std::string>())
                          : client::result<program::json>{program::json{}});
  return {};
}

// The version is that with the id, if one is given.
program::json subjects_as_json(const registry::store_state& state, std::optional<int64_t> id) {
  auto list = program::json::array();
  if (id) {
    for (const auto& each : state.versions_with_id(static_cast<int32_t>(*id), false))
      list.emplace_back(subject_as_json(state, each.subject))["version"] = each.version;
    return list;
  }
  for (const auto& [name, entry] : state.subjects())
    if (!entry.version_numbers(false).empty()) list.push_back(subject_as_json(state, name));
  return list;
}

reply list_subjects(const call& c) {
  PESSOA_TRY(const auto id, integer_parameter(c.http, "id", 1, INT32_MAX));
  auto found =
      c.caller->schemas->read([id](const registry::store_view& view) -> registry::outcome<program::json> {
        return subjects_as_json(view.state, id);
      });
  if (!found) return found.error().to_error();
  auto list = std::move(found).value();
  for (auto& subject : list)
    PESSOA_CHECK(name_guarded_topic(c, subject));
  return json_response({{"subjects", std::move(list)}, {"usesOtherRegistry", c.other_registry != nullptr}});
}

registry::outcome<program::json> version_as_json(const registry::store_state& state, const std::string& name,
                                                 int32_t number) {
  PESSOA_TRY(const auto version, state.find_version(name, number));
  const auto& schema = state.schemas().at(version.id);
  auto out = subject_as_json(state, name);
  out["type"] = to_string(schema.format);
  out["version"] = version.version;
  out["id"] = version.id;
  out["schema"] = schema.text;
  auto& references = out["references"] = program::json::array();
  for (const auto& each : schema.references)
    references.push_back({{"name", each.name}, {"subject", each.subject}, {"version", each.version}});
  return out;
}

// Protobuf's serializers register a descriptor, which nobody can read.
void show_as_text(const registry::store_view& view, program::json& version) {
  if (version["type"] != "PROTOBUF") return;
  if (const auto parsed = view.cache.parsed(view.state, version["id"].get<int32_t>()))
    if (auto text = (*parsed)->converted_text(false)) version["schema"] = std::move(*text);
}

reply describe_subject(const call& c) {
  PESSOA_TRY(const auto number, integer_parameter(c.http, "version", 1, INT32_MAX));
  auto found =
      c.caller->schemas->read([&](const registry::store_view& view) -> registry::outcome<program::json> {
        PESSOA_TRY(auto version,
                   version_as_json(view.state, c.name(),
                                   static_cast<int32_t>(number.value_or(registry::latest_version))));
        show_as_text(view, version);
        return version;
      });
  if (!found) return found.error().to_error();
  auto subject = std::move(found).value();
  PESSOA_CHECK(name_guarded_topic(c, subject));
  return json_response(subject);
}

} // namespace

void add_subject_routes(route_table& routes) {
  routes.push_back({"GET", "subjects", list_subjects, {"id"}});
  routes.push_back({"GET", "subjects/{subject}", describe_subject, {"version"}});
}

} // namespace pessoa::console
