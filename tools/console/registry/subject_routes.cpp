// subjects and compatibility: the versions of a subject, and whether a schema could be the next one.
#include "schema/base/joined.hpp"
#include "schema/base/printable.hpp"
#include "schema/topic_config.hpp"
#include "services/registry/store/provenance_notes.hpp"
#include "tools/console/registry/routes.hpp"

namespace pessoa::console::rest {

namespace {

using registry::latest_version;
using registry::store_view;

// The body, with the path's subject.
outcome<registry::registration> registration_of(const call& c) {
  PESSOA_TRY(auto subject, subject_in(c.names[0]));
  PESSOA_TRY(auto request, registration_in(c.http));
  request.subject = std::move(subject);
  PESSOA_TRY(request.normalizes, flag(c.http, "normalize"));
  PESSOA_TRY(request.is_forced, flag(c.http, "force"));
  return request;
}

reply list_subjects(const call& c) {
  PESSOA_TRY(const auto prefix, subject_prefix(c.http));
  PESSOA_TRY(const auto deleted, deleted_entries_of(c.http));
  PESSOA_TRY(const auto wanted, page_of(c.http));
  return c.store.read([&](const store_view& view) -> reply {
    std::vector<std::string> names;
    for (const auto& [name, subject] : view.state.subjects())
      if (name.starts_with(prefix) && !subject.versions.empty()
          && is_listed(subject.version_numbers(false).empty(), deleted))
        names.push_back(name);
    return printed_list(wanted.of(names));
  });
}

reply list_versions(const call& c) {
  PESSOA_TRY(const auto subject, subject_in(c.names[0]));
  PESSOA_TRY(auto deleted, deleted_entries_of(c.http));
  PESSOA_TRY(const bool as_negative, flag(c.http, "deletedAsNegative"));
  PESSOA_TRY(const auto wanted, page_of(c.http));
  if (as_negative) deleted = deleted_entries::included;
  return c.store.read([&](const store_view& view) -> reply {
    PESSOA_CHECK(view.state.find_version(subject, latest_version, deleted != deleted_entries::hidden));
    std::vector<int32_t> numbers;
    for (const auto& [number, version] : view.state.subject(subject).versions)
      if (is_listed(version.deleted, deleted))
        numbers.push_back(as_negative && version.deleted ? -number : number);
    return printed_list(wanted.of(numbers));
  });
}

outcome<program::json> find_version(const call& c) {
  PESSOA_TRY(const auto subject, subject_in(c.names[0]));
  PESSOA_TRY(const auto version, version_in(c.names[1]));
  PESSOA_TRY(const bool with_deleted, flag(c.http, "deleted"));
  PESSOA_TRY(const auto form, text_form_of(c.http));
  return c.store.read([&](const store_view& view) -> outcome<program::json> {
    PESSOA_TRY(const auto found, view.state.find_version(subject, version, with_deleted));
    return version_json(view, found, form);
  });
}

reply get_version(const call& c) { return printed(find_version(c)); }

reply get_version_text(const call& c) {
  PESSOA_TRY(const auto answer, find_version(c));
  return answer.at("schema").get<std::string>();
}

reply list_referrers(const call& c) {
  PESSOA_TRY(const auto subject, subject_in(c.names[0]));
  PESSOA_TRY(const auto version, version_in(c.names[1]));
  PESSOA_TRY(const bool with_deleted, flag(c.http, "deleted"));
  PESSOA_TRY(const auto wanted, page_of(c.http));
  return c.store.read([&](const store_view& view) -> reply {
    PESSOA_TRY(const auto found, view.state.find_version(subject, version, true));
    const auto ids = view.state.referrers(subject, found.version, with_deleted);
    return printed_list(wanted.of(ids));
  });
}

reply look_up_schema(const call& c) {
  PESSOA_TRY(const auto request, registration_of(c));
  PESSOA_TRY(const bool with_deleted, flag(c.http, "deleted"));
  PESSOA_TRY(const auto form, text_form_of(c.http));
  return c.store.read([&](const store_view& view) -> reply {
    PESSOA_TRY(const auto found, registry::look_up(view, request.subject, request.schema, with_deleted));
    return printed(version_json(view, found, form));
  });
}

// Serializers register their schema whenever they start, which usually changes nothing.
outcome<registry::registered> register_without_change(registry::store& store,
                                                      const registry::registration& request) {
  return store.read([&](const store_view& view) -> outcome<registry::registered> {
    PESSOA_TRY(const auto decided, registry::decide_registration(view, request));
    if (!decided.steps.empty()) return read_only_refusal();
    return decided.answer;
  });
}

// The protocol has no place for a warning, so it goes to the registry's log. One write keeps the line whole.
void log_changed_scales(const std::string& subject, const registry::registered& done) {
  for (const auto& change : done.changed_scales) {
    const auto warning =
        joined("warning: version ", done.version, " of subject ", pessoa::quoted(subject, 300), " changes ",
               change, "; to refuse such versions, run: pessoa schema scales --set FIXED");
    print_to_stderr(warning);
  }
}

reply register_schema(const call& c) {
  PESSOA_TRY(const auto request, registration_of(c));
  PESSOA_CHECK(text_form_of(c.http));
  PESSOA_TRY(const auto done, c.is_read_only ? register_without_change(c.store, request)
                                             : registry::register_schema(c.store, request));
  log_changed_scales(request.subject, done);
  PESSOA_TRY(const auto stored, c.store.find(done.id));
  return program::print({{"id", done.id}, {"version", done.version}, {"guid", stored.guid}});
}

reply delete_subject(const call& c) {
  PESSOA_TRY(const auto subject, subject_in(c.names[0]));
  PESSOA_TRY(const bool permanent, flag(c.http, "permanent"));
  PESSOA_TRY(const auto versions, c.store.remove(subject, std::nullopt, permanent));
  return printed_list(std::span{versions});
}

reply delete_version(const call& c) {
  PESSOA_TRY(const auto subject, subject_in(c.names[0]));
  PESSOA_TRY(const auto version, version_in(c.names[1]));
  PESSOA_TRY(const bool permanent, flag(c.http, "permanent"));
  PESSOA_TRY(const auto versions, c.store.remove(subject, version, permanent));
  return std::to_string(versions.at(0));
}

reply check_compatibility(const call& c) {
  PESSOA_TRY(const auto request, registration_of(c));
  PESSOA_TRY(const bool verbose, flag(c.http, "verbose"));
  std::optional<int32_t> version;
  if (c.names.size() > 1) {
    PESSOA_TRY(version, version_in(c.names[1]));
  }
  auto reasons = c.store.read([&](const store_view& view) {
    return registry::incompatibilities(view, request.subject, request.schema, version);
  });
  if (!reasons && verbose && reasons.error().code == refusal_code::invalid_schema)
    reasons = std::vector{reasons.error().message};
  // Confluent's code, whether the version or the whole subject is missing.
  if (!reasons && reasons.error().code == refusal_code::subject_not_found)
    return refusal{refusal_code::version_not_found, reasons.error().message};
  if (!reasons) return reasons.error();
  program::json answer{{"is_compatible", reasons->empty()}};
  if (verbose) answer["messages"] = *reasons;
  return program::print(answer);
}

} // namespace

void add_subject_routes(route_table& routes) {
  routes.insert(routes.end(),
                {{"GET", "subjects", list_subjects},
                 {"POST", "subjects/{subject}", look_up_schema},
                 {"DELETE", "subjects/{subject}", delete_subject},
                 {"GET", "subjects/{subject}/versions", list_versions},
                 {"POST", "subjects/{subject}/versions", register_schema},
                 {"GET", "subjects/{subject}/versions/{version}", get_version},
                 {"DELETE", "subjects/{subject}/versions/{version}", delete_version},
                 {"GET", "subjects/{subject}/versions/{version}/schema", get_version_text},
                 {"GET", "subjects/{subject}/versions/{version}/referencedby", list_referrers},
                 {"POST", "compatibility/subjects/{subject}/versions", check_compatibility},
                 {"POST", "compatibility/subjects/{subject}/versions/{version}", check_compatibility}});
}

} // namespace pessoa::console::rest
