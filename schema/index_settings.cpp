#include "schema/index_settings.hpp"

#include "schema/index_errors.hpp"
#include "schema/internal_topics.hpp"

#include <sstream>

namespace pessoa {

std::optional<ended_lifetime> ended_lifetime::in(const std::map<std::string, std::string>& stored) {
  const auto found = stored.find(std::string{ended_lifetime_setting});
  if (found == stored.end()) return std::nullopt;
  int64_t age = 0, time = 0;
  if (std::istringstream text{found->second}; !(text >> age >> time)) return std::nullopt;
  return ended_lifetime{age, timestamp{time}};
}

void ended_lifetime::store(std::map<std::string, std::string>& stored) const {
  stored[std::string{ended_lifetime_setting}] = joined(ms, ' ', replaced.value());
}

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

result<void> check_keys_can_expire(const topic_config& present, const topic_config& wanted) {
  const auto is_held_up = [](const topic_config& config) {
    return config.index_due && key_lifetime_ms(config) >= 0;
  };
  if (!is_held_up(wanted) || is_held_up(present)) return {};
  return error{
      ec::invalid_config,
      "index.keys and index.due cannot be combined with a retention.ms, because a waiting job would "
      "keep later keys from expiring: set retention.ms=-1, or keep the jobs in a topic of their own"};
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
