// schemas and contexts: the list of all versions, and schemas by their id.
#include "schema/base/text.hpp"
#include "schema/topic_config.hpp"
#include "services/program/values.hpp"
#include "tools/console/api/arguments.hpp"
#include "tools/console/registry/routes.hpp"

namespace pessoa::console::rest {

namespace {

using registry::store_view;
using registry::subject_version;

refusal no_such_schema(std::string_view id) {
  return {refusal_code::schema_not_found, "Schema " + pessoa::quoted(id) + " not found"};
}

// The parameter `subject` is no filter.
outcome<int32_t> id_of(const call& c) {
  PESSOA_CHECK(unqualified(text_parameter(c.http, "subject").value_or("")));
  const auto id = program::parse_integer(c.names[0], 0, INT32_MAX, "an id");
  if (!id) return no_such_schema(c.names[0]);
  return static_cast<int32_t>(*id);
}

// As a version of the parameter `subject` if it is one, and as a deleted one only if there is no other.
outcome<program::json> find_schema_by(const call& c,
                                      const std::function<int32_t(const registry::store_state&)>& find_id) {
  PESSOA_TRY(const auto form, text_form_of(c.http));
  PESSOA_TRY(const auto subject, unqualified(text_parameter(c.http, "subject").value_or("")));
  const auto rank = [&](const subject_version& each) {
    return std::pair{each.subject != subject, each.deleted};
  };
  outcome<program::json> answer = no_such_schema(c.names[0]);
  PESSOA_CHECK(c.store.recall([&](const store_view& view) {
    const auto versions = view.state.versions_with_id(find_id(view.state), true);
    if (!versions.empty()) answer = version_json(view, std::ranges::min(versions, {}, rank), form);
    return !versions.empty();
  }));
  return answer;
}

outcome<program::json> find_schema(const call& c) {
  PESSOA_TRY(const auto id, id_of(c));
  return find_schema_by(c, [id](const registry::store_state&) { return id; });
}

reply get_schema_by_guid(const call& c) {
  return printed(find_schema_by(
      c, [&](const registry::store_state& state) { return state.id_of_guid(lower_case(c.names[0])); }));
}

reply get_schema(const call& c) {
  PESSOA_TRY(const bool with_highest_id, flag(c.http, "fetchMaxId"));
  PESSOA_TRY(auto answer, find_schema(c));
  if (!with_highest_id) return program::print(answer);
  return c.store.read([&](const store_view& view) -> reply {
    answer["maxId"] = view.state.highest_id();
    return program::print(answer);
  });
}

reply get_schema_text(const call& c) {
  PESSOA_TRY(const auto answer, find_schema(c));
  return answer.at("schema").get<std::string>();
}

outcome<std::vector<subject_version>> versions_with_id(const call& c) {
  PESSOA_TRY(const auto id, id_of(c));
  PESSOA_TRY(const bool with_deleted, flag(c.http, "deleted"));
  return c.store.read([&](const store_view& view) -> outcome<std::vector<subject_version>> {
    if (!view.state.is_in_use(id)) return no_such_schema(c.names[0]);
    return view.state.versions_with_id(id, with_deleted);
  });
}

reply list_subjects_with_id(const call& c) {
  PESSOA_TRY(const auto wanted, page_of(c.http));
  PESSOA_TRY(const auto versions, versions_with_id(c));
  std::vector<std::string> subjects;
  for (const auto& each : versions)
    if (subjects.empty() || subjects.back() != each.subject) subjects.push_back(each.subject);
  return printed_list(wanted.of(subjects));
}

reply list_versions_with_id(const call& c) {
  PESSOA_TRY(const auto wanted, page_of(c.http));
  PESSOA_TRY(const auto versions, versions_with_id(c));
  auto list = program::json::array();
  for (const auto& each : wanted.of(versions))
    list.push_back({{"subject", each.subject}, {"version", each.version}});
  return program::print(list);
}

std::vector<subject_version> versions_below(const registry::store_state& state, const std::string& prefix,
                                            bool with_deleted, bool latest_only) {
  std::vector<subject_version> found;
  for (const auto& [name, subject] : state.subjects()) {
    if (!name.starts_with(prefix)) continue;
    for (const auto& [number, version] : subject.versions) {
      if (version.deleted && !with_deleted) continue;
      if (latest_only && !found.empty() && found.back().subject == name) found.pop_back();
      found.push_back({name, number, version.id, version.deleted});
    }
  }
  return found;
}

reply list_schemas(const call& c) {
  PESSOA_TRY(const auto prefix, subject_prefix(c.http));
  PESSOA_TRY(const bool with_deleted, flag(c.http, "deleted"));
  PESSOA_TRY(const bool latest_only, flag(c.http, "latestOnly"));
  PESSOA_TRY(const auto form, text_form_of(c.http));
  PESSOA_TRY(const auto wanted, page_of(c.http));
  return c.store.read([&](const store_view& view) -> reply {
    const auto versions = versions_below(view.state, prefix, with_deleted, latest_only);
    std::string list = "[";
    for (const auto& each : wanted.of(versions)) {
      PESSOA_TRY(const auto entry, printed(version_json(view, each, form)));
      list.append(list.size() > 1 ? "," : "").append(entry);
      if (list.size() > body_bytes_max)
        return http_refusal(400, "the list exceeds 16 MiB; ask for a part with offset and limit, "
                                 "subjectPrefix or latestOnly");
    }
    return std::move(list) + ']';
  });
}

reply list_formats(const call&) { return std::string{R"(["JSON","PROTOBUF","AVRO"])"}; }

reply list_contexts(const call& c) {
  PESSOA_TRY(const auto wanted, page_of(c.http));
  std::vector<std::string> contexts{"."};
  if (!contexts[0].starts_with(text_parameter(c.http, "contextPrefix").value_or(""))) contexts.clear();
  return printed_list(wanted.of(contexts));
}

} // namespace

void add_schema_routes(route_table& routes) {
  routes.insert(routes.end(), {{"GET", "schemas", list_schemas},
                               {"GET", "schemas/types", list_formats},
                               {"GET", "schemas/ids/{id}", get_schema},
                               {"GET", "schemas/ids/{id}/schema", get_schema_text},
                               {"GET", "schemas/ids/{id}/subjects", list_subjects_with_id},
                               {"GET", "schemas/ids/{id}/versions", list_versions_with_id},
                               {"GET", "schemas/guids/{guid}", get_schema_by_guid},
                               {"GET", "contexts", list_contexts}});
}

} // namespace pessoa::console::rest
