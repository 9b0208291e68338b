#include "services/program/status.hpp"

namespace pessoa::program {

int status_of(ec code) {
  switch (code) {
  case ec::none:
    return exit_ok;
  case ec::invalid_argument:
  case ec::invalid_topic_name:
  case ec::invalid_config:
  case ec::invalid_replica_assignment:
    return exit_usage;
  case ec::timed_out:
  case ec::node_needed:
    return exit_unhealthy;
  case ec::unknown_topic:
  case ec::unknown_topic_id:
  case ec::unknown_partition:
  case ec::not_found:
  case ec::unknown_node:
    return exit_not_found;
  case ec::denied:
  case ec::topic_denied:
  case ec::group_denied:
  case ec::transactional_id_denied:
    return exit_denied;
  case ec::condition_failed:
    return exit_condition_failed;
  default:
    return exit_failed;
  }
}

} // namespace pessoa::program
