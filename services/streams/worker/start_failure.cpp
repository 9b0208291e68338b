#include "services/streams/worker/start_failure.hpp"

#include "client/cluster_state.hpp"
#include "client/worker/record_writer.hpp"
#include "schema/topic_config.hpp"
#include "services/streams/worker/reports_topic.hpp"
#include "services/streams/worker/topology_record.hpp"

#include <chrono>
#include <utility>
#include <vector>

namespace pessoa::streams {

namespace {

constexpr duration start_report_time_max = std::chrono::seconds{5};

routine<void> write_start_failure(cluster_access& cluster, const std::string& application,
                                  const settings& options, const reported_error& failure) {
  PESSOA_AWAIT_TRY(const auto home, find_topic(cluster, topology_topic(application)));
  if (home.info.restoring) co_return result<void>{};
  // A new topic would be in the way of the rest of the restore.
  if (home.info.restore_source != 0) PESSOA_AWAIT_CHECK(find_topic(cluster, reports_topic(application)));
  // A user may give any topic such a name.
  topology_record recorded;
  const client::record_visitor apply = [&recorded](const auto& record) { return recorded.apply(record); };
  PESSOA_AWAIT_CHECK(read_up_to(cluster, home, 0, std::nullopt, apply));
  if (recorded.names.contains(std::string{reports_name})) co_return result<void>{};

  PESSOA_AWAIT_TRY(const auto reports, open_reports(cluster, application, home.info, options.replicas));
  PESSOA_AWAIT_TRY(const auto group, look_at_group(cluster, application));
  std::vector<client::record> records{reports.error_record(failure)};
  // Beside other workers, the application has not failed.
  if (group.members.empty())
    records.push_back(reports.worker_record({}, worker_report{condition::failed, failure.time_ms, failure}));
  client::record_writer writer{cluster};
  PESSOA_AWAIT_CHECK(writer.write(reports_topic(application), std::move(records)));
  co_return result<void>{};
}

} // namespace

void report_start_failure(const client::cluster& cluster, const std::string& application,
                          const settings& options, const client::error& why) {
  const auto& home = *cluster.internals();
  if (!home.begin_call() || !check_topic_name(reports_topic(application))) return;
  const auto outcome = options.explain_end ? options.explain_end(why) : result<void>{why};
  if (outcome) return;
  auto failure = make_reported_error(outcome.error(), home.core->wall().value());
  failure.ended_worker = failure.at_start = true;
  failure.statement = reported_statement::of(options.statement, {}).text;

  auto config = home.config;
  config.transactional_id.clear();
  config.acks = client::ack_level::all;
  config.fetch_wait = std::chrono::milliseconds{50};
  cluster_access access{home.core, std::move(config)};
  auto writing = write_start_failure(access, application, options, failure);
  for (const auto deadline = access.now() + start_report_time_max; access.now() < deadline; access.wait()) {
    access.begin_step();
    if (!home.begin_call() || writing.poll()) return;
  }
}

} // namespace pessoa::streams
