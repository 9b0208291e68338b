// The SQL for a group of rows. Names come from the catalogue; the values are the parameter $1, or the data of COPY. No I/O.
#pragma once

#include "services/connect/connectors/postgres/row_parser.hpp"

namespace pessoa::connect {

class row_statements {
public:
  // All outlive it.
  row_statements(const target_table& table, const row_parser& parser, const row_group& rows)
      : table_(table), parser_(parser), rows_(rows) {}

  [[nodiscard]] const row_group& rows() const { return rows_; }
  // A JSON array.
  [[nodiscard]] std::string parameter() const;

  // The relation `given`: cN for column N of the table, tN for its text if it may be rounded, and the row's place from 1 on.
  [[nodiscard]] std::string given_rows() const;
  [[nodiscard]] std::string given_values() const;
  // Requires: the field is doubtful.
  [[nodiscard]] std::string is_exact(size_t field) const;
  // Of `target` and `given`.
  [[nodiscard]] std::string same_key() const;

  // It passes over rows that would be rounded, and updates that would change an identity column; they are missing from its count.
  // An existing row gets the defaults of the columns in `replaced` that the records lack. `is_staged`: the rows are those of
  // stage(), and the statement has no parameter.
  [[nodiscard]] std::string upsert(const std::vector<size_t>& replaced, bool is_staged) const;
  [[nodiscard]] std::string deletion() const;

  [[nodiscard]] std::string copy() const;
  // Copies into a temporary table, which lasts until the end of the transaction.
  [[nodiscard]] std::string stage() const;
  [[nodiscard]] std::string unstage() const;
  // None if a value needs the server's conversion from JSON, as an array does. Requires: no field is doubtful.
  [[nodiscard]] std::optional<std::string> copy_data() const;

private:
  [[nodiscard]] std::string column_names() const;
  [[nodiscard]] std::string staged_columns() const;
  [[nodiscard]] std::string staging_table() const;

  const target_table& table_;
  const row_parser& parser_;
  const row_group& rows_;
};

} // namespace pessoa::connect
