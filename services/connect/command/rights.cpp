// pessoa connect rights
#include "schema/base/joined.hpp"
#include "schema/internal_topics.hpp"
#include "services/connect/command/verbs.hpp"
#include "services/connect/runtime/topic_naming.hpp"
#include "services/program/needed_rights.hpp"

namespace pessoa::connect {

namespace {

result<void> add_rights(const definition& of, program::needed_rights& into) {
  const auto home = state_topic_of(of.name);
  into.add_own(resource_kind::topic, home);
  into.add_own(resource_kind::group, home);
  for (int32_t task = 0; of.is_source() && task < of.tasks; ++task)
    into.add_own(resource_kind::transactional_id, joined(home, '.', task));
  if (of.on_bad_record == bad_record_policy::dead_letter)
    into.add_own(resource_kind::topic, of.dead_letter_topic());
  if (of.uses_schemas) into.add_input(std::string{schemas_topic});
  for (const auto& topic : of.topics)
    into.add_input(topic);

  const auto made = make_connector(of);
  const auto* naming = dynamic_cast<const topic_naming*>(made.get());
  if (naming == nullptr && of.is_source())
    return blocked("the settings of source " + of.name + " do not tell which topics it writes",
                   "give its user the rights by hand: docs/security.md lists them");
  for (const auto& topic : naming != nullptr ? naming->named_topics() : std::vector<std::string>{}) {
    if (of.is_source())
      into.add_output(topic);
    else
      into.add_input(topic);
  }
  return {};
}

} // namespace

result<program::needed_rights> find_rights(const config_file& config) {
  program::needed_rights rights;
  for (const auto& each : config.connectors)
    PESSOA_CHECK(add_rights(*each, rights));
  return rights;
}

} // namespace pessoa::connect
