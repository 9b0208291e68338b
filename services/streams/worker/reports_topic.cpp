#include "services/streams/worker/reports_topic.hpp"

#include "client/rpc/group_calls.hpp"

#include <utility>

namespace pessoa::streams {

namespace {

// Small segments are compacted soon, so a reader has little to read.
client::new_topic make_reports_topic(const std::string& application, std::optional<int32_t> replicas) {
  return {reports_topic(application),
          1,
          replicas,
          {{"cleanup.policy", "compact"},
           {"segment.bytes", std::to_string(1 << 20)},
           {"max.message.bytes", std::to_string(1 << 20)},
           {"message.timestamp.before.max.ms", std::to_string(INT64_MAX)},
           {"message.timestamp.after.max.ms", std::to_string(INT64_MAX)}}};
}

} // namespace

routine<application_reports> open_reports(cluster_access& cluster, const std::string& application,
                                          const client::topic_info& home, std::optional<int32_t> replicas) {
  PESSOA_AWAIT_TRY(const auto found, ensure_topic(cluster, make_reports_topic(application, replicas)));
  application_reports reports{home.id};
  const client::record_visitor apply = [&reports](const client::received& record) {
    reports.apply(record);
    return result<void>{};
  };
  if (!found.created) PESSOA_AWAIT_CHECK(read_up_to(cluster, found.topic, 0, std::nullopt, apply));
  co_return reports;
}

routine<client::group_description> look_at_group(cluster_access& cluster, const std::string& application) {
  auto asking = cluster.call<client::group_description>(
      [application](client::engine& core) { return client::describe_group(core, application); });
  PESSOA_AWAIT(auto group, std::move(asking));
  if (!group && group.error().code == ec::not_found) co_return client::group_description{};
  co_return group;
}

} // namespace pessoa::streams
