// The needs of an application that reads tables: the topics of its rows and results.
#pragma once

#include "pessoa/streams/settings.hpp"
#include "services/streams/core/plan.hpp"
#include "services/streams/worker/client_parts.hpp"

#include <map>
#include <string>

namespace pessoa::streams {

// Error: invalid_config, if retention can delete rows of the table.
result<void> check_no_retention(const client::topic_info& table);

// Gives the changelog of a stage's rows at least this many partitions, after its input has gained some. The arguments
// outlive the routine.
routine<client::known_topic> grow_changelog(cluster_access& cluster, const stage& of, int32_t partitions,
                                            const settings& options);

// The stage whose rows have their results in this topic; null if there is none.
const stage* rows_behind(const plan& of, const std::string& output);

client::error deleted_table_output(const std::string& name);

// With another number of partitions, a key's next result may not replace its last one. Error: invalid_config.
result<void> check_output_partitions(const client::topic_info& output, int32_t before);

// Ends only with an error: an output was deleted, or check_output_partitions() has refused it.
routine<void> watch_table_outputs(cluster_access& cluster, std::map<std::string, client::topic_info> outputs);

} // namespace pessoa::streams
