// Gives a restored topic the description of its columns.
#pragma once

#include "services/backup/report.hpp"

namespace pessoa::backup {

// Does nothing once the topic's restore has finished. A cluster below feature level 5 gets a note in place of the description.
client::result<void> restore_columns(const client::admin& admin, const client::topic_info& topic,
                                     const client::published_columns& columns, transfer_report& report);

} // namespace pessoa::backup
