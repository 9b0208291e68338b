#include "services/query/column_loss.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/topic_config.hpp"
#include "services/sql/execution/memory_budget.hpp"

namespace pessoa::query {

namespace {

std::string describe_loss(const sql::source_plan& source, const std::set<std::string>& lost) {
  constexpr size_t listed_columns_max = 20;
  std::string names, present;
  for (const auto& each : lost)
    names += (names.empty() ? "" : ", ") + each;
  const auto& columns = source.description->columns;
  for (size_t i = 0; i < std::min(columns.size(), listed_columns_max); ++i)
    present += (i == 0 ? "; it has " : ", ") + pessoa::quoted(columns[i].name);
  return joined("topic ", source.topic, " no longer has the column", lost.size() == 1 ? " " : "s ", names,
                ", which the query reads", present, columns.size() > listed_columns_max ? " and more" : "");
}

// A table's source sends all rows again, whereas a stream keeps the records with the former name.
std::string advise_on_loss(const sql::plan& of, const sql::source_plan& source, const std::string& column,
                           const std::string& application, const std::string& target) {
  auto out = joined("if it was renamed, write ",
                    source.is_table ? "its new name" : "coalesce(NEW_NAME, " + column + ")",
                    " in the statement; if it was dropped, take it out");
  if (of.is_view() || (!of.grouping && !of.stream_join)) return out;
  return joined(out, ". If the new statement does not fit the stored state, start over with: ",
                command_for("streams reset", application, "--yes"), "; ",
                command_for("topic delete", target, "--yes"));
}

} // namespace

client::result<void> report_column_losses(const sql::plan& of, const sql::read_columns& columns,
                                          const std::string& application, const std::string& target,
                                          const std::function<void(const std::string&)>& warn) {
  for (const auto& topic : columns.uncertain_topics)
    warn("topic " + topic
         + " no longer describes all columns that the query reads, so it guesses their types, and would not "
           "notice a rename");
  if (columns.lost.empty()) return {};
  const auto& [index, lost] = *columns.lost.begin();
  const auto& source = of.sources[index];
  return sql::query_failure{ec::invalid_config, describe_loss(source, lost),
                            advise_on_loss(of, source, *lost.begin(), application, target)}
      .why;
}

} // namespace pessoa::query
