// date_trunc and extract, in a time zone. Both take the name of a field, and give no function if there is no such field.
#pragma once

#include "services/sql/values/value.hpp"

#include <functional>

namespace pessoa::sql {

using time_function = std::function<value(int64_t micros)>;

time_function find_truncation(const std::string& field, const types::time_zone& zone);
time_function find_extraction(const std::string& field, const types::time_zone& zone);
// For extract from an interval.
std::function<value(types::interval_value)> find_interval_field(const std::string& field);

} // namespace pessoa::sql
