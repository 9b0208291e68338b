#include "schema/topic_ownership.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/topic_config.hpp"

namespace pessoa {

namespace {

bool is_source_owner(std::string_view owner) { return owner.starts_with(source_owner_prefix); }

std::string_view name_in_owner(std::string_view owner) { return owner.substr(owner.find(' ') + 1); }

} // namespace

result<void> check_owner(std::string_view owner) {
  if ((is_source_owner(owner) || owner.starts_with(query_owner_prefix))
      && check_topic_name(name_in_owner(owner)))
    return {};
  return error{ec::invalid_argument,
               joined(pessoa::quoted(owner), " is no owner: write 'source NAME' or 'query NAME', with a name "
                                             "of letters, digits, '.', '_' and '-'")};
}

bool is_transactional_id_of(std::string_view owner, std::string_view id) {
  const auto prefix = joined(is_source_owner(owner) ? "connect." : "", name_in_owner(owner), '.');
  if (!id.starts_with(prefix)) return false;
  // A source's id goes on with the task's number, and a query's with a topic and its partition.
  const auto task = id.substr(prefix.size());
  const auto dot = task.rfind('.');
  const bool names_topic = dot != std::string_view::npos;
  const auto number = names_topic ? task.substr(dot + 1) : task;
  return names_topic != is_source_owner(owner) && !number.empty()
         && number.find_first_not_of("0123456789") == std::string_view::npos;
}

std::string hand_over_command(std::string_view topic, std::string_view owner) {
  if (owner.empty()) return command_for("topic owner", topic, "--clear");
  return command_for("topic owner", topic, is_source_owner(owner) ? "--source" : "--query",
                     name_in_owner(owner));
}

error owned_by(std::string_view topic, std::string_view owner) {
  return {ec::topic_owned, joined("topic ", pessoa::quoted(topic), " belongs to ", owner,
                                  ", and takes no records from others: write to another topic",
                                  is_source_owner(owner) ? ", or give the source shared = true" : "",
                                  "; if the owner is no longer in use, run: ", hand_over_command(topic, ""))};
}

} // namespace pessoa
