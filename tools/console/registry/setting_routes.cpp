// config and mode: the compatibility level and the mode, global or of one subject.
#include "schema/topic_config.hpp"
#include "tools/console/registry/routes.hpp"

namespace pessoa::console::rest {

namespace {

using registry::store_view;

// Empty for the global setting.
outcome<std::string> owner_of_setting(const call& c) {
  return unqualified(c.names.empty() ? "" : c.names[0]);
}

refusal not_configured(refusal_code code, const std::string& subject, const std::string& setting) {
  return {code, "the subject " + pessoa::quoted(subject) + " has no " + setting
                    + " of its own; defaultToGlobal=true gives the one in force"};
}

outcome<registry::compatibility> store_level(const call& c, const std::string& subject,
                                             std::optional<registry::compatibility> level,
                                             std::optional<bool> validates = {}) {
  return c.store.write(
      [&](const store_view& view) { return registry::decide_config(view.state, subject, level, validates); });
}

outcome<registry::write_mode> store_mode(const call& c, std::optional<registry::write_mode> mode) {
  PESSOA_TRY(const auto subject, owner_of_setting(c));
  PESSOA_TRY(const bool force, flag(c.http, "force"));
  return c.store.write(
      [&](const store_view& view) { return registry::decide_mode(view.state, subject, mode, force); });
}

reply get_level(const call& c) {
  PESSOA_TRY(const auto subject, owner_of_setting(c));
  PESSOA_TRY(const bool inherits, flag(c.http, "defaultToGlobal"));
  return c.store.read([&](const store_view& view) -> reply {
    const auto& own = view.state.subject(subject);
    if (!subject.empty() && !inherits && !own.level && !own.validates)
      return not_configured(refusal_code::compatibility_not_configured, subject, "compatibility level");
    program::json answer{{"compatibilityLevel", to_string(view.state.level_of(subject))}};
    if (own.validates || view.state.subject("").validates)
      answer["validateNewSchemas"] = view.state.validates_new_schemas(subject);
    return program::print(answer);
  });
}

reply put_level(const call& c) {
  PESSOA_TRY(const auto subject, owner_of_setting(c));
  PESSOA_TRY(const auto change, config_in(c.http));
  if (change.level || change.validates) PESSOA_CHECK(store_level(c, subject, change.level, change.validates));
  return program::print(change.answer);
}

reply delete_level(const call& c) {
  PESSOA_TRY(const auto subject, owner_of_setting(c));
  PESSOA_TRY(const auto former, store_level(c, subject, std::nullopt));
  return program::print({{"compatibilityLevel", to_string(former)}});
}

reply get_mode(const call& c) {
  PESSOA_TRY(const auto subject, owner_of_setting(c));
  PESSOA_TRY(const bool inherits, flag(c.http, "defaultToGlobal"));
  return c.store.read([&](const store_view& view) -> reply {
    if (!subject.empty() && !inherits && !view.state.subject(subject).mode)
      return not_configured(refusal_code::mode_not_configured, subject, "mode");
    return program::print({{"mode", to_string(view.state.mode_of(subject))}});
  });
}

reply put_mode(const call& c) {
  PESSOA_TRY(const auto mode, mode_in(c.http));
  PESSOA_CHECK(store_mode(c, mode));
  return program::print({{"mode", to_string(mode)}});
}

reply delete_mode(const call& c) {
  PESSOA_TRY(const auto former, store_mode(c, std::nullopt));
  return program::print({{"mode", to_string(former)}});
}

} // namespace

void add_setting_routes(route_table& routes) {
  for (const auto* path : {"config", "config/{subject}"})
    routes.insert(routes.end(),
                  {{"GET", path, get_level}, {"PUT", path, put_level}, {"DELETE", path, delete_level}});
  for (const auto* path : {"mode", "mode/{subject}"})
    routes.insert(routes.end(),
                  {{"GET", path, get_mode}, {"PUT", path, put_mode}, {"DELETE", path, delete_mode}});
}

} // namespace pessoa::console::rest
