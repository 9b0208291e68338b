// Applies a statement of `select` to the records of one topic, and watches the names that it reads.
#pragma once

#include "services/connect/runtime/record_conversion.hpp"
#include "services/connect/select/select_statement.hpp"
#include "services/sql/execution/row_reader.hpp"

#include <deque>

namespace pessoa::connect {

class topic_selection {
public:
  explicit topic_selection(select_statement statement);
  // The same statement under another description. It forgets the names that it has met.
  void replace(select_statement statement);

  // With `deletes_unmatched`, a record that fails WHERE becomes a tombstone. Error: invalid_record.
  result<std::optional<key_and_value>> apply(const client::received& record, bool deletes_unmatched);
  // None if the record has no row, or if its key is what fails.
  std::optional<key_and_value> deletion_of_bad(const client::received& record);

  // A name that no record has had, while an applied one has had a similar name; `with_unknown`: or any other.
  [[nodiscard]] std::optional<sql::misspelling> find_misspelling(bool with_unknown) const;
  // Notes the names of a record that is not applied.
  void look_at(const client::received& record);

  notes take_warnings();
  [[nodiscard]] bool has_read_values() const { return has_read_values_; }
  [[nodiscard]] const select_statement& statement() const { return statement_; }

private:
  struct readers {
    explicit readers(const sql::plan& of) : applied(of, 0), ahead(of, 0) {}
    sql::row_reader applied, ahead;
  };

  std::optional<std::string> key_of(client::received record);
  std::optional<key_and_value> deletion_of(const client::received& record);
  std::optional<key_and_value> select(const client::received& record, bool deletes_unmatched);

  select_statement statement_;
  std::deque<readers> readers_; // of the values, and then of the key
  sql::source_row row_;
  bool has_read_values_ = false;
};

} // namespace pessoa::connect
