#include "actors/archive/bucket_context.hpp"

#include "schema/base/joined.hpp"

#include <algorithm>

namespace pessoa::actors {

std::string quoted_bucket(std::string_view name) {
  constexpr size_t name_bytes_max = 400;
  return pessoa::quoted(name, name_bytes_max);
}

const node_route* bucket_context::registered() const {
  const auto own = routes->nodes.find(env->self);
  if (own == routes->nodes.end() || own->second.registration.process != env->process) return nullptr;
  return routes->history && !routes->history->terms().empty() ? &own->second : nullptr;
}

std::string bucket_context::other_buckets() const {
  const auto name = store().name();
  std::string out;
  for (const auto& [id, node] : routes->nodes) {
    const auto& bucket = node.registration.bucket;
    if (node.fenced || !bucket || *bucket == name) continue;
    out += joined(out.empty() ? "" : ", ", "node ", id, " has ",
                  bucket->empty() ? "no --bucket" : "--bucket " + quoted_bucket(*bucket));
  }
  return out;
}

protocol::catalog bucket_context::make_catalog(const archive_id& archive) const {
  protocol::catalog out{archive, routes->cluster, routes->history->position_of(routes->index),
                        env->time->wall()};
  out.topics.reserve(routes->by_name.size());
  for (const auto& [name, id] : routes->by_name) {
    const auto& topic = *routes->find(id);
    const auto& ownership = topic.config.ownership;
    out.topics.push_back({id,
                          name,
                          static_cast<int32_t>(topic.partitions.size()),
                          topic.wanted_replicas,
                          topic.chosen,
                          topic.restore.running,
                          topic.restore.mirror,
                          topic.columns,
                          {ownership.settled_owner(), false, ownership.committed_only}});
  }
  return out;
}

void bucket_context::write_catalog(const protocol::catalog& content, object_store::answer<void> done) const {
  store().create(protocol::catalog_key(content.archive, content.position),
                 bytes::take(protocol::encode_catalog(content)),
                 [done = std::move(done)](const result<bool>& created) { done(success_of(created)); });
}

void bucket_context::ask_controller(controller_request request,
                                    responder<controller_outcome>::handler done) const {
  env->ask_controller(std::make_shared<controller_command>(controller_command{
      std::move(request),
      make_responder<controller_outcome>(std::move(done), {ec::shutting_down, "the node is stopping"})}));
}

duration bucket_attempts::pause_max(const bucket_context& context) {
  return std::clamp<duration>(context.env->upkeep_interval, pause_min, std::chrono::seconds{30});
}

void bucket_attempts::begin(const bucket_context& context) {
  running_ = true;
  began_ = context.now();
}

void bucket_attempts::end(const bucket_context& context, const result<void>& outcome) {
  constexpr duration slow_attempt = std::chrono::seconds{10};
  was_slow_ = running_ && context.now() - began_ >= slow_attempt;
  running_ = false;
  failures_ = outcome ? 0 : failures_ + 1;
  failure_ = outcome ? error{} : outcome.error();
  pause_ = outcome ? duration{0} : std::clamp(2 * pause_, pause_min, pause_max(context));
  not_before_ = context.now() + pause_;
}

std::optional<error> bucket_attempts::problem() const {
  const bool needs_person = failure_.code == ec::denied || failure_.code == ec::invalid_config;
  return failures_ > (was_slow_ ? 0 : 1) || needs_person ? std::optional{failure_} : std::nullopt;
}

} // namespace pessoa::actors
