#include "services/reports/state_json.hpp"

#include "schema/access/scram.hpp"

namespace pessoa::reports {

namespace {

program::json text_or_null(const std::string& text) {
  return text.empty() || text == "off" ? program::json{} : program::json(text);
}

} // namespace

program::json cluster_as_json(const client::cluster_info& info) {
  program::json nodes = program::json::array();
  for (const auto& n : info.nodes)
    nodes.push_back({{"id", n.id},
                     {"state", n.state},
                     {"rpc", text_or_null(n.rpc)},
                     {"kafka", text_or_null(n.kafka)},
                     {"rack", text_or_null(n.rack)},
                     {"voter", n.voter},
                     {"leaders", n.leaders},
                     {"replicas", n.replicas},
                     {"marks", n.marks}});
  return {{"clusterId", info.cluster_id},
          {"controller", info.controller},
          {"nodes", nodes},
          {"stale", info.controller < 0}};
}

program::json health_as_json(const client::cluster_health& h) {
  return {{"healthy", h.healthy},
          {"reasons", h.reasons},
          {"nodesDown", h.nodes_down},
          {"leaderless", h.leaderless},
          {"underReplicated", h.under_replicated},
          {"belowWanted", h.below_wanted},
          {"notes", h.notes},
          {"underMinIsr", h.under_min_isr},
          {"remedies", h.remedies}};
}

program::json actor_as_json(int32_t node, const client::actor_info& actor) {
  program::json out{{"node", node}, {"role", actor.role}, {"depth", actor.depth}};
  if (actor.partition) {
    out["topic"] = actor.partition->topic;
    out["partition"] = actor.partition->partition;
  }
  if (actor.epoch) out["epoch"] = *actor.epoch;
  if (actor.other_node) out["otherNode"] = *actor.other_node;
  if (actor.role == "member" || actor.role == "dispatcher") out["group"] = actor.group;
  if (actor.role == "member") out["count"] = actor.count;
  return out;
}

program::json event_as_json(const client::node_event& e) {
  auto or_null = [](int32_t number) { return number < 0 ? program::json{} : program::json(number); };
  return {{"time", e.time_ms},
          {"index", e.index},
          {"recordedBy", e.recorded_by},
          {"kind", e.kind},
          {"node", e.node},
          {"topic", e.topic.empty() ? program::json{} : program::json(e.topic)},
          {"partition", or_null(e.partition)},
          {"epoch", or_null(e.epoch)},
          {"records", e.records},
          {"text", e.text}};
}

program::json moves_as_json(const client::move_report& report) {
  auto bytes = [](int64_t count) { return count < 0 ? program::json{} : program::json(count); };
  auto text = [](const std::string& words) { return words.empty() ? program::json{} : program::json(words); };
  program::json moves = program::json::array(), removals = program::json::array(),
                load_moves = program::json::array();
  for (const auto& move : report.moves)
    moves.push_back({{"topic", move.at.topic},
                     {"partition", move.at.partition},
                     {"replicas", move.replicas},
                     {"target", move.target},
                     {"reason", move.reason},
                     {"waitsFor", text(move.waits_for)},
                     {"bytesCopied", bytes(move.bytes_copied)},
                     {"bytesLeft", bytes(move.bytes_left)}});
  for (const auto& removal : report.removals)
    removals.push_back(
        {{"node", removal.node}, {"replicas", removal.replicas}, {"waitsFor", text(removal.waits_for)}});
  for (const auto& move : report.load_moves)
    load_moves.push_back({{"topic", move.at.topic},
                          {"partition", move.at.partition},
                          {"from", move.from},
                          {"to", move.to},
                          {"copies", move.copies},
                          {"time", move.time_ms},
                          {"why", move.why}});
  return {
      {"settled", report.settled()}, {"paused", report.paused}, {"bytesPerSecond", report.bytes_per_second},
      {"total", report.total},       {"moves", moves},          {"removals", removals},
      {"loadMoves", load_moves}};
}

program::json load_as_json(const client::cluster_load& load) {
  const auto figures = [](const client::load_info& of) -> program::json {
    return {{"produced", of.produced},
            {"consumed", of.consumed},
            {"replicated", of.replicated},
            {"storedBytes", of.stored_bytes}};
  };
  program::json nodes = program::json::array(), topics = program::json::array(),
                partitions = program::json::array();
  for (const auto& each : load.nodes)
    nodes.push_back({{"node", each.node},
                     {"load", each.load ? figures(*each.load) : program::json{}},
                     {"freeBytes", each.load ? program::json(each.free_bytes) : program::json{}}});
  for (const auto& each : load.topics)
    topics.push_back({{"topic", each.topic}, {"load", figures(each.load)}});
  for (const auto& each : load.partitions)
    partitions.push_back({{"topic", each.at.topic},
                          {"partition", each.at.partition},
                          {"leader", each.leader},
                          {"load", figures(each.load)},
                          {"tooHeavy", each.is_too_heavy}});
  return {{"nodes", nodes}, {"topics", topics}, {"partitions", partitions}};
}

size_t replicas_of(const client::topic_info& topic) {
  size_t most = 0;
  for (auto& partition : topic.partitions)
    most = std::max(most, partition.replicas.size());
  return most;
}

program::json mirror_mark_as_json(bool is_restoring) { return {{"promoted", !is_restoring}}; }

program::json topic_summary_as_json(const client::topic_info& topic) {
  program::json out{{"name", topic.name},
                    {"id", topic.id},
                    {"partitions", topic.partitions.size()},
                    {"replicas", replicas_of(topic)}};
  if (topic.mirror) out["mirror"] = mirror_mark_as_json(topic.restoring);
  if (!topic.owner.empty()) out["owner"] = topic.owner;
  return out;
}

std::map<std::string, std::string> shown_config(const client::topic_description& found) {
  auto config = found.topic.config;
  if (const auto codec = found.chosen_config->find("compression.type"); codec != found.chosen_config->end())
    config[codec->first] = codec->second;
  return config;
}

program::json topic_as_json(const client::topic_description& found) {
  program::json partitions = program::json::array();
  for (auto& p : found.partitions) {
    partitions.push_back({{"index", p.partition.index},
                          {"leader", p.partition.leader},
                          {"epoch", p.partition.epoch},
                          {"replicas", p.partition.replicas},
                          {"isr", p.partition.isr},
                          {"pinned", p.partition.pinned},
                          {"logStart", p.log_start},
                          {"highWatermark", p.high_watermark},
                          {"logEnd", p.log_end}});
    if (p.local_start > p.log_start) partitions.back()["localStart"] = p.local_start;
  }
  program::json config = program::json::object();
  for (auto& entry : shown_config(found))
    config[entry.first] = entry.second;
  program::json origins = program::json::array();
  for (const auto& [id, cut, ends, stable_ends] : found.topic.origins)
    origins.push_back({{"id", id}, {"cut", cut}, {"ends", ends}, {"stableEnds", stable_ends}});
  program::json out{{"name", found.topic.name},
                    {"id", found.topic.id},
                    {"origins", origins},
                    {"config", config},
                    {"wantedReplicas", found.topic.wanted_replicas},
                    {"committedOnly", found.topic.committed_only},
                    {"partitions", partitions}};
  if (!found.topic.owner.empty()) out["owner"] = found.topic.owner;
  if (found.topic.mirror) out["mirror"] = mirror_mark_as_json(found.topic.restoring);
  return out;
}

program::json transaction_as_json(const client::transaction_info& transaction) {
  return {{"id", transaction.id},
          {"state", transaction.state},
          {"producerId", transaction.producer_id},
          {"producerEpoch", transaction.producer_epoch},
          {"timeoutMs", transaction.timeout.count()},
          {"started", transaction.started_ms ? program::json(*transaction.started_ms) : program::json{}}};
}

program::json rule_as_json(const access_rule& rule) {
  return {{"principal", rule.principal},
          {"permission", rule.deny ? "deny" : "allow"},
          {"operation", name_of(rule.operation)},
          {"resource", name_of(rule.kind)},
          {"name", rule.name},
          {"prefixed", rule.prefixed},
          {"host", rule.host}};
}

program::json quota_as_json(const quota_change& quota) {
  const auto typed = [](const std::optional<std::string>& name) {
    return !name ? program::json() : program::json(name->empty() ? "*" : *name);
  };
  return {{"user", typed(quota.key.user)},
          {"clientId", typed(quota.key.client_id)},
          {"quota", name_of(quota.key.kind)},
          {"rate", quota.rate}};
}

program::json user_as_json(const user_change& user) {
  std::vector<std::string> mechanisms;
  for (const auto digest : scram_digests)
    if (user.verifiers.at(static_cast<size_t>(digest)).value_or(scram_verifier{}).iterations > 0)
      mechanisms.emplace_back(scram_mechanism(digest));
  return {{"name", user.name}, {"admin", user.admin == true}, {"mechanisms", mechanisms}};
}

program::json members_as_json(const client::group_description& group) {
  program::json members = program::json::array();
  for (auto& member : group.members) {
    program::json parts = program::json::array();
    for (auto& part : member.assignment)
      parts.push_back({{"topic", part.topic}, {"partition", part.partition}});
    members.push_back(
        {{"id", member.id}, {"clientId", member.client_id}, {"host", member.host}, {"assignment", parts}});
  }
  return members;
}

program::json group_summary_as_json(const client::group_info& group) {
  return {{"id", group.id}, {"state", group.state}, {"protocolType", group.protocol_type}};
}

} // namespace pessoa::reports
