// The cells of PostgreSQL's arrays, which its source writes as lists, or else as text such as {1,2}.
#pragma once

#include "services/sql/values/value.hpp"
#include "services/types/description.hpp"

#include <span>

namespace pessoa::sql {

// None unless the type is such an array.
std::optional<types::data_type> array_element_type(const types::data_type& described);

// A JSON array, whose elements are spelt as the source spells cells of their type. Throws data_error.
json_tree read_array(const value& cell, const types::data_type& element);
// Subscripts count from 1, unless the array has other bounds. NULL unless they name one element. Throws data_error.
value array_element(const value& cell, const types::data_type& element, std::span<const int64_t> subscripts);

} // namespace pessoa::sql
