// The stream application of a continuous query that begins with a table, and stores its rows.
//
// The library stores each row with its contribution, and sends on the differences. This class reads a row's columns,
// computes its contribution, and keeps the groups. docs/internals/protocols/tables.md has the rules.
#pragma once

#include "services/query/query_topology.hpp"
#include "services/sql/execution/retractable_group.hpp"

namespace pessoa::query {

class table_topology final : public query_topology {
public:
  // Requires: the first source is a table; `tables` reports its changes. `statement` is the text of the plan.
  table_topology(const sql::plan& of, const std::string& statement, const std::string& application,
                 const std::string& target, followed_tables* tables, stream_schemas& schemas);

  // Once, for an aggregate that has met a row of the PostgreSQL source.
  std::optional<std::string> take_notice() override;

private:
  bool read(const client::received& record, std::string& columns);
  const sql::source_row& decode(const streams::detail::stored_row& row);
  void contribute(const streams::detail::stored_row& row, streams::detail::contribution& out);
  void add_result(const sql::source_row& row, streams::detail::contribution& out);
  void add_group_items(const sql::source_row& row, streams::detail::contribution& out);
  streams::detail::group_node make_groups();
  void compute_result(const sql::retractable_group& group, sql::value_entries& entries,
                      streams::detail::group_result& out) const;

  sql::source_row stored_row_;
  std::vector<uint64_t> lookups_; // of the row in hand
  bool has_captured_rows_ = false, has_given_notice_ = false;
};

} // namespace pessoa::query
