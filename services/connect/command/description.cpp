#include "services/connect/command/description.hpp"

#include "client/scan.hpp"
#include "client/worker/remedy.hpp"
#include "client/worker/topic_access.hpp"
#include "pessoa/consumer.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/topic_config.hpp"
#include "services/connect/runtime/topic_patterns.hpp"

namespace pessoa::connect {

namespace {

// Longer than the transaction of a dead worker stays open.
constexpr std::chrono::seconds transaction_wait_max{30};

struct followed_state {
  std::string topic_id;
  std::optional<client::scan> reader = {};
  stored_state state = {};
};

// A transaction's records can be readable in another topic before they are in this one. So the end is the high watermark.
// A source writes here only just before it commits, so an open transaction ends soon unless its worker has died.
result<void> read_new_records(const client::cluster& cluster, const client::topic_partition& at,
                              followed_state& into) {
  if (!into.reader) {
    PESSOA_TRY(into.reader, client::scan::open(cluster, {.deleted = client::on_deleted::fail,
                                                         .compaction = client::on_compaction::read_past,
                                                         .settings = {{"isolation.level", "read_committed"},
                                                                      {"fetch.max.bytes", "1048576"}},
                                                         .patience = transaction_wait_max}));
  }
  PESSOA_CHECK(into.reader->add_to_end({at}, client::on_open_transaction::wait));
  auto read = into.reader->for_each([&](const auto& record) { return into.state.apply(record); });
  if (read) return {};
  into = {}; // the next call begins again
  if (read.error().code == ec::offset_out_of_range) return unavailable(read.error().message);
  if (read.error().code != ec::timed_out) return read;
  return unavailable("topic " + at.topic + " could not be read to its end; a transaction may be open in it");
}

result<void> follow(const client::cluster& cluster, const std::string& name, followed_state& into) {
  const auto explain = [topic = state_topic_of(name), &name](const error& why) {
    if (why.code != ec::topic_denied) return why;
    return blocked("the cluster's user may not read topic " + topic + ", which has the positions of " + name,
                   "pessoa acl add USER read --topic " + shell_word(topic));
  };
  const auto topic = cluster.topic(state_topic_of(name));
  if (!topic && topic.error().code != ec::unknown_topic) return explain(topic.error());
  if (const auto id = topic ? topic->id : ""; id != into.topic_id) into = {id};
  if (!topic) return {};
  for (const auto& partition : topic->partitions)
    if (const auto read = read_new_records(cluster, {topic->name, partition.index}, into); !read)
      return explain(read.error());
  return {};
}

} // namespace

result<stored_state> read_committed_state(const client::cluster& cluster, const std::string& name) {
  followed_state read;
  PESSOA_CHECK(follow(cluster, name, read));
  return std::move(read.state);
}

position_reader committed_positions(const client::cluster& cluster) {
  return [cluster, known = std::map<std::string, followed_state>{}](
             const std::string& name) mutable -> result<positions> {
    auto& read = known[name];
    PESSOA_CHECK(follow(cluster, name, read));
    return read.state.positions;
  };
}

const client::group_member* description::owner_of(const client::topic_partition& at) const {
  // The member with a sink's state topic runs the partitions that are not assigned.
  for (const auto& wanted : {at, source_tasks == 0 ? client::topic_partition{group.group.id, 0} : at})
    for (const auto& member : group.members)
      if (std::ranges::contains(member.assignment, wanted)) return &member;
  return nullptr;
}

result<description> describe_connector(const client::cluster& cluster, const std::string& name) {
  const auto missing =
      client::with_remedy(ec::not_found, "no connector " + pessoa::quoted(name) + " has run on this cluster",
                          "pessoa connect status lists them");
  if (!is_connector_name(name)) return missing;
  const auto topic = cluster.topic(state_topic_of(name));
  if (!topic) return topic.error().code == ec::unknown_topic ? missing : topic.error();
  description out;
  PESSOA_CHECK(
      read_partition(cluster, {topic->name, 0}, [&](const auto& record) { return out.state.apply(record); }));
  PESSOA_TRY(out.state.topics, expand_patterns(out.state.topics, cluster));
  if (out.state.type.starts_with("source")) out.source_tasks = static_cast<int32_t>(topic->partitions.size());
  auto group = client::admin{cluster}.describe_group(topic->name);
  if (!group && group.error().code != ec::not_found) return group.error();
  if (group) out.group = std::move(*group);
  return out;
}

} // namespace pessoa::connect
