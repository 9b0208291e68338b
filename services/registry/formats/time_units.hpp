// Tells by its size whether a number is a time in another unit than its schema's.
#pragma once

#include "schema/base/result.hpp"
#include "schema/remedy_wording.hpp"

#include <cstdint>

namespace pessoa::registry {

// `scale` is 0 for seconds, 3 for milliseconds, and so on. Error of all: invalid_record, with both units.
result<void> check_timestamp_unit(int64_t count, int32_t scale, remedy_wording wording);
result<void> check_time_of_day_unit(int64_t count, int32_t scale, remedy_wording wording);
result<void> check_date_unit(int64_t days, remedy_wording wording);

} // namespace pessoa::registry
