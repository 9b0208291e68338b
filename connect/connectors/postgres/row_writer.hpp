// Stores records in a target table, and tells which of them it has refused. Names come from the catalogue; values are parameters.
#pragma once

#include "connect/connectors/postgres/target_table.hpp"

namespace pessoa::connect {

struct refusal {
  enum class cause : uint8_t {
    record,
    value, // a data exception
    rounding,
    other_rows,        // a unique index, an exclusion constraint or a foreign key
    missing_value,     // in a column that is NOT NULL
    missing_partition, // of the table
  };
  rejections records; // empty: all are stored
  cause is = cause::record;
  std::string column = {}; // of a missing value, if the server names it
};

class row_writer {
public:
  // Fields in `ignored` need no column.
  row_writer(pg_connection& server, const target_table& table, const std::set<std::string>& ignored,
             bool refuses_rounding)
      : server_(server), table_(table), ignored_(ignored), refuses_rounding_(refuses_rounding) {}

  // Within a transaction, which it commits, or rolls back for a refusal. An error is the destination's fault.
  // The names of the columns that the records have are added to `seen`.
  result<refusal> store(const std::vector<client::received>& records, const std::set<size_t>& left_out,
                        std::set<std::string>& seen);

private:
  struct parsed_row {
    bool deletes = false;
    std::vector<size_t> fields; // columns, in order
    std::string key;
    std::string object;
  };
  struct statement {
    bool deletes = false;
    std::vector<size_t> fields;
    std::vector<size_t> records = {};
    std::string rows = "["; // its parameter: a JSON array
  };

  [[nodiscard]] result<parsed_row> parse(const client::received& record) const;
  [[nodiscard]] result<std::string> key_object(const client::received& tombstone) const;
  std::vector<statement> statements_for(const std::vector<client::received>& records,
                                        const std::set<size_t>& left_out, rejections& refused) const;

  [[nodiscard]] bool may_round(size_t field) const;
  [[nodiscard]] std::string given_rows(const statement& of) const;
  [[nodiscard]] std::string given_values(const statement& of) const;
  [[nodiscard]] std::string given_value(size_t field) const;
  [[nodiscard]] std::string is_exact(size_t field) const;
  [[nodiscard]] std::string same_key() const;
  [[nodiscard]] std::string upsert(const statement& of) const;
  [[nodiscard]] std::string deletion(const statement& of) const;

  result<rejections> execute(const statement& next);
  result<rejections> find_rounded(const statement& done);
  result<rejections> find_unwritten(const statement& done);
  result<rejections> find_undeleted(const statement& done);
  result<refusal> judge(const error& failure, const statement* of);

  pg_connection& server_;
  const target_table& table_;
  const std::set<std::string>& ignored_;
  bool refuses_rounding_;
  bool has_found_rounding_ = false;
};

} // namespace pessoa::connect
