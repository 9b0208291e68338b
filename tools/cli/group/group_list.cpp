// pessoa group list, and what `pessoa queue list` shares with it.
#include "tools/cli/group/group_list.hpp"

#include "services/program/table.hpp"
#include "services/reports/record_counts.hpp"
#include "tools/cli/group/group.hpp"
#include "tools/cli/queue/queue.hpp"
#include "tools/cli/view_check.hpp"

#include <algorithm>

namespace pessoa::cli {

namespace {

std::string groups_as_text(const reports::group_list& list) {
  program::table text{{"id", "state", "protocol", ">members", ">lag"}};
  for (const auto& row : list.rows)
    text.row({row.group.id, row.group.state, row.group.protocol_type, members_text(row), lag_text(row)});
  return text.text();
}

int show_rows(program::console& term, const reports::group_list& list, const list_form& form, bool as_json) {
  const auto has_bound = [](const reports::group_row& row) { return row.lag > 0 && !row.is_lag_exact; };
  if (as_json) {
    auto rows = program::json::array();
    for (const auto& row : list.rows)
      rows.push_back(form.row_as_json(row));
    term.data_line(program::print(rows));
  } else if (!list.rows.empty()) {
    term.write(form.as_text(list));
    term.flush();
    // On stderr, because scripts take each line of the list for a row.
    if (const std::string_view note = reports::upper_bound_note;
        std::any_of(list.rows.begin(), list.rows.end(), has_bound))
      term.say(note.substr(0, note.size() - 1));
  } else if (list.unlisted.empty() && !list.is_filtered) {
    term.say(form.when_empty);
  }
  term.flush();
  for (const auto& gap : reports::describe_gaps(list, form.noun))
    term.warn(gap);
  if (list.unlisted.empty()) return program::exit_ok;
  auto why = list.unlisted.front();
  why.message = std::string{"the list may lack "} + form.noun + "s: " + why.message;
  return program::fail(term, why);
}

} // namespace

std::string members_text(const reports::group_row& row) {
  return row.members ? std::to_string(*row.members) : "?";
}

std::string lag_text(const reports::group_row& row) {
  return row.lag ? reports::count_as_text(*row.lag, row.is_lag_exact) : "?";
}

int show_group_list(program::console& term, const program::connection_options& connection,
                    const list_form& form, bool as_json) {
  auto cluster = program::connect(connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  return show_checked_view(term, *cluster, [&] {
    const auto list = reports::gather_groups(*cluster, {form.only_queues});
    return list ? show_rows(term, *list, form, as_json) : program::fail(term, list.error());
  });
}

int list_consumer_groups(program::console& term, const group_options& o) {
  return show_group_list(
      term, o.connection,
      {"group", false, groups_as_text, reports::group_row_as_json,
       "there are no consumer groups; one is created by pessoa consume TOPIC -g GROUP, or when a "
       "Kafka client subscribes"},
      o.as_json);
}

} // namespace pessoa::cli
