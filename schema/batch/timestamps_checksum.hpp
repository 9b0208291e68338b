// The share of a batch's CRC that is due to the timestamps in its header. A CRC is linear, so the header alone tells it.
#pragma once

#include "schema/batch/record_batch.hpp"

namespace pessoa {

// XOR it with the header's CRC to get that of the same batch with both timestamps and the timestamp type set to 0.
[[nodiscard]] uint32_t timestamps_checksum(const batch_header& header, bool log_append_time);

} // namespace pessoa
