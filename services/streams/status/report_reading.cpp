#include "services/streams/status/report_reading.hpp"

#include "client/cluster_state.hpp"
#include "client/worker/topic_access.hpp"

#include <iterator>
#include <utility>

namespace pessoa::streams {

namespace {

client::routine<application_reports> read_one_application(client::cluster_access& cluster, std::string topic,
                                                          std::string topology_id) {
  application_reports reports{std::move(topology_id)};
  PESSOA_AWAIT(const auto found, client::find_topic(cluster, topic));
  if (!found && found.error().code == ec::unknown_topic) co_return reports;
  if (!found) co_return found.error();
  const client::record_visitor apply = [&reports](const client::received& record) {
    reports.apply(record);
    return client::result<void>{};
  };
  PESSOA_AWAIT_CHECK(client::read_up_to(cluster, *found, 0, std::nullopt, apply));
  co_return reports;
}

} // namespace

std::map<std::string, client::result<application_reports>>
read_reports(const client::cluster& cluster, const std::map<std::string, std::string>& topology_ids,
             std::chrono::milliseconds patience) {
  const auto& home = *cluster.internals();
  auto config = home.config;
  config.read_committed = false;
  config.fetch_wait = std::chrono::milliseconds{20};
  client::cluster_access access{home.core, std::move(config)};
  std::map<std::string, client::routine<application_reports>> readings;
  for (const auto& [application, id] : topology_ids)
    readings.emplace(application, read_one_application(access, reports_topic(application), id));

  std::map<std::string, client::result<application_reports>> out;
  for (const auto deadline = access.now() + patience; home.begin_call() && access.now() < deadline;
       access.wait()) {
    access.begin_step();
    access.step_within(deadline - access.now());
    for (auto at = readings.begin(); at != readings.end();) {
      const bool has_ended = at->second.poll();
      if (has_ended) out.emplace(at->first, at->second.take());
      at = has_ended ? readings.erase(at) : std::next(at);
    }
    if (readings.empty()) break;
  }
  for (const auto& [application, reading] : readings)
    out.emplace(application, client::error{ec::timed_out, "the leader of topic " + reports_topic(application)
                                                              + " has not answered in time"});
  return out;
}

} // namespace pessoa::streams
