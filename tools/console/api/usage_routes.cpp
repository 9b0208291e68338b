// disk and topics/T/groups: answers that are gathered from every topic, or from every group.
#include "pessoa/queue_admin.hpp"
#include "schema/mirror_report.hpp"
#include "services/reports/group_progress.hpp"
#include "tools/console/api/routes.hpp"

namespace pessoa::console {

namespace {

// After it, the answer counts the topics or groups that it lacks.
constexpr std::chrono::seconds gathering_time_max{5};

class gathering_deadline {
public:
  explicit gathering_deadline(const request& of) : request_(of) {}
  [[nodiscard]] bool has_passed() const {
    return *request_.cancelled || std::chrono::steady_clock::now() > at_;
  }

private:
  const request& request_;
  std::chrono::steady_clock::time_point at_ = std::chrono::steady_clock::now() + gathering_time_max;
};

// Only leaders report sizes, so each replica counts with the size of its leader's log.
reply measure_disks(const call& c) {
  PESSOA_TRY(const auto topics, c.caller->topics());
  const gathering_deadline deadline{c.http};
  std::map<int32_t, uint64_t> bytes_by_node;
  size_t unmeasured = 0;
  for (const auto& topic : *topics) {
    // Asking a topic without a leader would use up the time of all others.
    if (deadline.has_passed() || topic.leaderless > 0) {
      unmeasured += topic.partitions;
      continue;
    }
    const auto found = c.admin().describe_topic(topic.name);
    if (!found) {
      unmeasured += found.error().code == ec::unknown_topic ? 0 : topic.partitions;
      continue;
    }
    for (const auto& each : found->partitions) {
      unmeasured += each.error ? 1 : 0;
      for (const auto node : each.partition.replicas)
        bytes_by_node[node] += each.bytes;
    }
  }
  auto nodes = program::json::array();
  for (const auto& [node, bytes] : bytes_by_node)
    nodes.push_back({{"id", node}, {"bytes", bytes}});
  return json_response({{"nodes", std::move(nodes)}, {"unmeasuredPartitions", unmeasured}});
}

// Leaves the members and offsets of that topic.
void narrow_to_topic(client::group_description& group, const std::string& topic) {
  std::erase_if(group.offsets, [&](const auto& each) { return each.at.topic != topic; });
  for (auto& member : group.members)
    std::erase_if(member.assignment, [&](const auto& at) { return at.topic != topic; });
  std::erase_if(group.members, [](const auto& member) { return member.assignment.empty(); });
}

// Adds the queue to `list` if it reads the call's topic. Returns false if that is not known.
bool add_if_queue_of_topic(program::json& list, const call& c, const std::string& name) {
  const auto queue = client::queue_admin{c.caller->cluster}.describe(name);
  if (!queue) return queue.error().code == ec::not_found || queue.error().code == ec::invalid_argument;
  if (std::ranges::any_of(queue->partitions, [&c](const auto& each) { return each.at.topic == c.name(); }))
    list.push_back({{"name", name}});
  return true;
}

reply list_groups_of_topic(const call& c) {
  PESSOA_CHECK(c.caller->cluster.topic(c.name()));
  PESSOA_TRY(const auto all, c.admin().list_groups());
  const gathering_deadline deadline{c.http};
  auto list = program::json::array(), queues = program::json::array();
  size_t unchecked = 0;
  for (const auto& listed : all) {
    if (is_mirror_group(listed.id)) continue;
    auto group = deadline.has_passed() ? client::result<client::group_description>{ec::timed_out, "not asked"}
                                       : c.admin().describe_group(listed.id);
    if (!group) {
      unchecked += group.error().code == ec::not_found ? 0 : 1;
      continue;
    }
    if (listed.protocol_type == "share" && !add_if_queue_of_topic(queues, c, listed.id)) ++unchecked;
    narrow_to_topic(*group, c.name());
    if (group->offsets.empty() && group->members.empty()) continue;
    std::vector<std::string> warnings;
    PESSOA_TRY(const auto offsets,
               reports::measure_progress(c.caller->cluster, *group,
                                         [&](const std::string& text) { warnings.push_back(text); }));
    list.push_back(reports::group_as_json(*group, offsets));
    list.back()["protocolType"] = listed.protocol_type;
    list.back()["warnings"] = warnings;
  }
  return json_response(
      {{"groups", std::move(list)}, {"queues", std::move(queues)}, {"uncheckedGroups", unchecked}});
}

} // namespace

void add_usage_routes(route_table& routes) {
  routes.push_back({"GET", "disk", measure_disks});
  routes.push_back({"GET", "topics/{topic}/groups", list_groups_of_topic});
}

} // namespace pessoa::console
