// The table of a PostgreSQL sink, and the statements that store records in it. Names come from the catalogue; values are parameters.
#pragma once

#include "connect/connectors/postgres/pg_connection.hpp"

namespace pessoa::connect {

struct row_statement {
  std::string sql;
  std::string rows; // its parameter: a JSON array
};

class target_table {
public:
  // Error: blocked, if it is missing or this user may not change it.
  static result<target_table> find(pg_connection& server, const std::string& name);

  // A statement ends where the operation or the fields change, or a key repeats. With rejections, the statements are incomplete.
  std::vector<row_statement> statements_for(const std::vector<client::received>& records,
                                            rejections& refused) const;

  [[nodiscard]] const std::string& schema() const { return schema_; } // quoted
  [[nodiscard]] bool has_key() const { return !key_.empty(); }

private:
  struct column {
    std::string name, type;
    bool is_generated = false;
  };
  struct parsed_row {
    bool deletes = false;
    std::vector<size_t> fields; // columns, in order
    std::string key;
    std::string object;
  };

  [[nodiscard]] result<parsed_row> parse(const client::received& record) const;
  [[nodiscard]] result<std::string> key_object(const client::received& tombstone) const;
  [[nodiscard]] std::string upsert(const std::vector<size_t>& fields) const;
  [[nodiscard]] std::string deletion() const;

  std::string schema_, name_; // quoted
  std::vector<column> columns_;
  std::map<std::string, size_t> index_of_;
  std::vector<size_t> key_;
};

} // namespace pessoa::connect
