// Describes and resets an application from outside, through the client's public calls.
#include "client/worker/topic_access.hpp"
#include "pessoa/streams/run.hpp"
#include "schema/base/result.hpp"
#include "schema/topic_config.hpp"
#include "services/streams/core/backlog_note.hpp"
#include "services/streams/status/judgement.hpp"
#include "services/streams/status/report_reading.hpp"
#include "services/streams/worker/topology_record.hpp"

#include <algorithm>
#include <chrono>

namespace pessoa::streams {

namespace {

error no_application(const std::string& application) {
  return with_remedy(ec::not_found, "there is no stream application " + pessoa::quoted(application),
                     "pessoa streams list shows all applications");
}

// An application that has never joined has no group.
result<client::group_description> fetch_group(const client::admin& admin, const std::string& application) {
  auto group = admin.describe_group(application);
  if (!group && group.error().code == ec::not_found)
    return client::group_description{{application, "Empty", {}}};
  return group;
}

// The worker that has a view's task reads all partitions.
void add_lag(const client::topic_description& input, const client::group_description& group, bool is_view,
             stage_description& stage) {
  for (const auto& each : input.partitions) {
    const client::topic_partition at{input.topic.name, each.partition.index};
    while (stage.tasks.size() <= static_cast<size_t>(at.partition))
      stage.tasks.push_back({static_cast<int32_t>(stage.tasks.size()), {}, {}, 0});
    auto& task = stage.tasks[static_cast<size_t>(at.partition)];
    const auto stored = std::ranges::find(group.offsets, at, &client::group_offset::at);
    const auto position = std::max(each.log_start, stored == group.offsets.end() ? 0 : stored->committed);
    if (each.error) task.lag.reset();
    if (task.lag) *task.lag += std::max<int64_t>(0, each.high_watermark - position);
    if (task.lag && stored != group.offsets.end()) *task.lag += backlog_in(stored->metadata);
    for (const auto& member : group.members)
      if (is_view ? !member.assignment.empty() : std::ranges::contains(member.assignment, at)) {
        task.owner = member.id;
        task.host = member.host;
      }
  }
}

result<application_reports> fetch_reports(const client::cluster& cluster, const std::string& application) {
  constexpr std::chrono::seconds patience{10};
  PESSOA_TRY(const auto home, cluster.topic(topology_topic(application)));
  return read_reports(cluster, {{application, home.id}}, patience).at(application);
}

// A worker joins before it reports, and reports its end before it leaves. So the group is described before the reports are
// read, and again if they name a worker that it lacked.
result<application_status> fetch_status(const client::cluster& cluster, const std::string& application,
                                        const std::string& checksum, client::group_description& group) {
  auto reports = fetch_reports(cluster, application);
  if (!reports) return judge_without_reports(group.members.size(), reports.error());
  // A worker of an earlier release has changed the statement.
  if (reports->statement && !checksum.empty() && reports->statement->checksum != checksum)
    reports->statement->text.clear();
  if (judge(*reports, group).condition == condition::lost) {
    PESSOA_TRY(group, fetch_group(client::admin{cluster}, application));
  }
  return judge(*reports, group);
}

} // namespace

result<topology_record> fetch_record(const client::cluster& cluster, const std::string& application) {
  const client::topic_partition at{topology_topic(application), 0};
  if (!check_topic_name(at.topic)) return no_application(application);
  topology_record recorded;
  const auto read = read_partition(cluster, at, [&](const auto& record) { return recorded.apply(record); });
  if (read) return recorded;
  return read.error().code == ec::unknown_topic ? no_application(application) : read.error();
}

result<application_description> describe(const client::cluster& cluster, const std::string& application) {
  PESSOA_TRY(const auto recorded, fetch_record(cluster, application));
  const client::admin admin{cluster};
  PESSOA_TRY(auto group, fetch_group(admin, application));
  PESSOA_TRY(auto status, fetch_status(cluster, application, recorded.statement, group));
  application_description out{group.group.state, group.members.size(), {}, {}, std::move(status)};
  for (const auto& [inputs, outputs] : recorded.stages) {
    auto& stage = out.stages.emplace_back(stage_description{inputs, outputs, {}});
    for (const auto& topic : inputs) {
      const auto input = admin.describe_topic(topic);
      if (!input && input.error().code != ec::unknown_topic) return input.error();
      if (input) add_lag(*input, group, recorded.is_view(), stage);
    }
  }
  for (const auto& [name, each] : recorded.names)
    out.names.push_back({name, each.describe()});
  return out;
}

// The record goes last: until then, a worker finds that its topics were deleted and refuses to run on half a reset.
result<std::vector<std::string>> reset(const client::cluster& cluster, const std::string& application) {
  const auto recorded = fetch_record(cluster, application);
  if (!recorded && recorded.error().code != ec::not_found) return recorded.error();
  const client::admin admin{cluster};
  PESSOA_TRY(const auto topics, admin.list_topics());
  // A restore from a bucket brings back the offsets and the repartition topics, but not the record.
  const auto is_own = [&](const auto& topic) { return is_internal_topic_of(application, topic.name); };
  if (!recorded && std::ranges::none_of(topics, is_own)) return recorded.error();
  PESSOA_TRY(const auto group, fetch_group(admin, application));
  if (!group.members.empty())
    return with_remedy(ec::invalid_argument,
                       joined("application ", application, " has workers: ", group.members.size()),
                       "stop them first; one that was killed counts until its session has expired");
  std::vector<std::string> deleted;
  for (const auto& topic : topics)
    if (is_own(topic)) {
      PESSOA_CHECK(admin.delete_topic(topic.name));
      deleted.push_back(topic.name);
    }
  if (const auto gone = admin.delete_group(application); !gone && gone.error().code != ec::not_found)
    return gone.error();
  if (recorded) PESSOA_CHECK(admin.delete_topic(deleted.emplace_back(topology_topic(application))));
  return deleted;
}

} // namespace pessoa::streams
