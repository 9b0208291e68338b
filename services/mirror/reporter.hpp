// Commits the reports of all partitions, after it has adopted those that an earlier or a second mirror has left.
#pragma once

#include "services/mirror/mirror_context.hpp"
#include "services/reports/mirror_status.hpp"

namespace pessoa::mirror {

client::result<void> publish_reports(mirror_context& mirror);

// As this mirror would report it now. Requires: the mutex.
[[nodiscard]] reports::mirror_status own_status(const mirror_context& mirror);

// Publishes, and tells the user of changes, until the mirror stops.
void keep_reporting(mirror_context& mirror);

} // namespace pessoa::mirror
