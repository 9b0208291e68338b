// The column types of a source's table, or of a topic's description, in the sink's database.
#pragma once

#include "services/connect/connectors/postgres/table_description.hpp"
#include "services/connect/connectors/postgres/target_table.hpp"
#include "services/types/description.hpp"

namespace pessoa::connect {

// Replaces each type by this server's name for it, or by the fallback if it has no such type. The results may stand in a statement.
// Not within a transaction.
result<table_description> with_local_types(pg_connection& server, table_description described);

// Whether the target stores each value of the source's column unchanged, or else refuses it.
bool keeps_values(const target_table::column& target, const table_description::column& source);

// Whether both are integers or both are strings, and the target has room for every value of the source's column.
bool is_wide_enough(const target_table::column& target, const table_description::column& source);

// A type from a closed list that holds each value of the described one; text for an enum. It has no length and no scale,
// because the topic's older records may have had others.
std::string type_for(const types::data_type& described, bool is_in_key);

// A type that holds the values of both. It is `present` if that is not on the closed list: then a person has chosen it.
std::string common_type(const std::string& present, const std::string& wanted);

} // namespace pessoa::connect
