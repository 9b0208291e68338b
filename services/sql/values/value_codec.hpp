// Values as bytes, for tables in memory, repartition topics and stored state (docs/internals/formats/streams.md).
//
// The take functions remove what they read from the front. They throw data_error for bytes that no append has written.
#pragma once

#include "services/sql/values/value.hpp"

namespace pessoa::sql {

void append_integer(std::string& out, int64_t number);
void append_bytes(std::string& out, std::string_view bytes);
void append_value(std::string& out, const value& of);
void append_values(std::string& out, const values& all);

int64_t take_integer(std::string_view& in);
// Of append_bytes(). It borrows from the input.
std::string_view take_view(std::string_view& in);
value take_value(std::string_view& in);
// Replaces the content of `out`.
void take_values(std::string_view& in, values& out);

} // namespace pessoa::sql
