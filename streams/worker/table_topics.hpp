// The needs of an application that reads tables: the cluster's feature level, and the topics of its rows.
#pragma once

#include "pessoa/streams/settings.hpp"
#include "streams/core/plan.hpp"
#include "streams/worker/client_parts.hpp"

namespace pessoa::streams {

// Error: unsupported_version, below the feature level at which leaders report missed deletions.
routine<void> check_table_support(cluster_access& cluster);

// Warns if retention can delete rows of the table.
void warn_of_retention(const client::topic_info& table, const settings& options);

// Gives the changelog of a stage's rows at least this many partitions, after its input has gained some. The arguments
// outlive the routine.
routine<client::known_topic> grow_changelog(cluster_access& cluster, const stage& of, int32_t partitions,
                                            const settings& options);

} // namespace pessoa::streams
