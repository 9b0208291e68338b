#include "schema/index_settings.hpp"

#include "schema/index_errors.hpp"
#include "schema/internal_topics.hpp"

namespace pessoa {

result<void> check_index_settings(std::string_view name, const std::map<std::string, std::string>& config,
                                  const topic_config& wanted) {
  const auto refuse = [](const auto&... parts) { return error{ec::invalid_config, joined(parts...)}; };
  if (!wanted.is_indexed()) return {};
  if (is_internal_topic(name) || name == schemas_topic)
    return refuse(name, " belongs to the cluster, and cannot have an index");
  if (wanted.index_due && wanted.compacts())
    return refuse("index.due cannot be combined with compaction, which would remove waiting jobs: use "
                  "cleanup.policy=delete");
  for (const auto* local : {"local.retention.ms", "local.retention.bytes"})
    if (const auto found = config.find(local); found != config.end() && !found->second.starts_with('-'))
      return refuse(local,
                    " cannot be combined with an index, which needs all records on the disks: leave it out");
  return {};
}

result<void> check_index_change(std::string_view name, const topic_config& present,
                                const topic_config& wanted, bool adds_partitions) {
  if (present.index_due && !wanted.index_due)
    return error{ec::invalid_config,
                 joined("index.due of topic ", pessoa::quoted(name),
                        " cannot be turned off, because jobs may wait in it: keep index.due=true")};
  if (wanted.index_keys && adds_partitions)
    return error{
        ec::invalid_partitions,
        joined("topic ", pessoa::quoted(name),
               " has index.keys, and with more partitions its keys would not be found: ", copy_remedy)};
  return {};
}

} // namespace pessoa
