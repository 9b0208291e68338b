// A result: the values of the select list, with one JSON object for each star.
#pragma once

#include "services/sql/evaluator/json_paths.hpp"
#include "services/sql/planner/plan.hpp"

namespace pessoa::sql {

// For a plan without a tree. Throws data_error, also for text that is not UTF-8.
values make_result(const plan& of, const row& in);

// With the members of each star in its place.
named_values name_columns(const plan& of, values result);
// The same as a JSON object on one line.
std::string to_json_object(const plan& of, values result);
// That object, or the text of the result AS _value. Throws data_error.
std::string to_record_value(const plan& of, values result);

// Throws data_error if the value has text that JSON cannot carry.
void check_utf8(const value& of, const std::string& name);

} // namespace pessoa::sql
