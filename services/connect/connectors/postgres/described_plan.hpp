// The changes that a table needs to follow a described topic, or a source's table. A sink with `create` adds and widens columns by itself, and blocks for the
// rest. Another sink blocks for all. No I/O.
#pragma once

#include "services/connect/connectors/postgres/enum_types.hpp"

namespace pessoa::connect {

// The fields that records have had beyond their description, as those of an earlier statement of a query do.
struct stray_parts {
  std::set<std::string> fields;
  std::map<std::string, std::set<std::string>> labels; // by column

  // Looks at a JSON object of columns.
  void add(std::string_view object, const row_layout& layout);
};

struct described_topic {
  std::string name;
  const row_layout& layout;
  bool is_table = false;        // it is compacted, and the sink keeps its keys
  bool shares_table = false;    // with another topic of the sink
  bool has_empty_table = false; // known only with `create`, and for a table with a column of JSON
  std::string refill = {};      // how to make the sink write its records again; empty if it has written none
  own_enums enums = {};
  stray_parts strays = {};
};

// Makes the table follow its primary key or unique index with exactly the described key's columns, if it has one.
void follow_described_key(target_table& table, const described_topic& topic);

// Requires: follow_described_key(), unless the table is a copy.
table_plan plan_described_table(const target_table& table, const described_topic& topic,
                                const table_rules& rules);

} // namespace pessoa::connect
