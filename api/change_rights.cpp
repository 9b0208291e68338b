#include "api/change_rights.hpp"

namespace pessoa::api {

result<void> permit_change(const front& to, const alter_topic_request& request) {
  const bool moves_or_restores = request.replicas != -1 || request.restore_source != 0;
  const bool adds_partitions = request.partitions != -1 || !request.assignment.empty();
  const bool changes_settings = !request.config.empty() || request.replaces_config;
  if (moves_or_restores) PESSOA_CHECK(to.permit(access_operation::alter, resource_kind::cluster));
  if (adds_partitions) PESSOA_CHECK(to.permit(access_operation::alter, resource_kind::topic, request.name));
  // An empty request reveals whether the topic exists, so it needs a right too.
  if (changes_settings || (!moves_or_restores && !adds_partitions))
    return to.permit(access_operation::alter_configs, resource_kind::topic, request.name);
  return {};
}

result<void> permit_change(const front& to, const create_topic_request& request) {
  if (request.restore_source != 0) PESSOA_CHECK(to.permit(access_operation::alter, resource_kind::cluster));
  return to.permit_creation(request.name);
}

result<void> permit_change(const front& to, const operator_request& request) {
  const bool only_asks = std::holds_alternative<check_stop_request>(request)
                         || std::holds_alternative<describe_controller_request>(request);
  return to.permit(only_asks ? access_operation::describe : access_operation::alter, resource_kind::cluster);
}

} // namespace pessoa::api
