// Reads the groups that the flags of `pessoa streams run` stored until release 0.6, as those of a statement.
// docs/internals/formats/streams.md
#pragma once

#include "services/sql/execution/group.hpp"

namespace pessoa::query {

// Functions throw sql::query_failure if the statement does not fit the state, and std::exception if that is damaged.
class flag_totals {
public:
  // `columns` is the tag of the state, such as "n=count(), cents=sum(value->>'cents')". `of` has a grouping, and outlives this.
  flag_totals(const sql::plan& of, std::string_view columns);

  // `expression` is that of --key; none: the flags grouped by the record's key.
  void check_key(const std::optional<std::string>& expression) const;
  // SQLite has respelt the numbers and booleans that --key gave it, so these keys may not be those of the next records.
  void check_spellings(const std::vector<std::string>& stored_keys) const;

  // The flags kept a key as bytes, without its type.
  [[nodiscard]] sql::values keys_of(const std::string& stored) const;
  sql::group group_of(sql::values keys, std::string_view state);
  // Of a record that waited in the repartition, without its time.
  sql::values input_of(sql::values keys, std::string_view operands);

private:
  struct column {
    std::string name, function, operand;
  };

  [[nodiscard]] sql::value untyped_key(const std::string& stored) const;
  [[nodiscard]] sql::value total_of(size_t total, const sql::value& number) const;
  // For each total of the statement, the column that has it.
  const std::vector<size_t>& match_columns(const sql::values& keys);

  const sql::plan& plan_;
  const sql::grouping_plan& grouping_;
  std::vector<column> columns_;
  std::optional<std::vector<size_t>> matches_;
};

} // namespace pessoa::query
