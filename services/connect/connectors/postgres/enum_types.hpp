// The enum types that a sink creates beside its table, so that a described enum sorts there as it does in the topic.
//
// A type only gains labels, because rows and older records may have the former ones.
#pragma once

#include "services/connect/connectors/postgres/row_layout.hpp"
#include "services/connect/connectors/postgres/table_plan.hpp"

namespace pessoa::connect {

inline constexpr size_t enum_labels_max = 10'000;

struct own_enum {
  std::string name;    // quoted and qualified
  std::string printed; // as in target_table::column::type
  std::vector<std::string> labels = {};
};
using own_enums = std::vector<own_enum>;

// Those in the table's schema.
result<own_enums> find_own_enums(pg_connection& server, const target_table& table);

// Null if the column has another type.
const own_enum* enum_of(const own_enums& all, const target_table::column& column);

// Adds the changes after which a type has the column's labels in their order, and returns that type. `present` is the column's
// type so far; it may be null.
std::string plan_enum(const target_table& table, const row_layout::column& wanted, const own_enum* present,
                      const own_enums& all, std::vector<table_change>& changes);

table_change add_label(const own_enum& to, const std::string& label);

} // namespace pessoa::connect
