#include "schema/feature_level.hpp"

#include "schema/base/joined.hpp"

namespace pessoa {

error release_too_old(const std::string& who, const std::string& evidence) {
  return {ec::unsupported_version,
          joined(who, " runs a release before 0.6", evidence.empty() ? "" : " (" + evidence + ")", ": ",
                 upgrade_remedy)};
}

error feature_level_missing(const std::vector<node_id>& older_nodes) {
  if (older_nodes.empty())
    return {ec::leader_not_available, "the controller has not finished the upgrade yet"};
  return {ec::unsupported_version,
          "this needs a newer release on all nodes: upgrade " + node_names(older_nodes) + " first"};
}

} // namespace pessoa
