// The offsets that a place such as -10 or @-1h means.
#pragma once

#include "client/scan.hpp"
#include "services/formats/offset_expression.hpp"

namespace pessoa::reports {

// In the order of `partitions`, whose readable offsets are `logs`. +N and -N count records, which are read for that, and
// stop at the ends of the log. An exact offset is not checked. Errors: those of client::scan.
client::result<std::vector<int64_t>> offsets_of_place(const client::cluster& cluster,
                                                      const formats::place& where,
                                                      const std::vector<client::topic_partition>& partitions,
                                                      const std::vector<client::offset_range>& logs,
                                                      const client::cancel_check& is_cancelled);

} // namespace pessoa::reports
