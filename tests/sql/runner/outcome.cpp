#include "tests/sql/runner/outcome.hpp"

#include "schema/base/joined.hpp"
#include "services/sql/execution/result_row.hpp"
#include "services/sql/parser/parser.hpp"
#include "services/sql/planner/planner.hpp"

namespace pessoa::sql_cases {

namespace {

client::result<query::planned_query> plan_statement(const line& statement, const memory_topics& topics,
                                                    const settings& given) {
  // A zone gives its notice only once, so each statement has its own.
  sql::plan_options options;
  if (!given.zone.empty()) options.zone = *types::time_zone::find(given.zone);
  PESSOA_TRY(auto parsed, sql::parse_statement(statement.text, options.zone));
  const bool is_continuous = parsed.target.has_value();
  if (!is_continuous) options.now_micros = given.now_micros;
  for (const auto& [name, topic] : topics) {
    if (topic.is_compacted()) options.compacted.insert(name);
    if (topic.description()) options.descriptions[name] = topic.description();
  }
  query::planned_query out;
  PESSOA_TRY(out.plan, sql::make_plan(std::move(parsed), options));
  if (is_continuous) statement.fail("an INSERT that is not refused needs a node");
  for (const auto& source : out.plan->sources) {
    if (!topics.contains(source.topic)) statement.fail("there is no topic " + source.topic);
    out.topics.push_back({.name = source.topic});
  }
  return out;
}

} // namespace

outcome run_statement(const line& statement, const memory_topics& topics, const settings& given) {
  outcome out;
  const auto note = [&out](const auto&... parts) { out.messages.push_back(joined(parts...)); };
  const auto fail = [&](const char* kind, const client::error& why) {
    note(kind, why.message);
    note("try ", why.hint);
    return out;
  };
  const auto planned = plan_statement(statement, topics, given);
  if (!planned) return fail("refused ", planned.error());
  memory_supply supply{topics, *planned};
  sql::memory_budget memory{given.memory_bytes, "or raise --memory"};
  const auto summary = query::run_query(
      supply, *planned, memory, given.skips_bad_records,
      {.emit =
           [&](sql::values row) { out.rows.push_back(sql::to_json_object(*planned->plan, std::move(row))); },
       .say = [&](const std::string& text) { note("notice ", text); },
       .warn = [&](const std::string& text) { note("warning ", text); },
       .check = [](double) { return client::result<void>{}; }});
  if (!summary) return fail("error ", summary.error());
  if (summary->tombstones > 0) note("skipped tombstones: ", summary->tombstones, ';');
  if (summary->bad_records > 0)
    note("skipped bad records: ", summary->bad_records, "; the first in ", summary->first_bad_record);
  return out;
}

} // namespace pessoa::sql_cases
