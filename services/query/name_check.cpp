#include "services/query/name_check.hpp"

#include "client/worker/remedy.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/printable.hpp"
#include "schema/base/shell_word.hpp"

namespace pessoa::query {

sql::query_failure fail_misspelling(const std::string& topic, const sql::misspelling& of) {
  if (of.is_dropped)
    return {ec::invalid_argument,
            joined(of.written, " is no column of topic ", topic, ", and only some of its records have it"),
            joined("if it was renamed, write coalesce(", of.found.empty() ? "NEW_NAME" : of.found, ", ",
                   of.written, "), as ", cited(command_for("topic columns", topic)),
                   " shows; or, if the absent member is meant, also test it with IS NULL")};
  if (of.found.empty())
    return {ec::invalid_argument, joined("no record of ", topic, " has the member ", of.written, of.others),
            "correct the name; or, if the absent member is meant, also test it with IS NULL"};
  return {ec::invalid_argument,
          joined("no record of ", topic, " has the member ", of.written,
                 of.is_described ? ", but its description has " : ", but some have ", of.found),
          joined("write ", of.found, "; or, if the absent member is meant, also test it with IS NULL")};
}

client::result<void> check_columns(const sql::source_plan& source, const client::topic_info& topic) {
  if (topic.owner.empty() || !source.is_table || !source.description || source.description->is_open)
    return {};
  for (const auto& each : source.fields) {
    if (each.from != sql::field::origin::member || each.is_star() || each.is_guess
        || each.use.choice != nullptr)
      continue;
    const auto& name = each.path.front().name;
    if (source.description->find(name) != nullptr) continue;
    return client::with_remedy(
        ec::invalid_config, joined("topic ", topic.name, " has no column ", pessoa::quoted(name)),
        "write one of those that " + cited(command_for("topic columns", topic.name)) + " shows");
  }
  return {};
}

bool is_in_other_branch(const sql::plan& of, size_t source, size_t slot,
                        const std::function<bool(size_t source, size_t slot)>& has_member) {
  const auto* choice = of.sources[source].fields[slot].use.choice;
  for (size_t other = 0; choice != nullptr && other < of.sources.size(); ++other)
    for (size_t i = 0; i < of.sources[other].fields.size(); ++i)
      if (const auto& each = of.sources[other].fields[i];
          (other != source || i != slot) && each.use.choice == choice
          && (each.described != nullptr || has_member(other, i)))
        return true;
  return false;
}

} // namespace pessoa::query
