#include "services/connect/connectors/postgres/table_plan.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/result.hpp"
#include "services/program/values.hpp"

#include <algorithm>

namespace pessoa::connect {

namespace {

void plan_schema(const target_table& table, const table_rules& rules, table_plan& plan) {
  const auto create = "CREATE SCHEMA IF NOT EXISTS " + table.schema;
  const auto grant = joined("GRANT USAGE ON SCHEMA ", table.schema, " TO ", table.user);
  if (table.schema_exists) {
    if (!table.may_use_schema) plan.require("the user may not use schema " + table.schema, {grant});
  } else if (!rules.creates) {
    plan.require("there is no schema " + table.schema, {create, grant});
  } else if (!table.may_create) {
    plan.require("the user may not create schema " + table.schema, {create + " AUTHORIZATION " + table.user});
  } else {
    plan.changes.push_back({create});
  }
}

void plan_access(const target_table& table, table_plan& plan) {
  auto& problems = plan.report.problems;
  if (!table.may_insert || (table.has_key() && !table.may_change))
    plan.require("the user may not change " + table.name, {grant_changes(table)});
  if (table.policies_refuse_inserts)
    problems.push_back(blocked("row security lets the user write no row to " + table.name,
                               "create a policy for " + table.user + ", or give that role BYPASSRLS"));
  if (table.rule_replaces_inserts)
    problems.push_back(blocked(table.name + " has a rule that replaces inserts or prevents upserts",
                               "drop the rule, or use a trigger"));
  if (table.has_child_tables && !table.has_key())
    problems.push_back(blocked(table.name
                                   + " has child tables and no primary key, so the sink could not tell a row "
                                     "that a trigger has moved from one that it has discarded",
                               "give it a primary key, or use declarative partitions"));
  if (table.key_is_deferrable)
    problems.push_back(blocked("the primary key of " + table.name + " is deferrable, which prevents upserts",
                               "give it a plain primary key"));
}

// No cast, or a value, a domain or a default that does not fit.
bool is_failed_conversion(const std::string& state) {
  return state.starts_with("22") || state.starts_with("23") || state == "42846" || state == "42804";
}

result<void> apply_change(pg_connection& server, const table_change& change, std::vector<std::string>& done) {
  PESSOA_CHECK(server.query("SAVEPOINT change"));
  const auto outcome = server.query(change.statement);
  if (outcome) {
    done.push_back(change.statement);
    if (!change.comments.empty()) PESSOA_CHECK(server.query(program::join(change.comments, "; ")));
    return {};
  }
  const auto state = server.error_state();
  if (!change.otherwise.empty() && is_failed_conversion(state)) {
    PESSOA_CHECK(server.query("ROLLBACK TO change"));
    for (const auto& statement : change.otherwise)
      PESSOA_CHECK(apply_change(server, {statement}, done));
    return {};
  }
  const auto message = change.statement + " has failed: " + outcome.error().message;
  if (state == "57014") return blocked(message, "run that statement yourself");
  const bool lost_race =
      change.statement.starts_with("CREATE") && (state == "23505" || state == "42P06" || state == "42P07");
  return lost_race || outcome.error().code == ec::disconnected ? unavailable(message)
                                                               : blocked(message, outcome.error().hint);
}

} // namespace

std::string column_list(std::vector<std::string> names) {
  for (auto& name : names)
    name = quote_identifier(name);
  return '(' + program::join(names, ", ") + ')';
}

std::string grant_changes(const target_table& table) {
  return joined("GRANT SELECT, INSERT, UPDATE, DELETE ON ", table.name, " TO ", table.user);
}

error view_prevents_type(const target_table& table, const target_table::column& column,
                         const std::string& type) {
  return blocked(joined("column ", quote_identifier(column.name), " of ", table.name, " cannot get type ",
                        type, " while a view or a rule uses it: ", column.views),
                 "drop that view or rule, and create it again when the type has changed");
}

error collects_versions(const target_table& table, const std::string& topic) {
  return blocked(joined("topic ", topic, " is a table whose key has no description, so ", table.name,
                        " would get each version of a row"),
                 joined("give the table a primary key with the columns that identify a row; one of type json "
                        "needs the type jsonb for that; "
                        "or, to keep every version, end select with FROM changes(\"",
                        topic, "\")"));
}

error as_one_error(const check_report& report) {
  std::vector<std::string> messages, remedies;
  for (const auto& problem : report.problems) {
    messages.push_back(problem.message);
    if (!problem.hint.empty()) remedies.push_back(problem.hint);
  }
  if (!report.statements.empty()) remedies.push_back("run: " + program::join(report.statements, "; "));
  return blocked(program::join(messages, "; "), program::join(remedies, "; "));
}

table_plan plan_new_table(const target_table& table, const std::vector<table_change>& creation,
                          const table_rules& rules) {
  table_plan plan;
  plan_schema(table, rules, plan);
  const auto problem = "there is no table " + table.name;
  if (rules.creates) {
    if (table.schema_exists && !table.may_create)
      plan.require("the user may not create tables in schema " + table.schema,
                   {joined("GRANT CREATE ON SCHEMA ", table.schema, " TO ", table.user)});
    plan.changes.insert(plan.changes.end(), creation.begin(), creation.end());
  } else if (creation.empty()) {
    plan.report.problems.push_back(blocked(
        problem, "create it, with a column for each field of the records; for the topic of a "
                 "PostgreSQL source, set source and create instead, and for that of a query, create"));
  } else {
    plan.require(problem + ", and create is not set", {});
    for (const auto& change : creation)
      plan.report.statements.push_back(change.statement);
    plan.report.statements.push_back(grant_changes(table));
  }
  return plan;
}

void table_plan::require(std::string problem, const std::vector<std::string>& statements) {
  report.problems.push_back(blocked(std::move(problem), ""));
  report.statements.insert(report.statements.end(), statements.begin(), statements.end());
}

table_plan plan_table(const target_table& table, const table_rules& rules) {
  if (!table.exists()) return plan_new_table(table, {}, rules);
  table_plan plan;
  plan_schema(table, rules, plan);
  if (!table.is_table) {
    plan.report.problems.push_back(
        blocked("there is no table " + table.name + ": that is a view or another kind of relation",
                "name an ordinary or a partitioned table"));
    return plan;
  }
  plan_access(table, plan);
  if (!table.has_key())
    plan.report.notes.push_back(
        table.name + " has no primary key: records are appended, and tombstones are bad records");
  return plan;
}

// A statement that waits for a lock makes all readers of the table wait too. The time limit is below that of pg_connection.
result<std::vector<std::string>> apply_changes(pg_connection& server, const target_table& table,
                                               const std::vector<table_change>& changes) {
  PESSOA_CHECK(server.query("BEGIN; SET LOCAL lock_timeout = '1s'; SET LOCAL statement_timeout = '50s'"));
  PESSOA_CHECK(
      server.query("SELECT pg_advisory_xact_lock(hashtext('pessoa-connect'), hashtext($1))", {table.name}));
  PESSOA_TRY(const auto now, target_table::find(server, table.place));
  std::vector<std::string> done;
  if (now.version == table.version)
    for (const auto& change : changes)
      PESSOA_CHECK(apply_change(server, change, done));
  PESSOA_CHECK(server.query("COMMIT"));
  return done;
}

} // namespace pessoa::connect
