// The tables of a PostgreSQL source, as the catalogue has them, and their publication.
#pragma once

#include "connect/connectors/postgres/pg_connection.hpp"

namespace pessoa::connect {

struct captured_table {
  uint32_t id = 0;
  std::string schema, name;
  bool is_partitioned = false;
  std::vector<std::string> columns; // without generated ones, which pgoutput leaves out
  std::vector<std::string> key;
  std::string topic;

  [[nodiscard]] std::string quoted_name() const {
    return quote_identifier(schema) + '.' + quote_identifier(name);
  }
  // Without tables that inherit from it, but with its partitions.
  [[nodiscard]] std::string own_rows() const { return (is_partitioned ? "" : "ONLY ") + quoted_name(); }
  [[nodiscard]] std::string select_all() const;
};

// Error: blocked, with the statement that mends it, for a table whose changes cannot be captured whole or whose publication would
// break the application's updates.
result<std::vector<captured_table>> find_captured_tables(pg_connection& server,
                                                         const std::vector<std::string>& names,
                                                         const std::string& topic_pattern);

std::string create_publication_statement(const std::string& name, const std::vector<captured_table>& tables);
// False if it does not exist. Error: blocked, if it does not publish all changes of these tables.
result<bool> check_publication(pg_connection& server, const std::string& name,
                               const std::vector<captured_table>& tables);
// Error: blocked, if this user could not create it.
result<void> check_may_publish(pg_connection& server, const std::string& name,
                               const std::vector<captured_table>& tables);

} // namespace pessoa::connect
