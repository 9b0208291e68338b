// Draws conclusions from an application's reports and its consumer group. No I/O.
#pragma once

#include "pessoa/admin.hpp"
#include "pessoa/streams/status.hpp"
#include "services/streams/status/application_reports.hpp"

#include <cstddef>
#include <vector>

namespace pessoa::streams {

// The condition `lost` is certain only if the group was described both before and after the reports were read.
application_status judge(const application_reports& reports, const client::group_description& group);
application_status judge_without_reports(size_t workers, const client::error& why);

// The records that remove the reports of former workers, and sum up the counts that no task continues. They keep the topic
// small, and are written after the report of a worker that starts. Requires: the group was described after the reading.
std::vector<client::record> tidy_reports(const application_reports& reports,
                                         const client::group_description& group);

} // namespace pessoa::streams
