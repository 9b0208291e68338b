// One look at the catalogue: a source's tables, and the publications that have them. It locks none of the user's tables.
#pragma once

#include "services/connect/connectors/postgres/pg_connection.hpp"
#include "services/connect/connectors/postgres/table_description.hpp"
#include "services/connect/connectors/postgres/table_shape.hpp"

namespace pessoa::connect {

// A column that records have. A domain counts as its base type.
struct column_facts {
  std::string name;
  uint32_t type = 0;
  int32_t modifier = -1;
  std::string type_name; // as format_type() prints it
  bool is_enum = false;
  std::vector<std::string> labels; // in the enum's order
  bool is_not_null = false;
  friend bool operator==(const column_facts&, const column_facts&) = default;
};

struct table_facts {
  // The table, or a partition.
  struct part {
    std::string name; // as SQL needs it
    bool is_logged = true;
    bool has_full_identity = false, has_key_identity = false;
    bool has_large_values = false;
  };
  // A publication that has the table, a partition of it, or an ancestor.
  struct entry {
    std::string publication;
    int32_t level = 0; // 0: the table; below: an ancestor
    bool has_updates = false, has_generated_columns = false;
    bool has_column_list = false, has_row_filter = false;
  };

  std::string given; // in the setting `tables`
  bool exists = false;
  std::string topic;
  table_shape shape;
  table_description description;
  bool is_table = false, is_owned = false;
  bool may_use_schema = false, may_read = false, has_hidden_rows = false;
  bool has_plain_key = false, has_stored_columns = false, has_virtual_columns = false;
  bool has_children = false; // by inheritance
  std::vector<uint32_t> ancestors;
  std::vector<part> parts;
  std::vector<entry> entries;
  std::vector<column_facts> columns;
  std::string money_format; // how the server writes -1234567.891 as money; empty if no column holds that type
  std::string
      spelled_key; // a key column whose equal values can have different texts, such as "code (citext)"

  [[nodiscard]] std::string quoted_name() const {
    return quote_identifier(description.schema) + '.' + quote_identifier(description.name);
  }
  // Without tables that inherit from it, but with its partitions.
  [[nodiscard]] std::string own_rows() const { return (shape.is_partitioned ? "" : "ONLY ") + quoted_name(); }
};

struct publication_facts {
  std::string name;
  bool exists = false;
  bool is_owned = false;
  bool has_all_changes = false, has_generated_columns = false;
  bool has_other_tables = false;
};

struct catalogue {
  std::vector<table_facts> tables;
  publication_facts publication;
  std::string user; // quoted
  bool may_create = false;
  bool checks_generated_columns =
      false; // from version 18, a published table's replica identity may have no unpublished one
  bool has_raw_text = false; // the encoding is SQL_ASCII, which allows any bytes
};

// A source's settings.
struct capture_scope {
  std::vector<std::string> tables;
  std::string topic_pattern;
  std::string name;             // of the slot and the publication
  bool describes_tables = true; // false if an expression changes the rows
};

// For reading the catalogue, a snapshot or the log: without the server's limits on time, which would end each attempt alike.
result<pg_connection> open_for_capture(const pg_login& login, bool replication);

result<catalogue> read_catalogue(pg_connection& server, const capture_scope& scope);

} // namespace pessoa::connect
