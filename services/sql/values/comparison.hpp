// Equality and order of values, and their bytes as keys of groups and joins. Results are below, at or above 0.
#pragma once

#include "services/sql/values/value.hpp"

namespace pessoa::sql {

// A total order of typed values. Kinds differ only among sort keys.
int compare(const value& a, const value& b);

// A member as the number, time or text that it sorts as.
value sort_key(const value& member, const types::time_zone& zone);

// The normal spellings: "7.5" for "7.50", and RFC 3339 in UTC. None for other text, also for codes such as "07".
std::optional<std::string_view> normal_number(std::string_view text);
std::optional<std::string> normal_time(std::string_view text, const types::time_zone& zone);
// Times are compared in microseconds, so finer ones have no normal spelling.
bool has_finer_digits(std::string_view time);
// The length of a plain number from its point on.
size_t scale_of(std::string_view number);

// Both require: neither is NULL. Text equals a JSON number only if their keys in a join do, so "007" is not 7.
bool are_equal_members(const value& a, const value& b);
// None if one is empty text and the other is not text. Throws data_error for other kinds that differ.
std::optional<int> compare_members(const value& a, const value& b, const types::time_zone& zone);

// 7, 7.0 and "7" give the same bytes, and two strings only if they are equal or respelt alike. No key is a prefix
// of another.
void append_group_key(std::string& out, const value& of);
// Coarser: "7.0" gives those bytes too. The join's condition tells strings apart.
void append_join_key(std::string& out, const value& of);
// Bytes that sort as the numbers do.
void append_ordered(std::string& out, int64_t number);
// Bytes that sort as compare() does, and are equal for equal values. None are a prefix of others, so inverting them reverses
// the order. They never begin with a zero byte. Requires: not NULL.
void append_sortable(std::string& out, const value& of);
void invert_bytes(std::string& bytes, size_t from);

// A number without zeros at the end of its fraction; any other value as it is.
value normalized(const value& of);

} // namespace pessoa::sql
