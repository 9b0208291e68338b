// The cluster, as the node of a queue's dispatcher knows it.
#pragma once

#include "actors/environment.hpp"
#include "actors/routing.hpp"
#include "protocol/queue/effects.hpp"

namespace pessoa::actors {

class routed_cluster final : public protocol::queue_cluster {
public:
  // Takes the newest routes.
  void look(const environment& env);
  // Between messages: a snapshot holds the handles of actors, this one's too.
  void look_away() { routes_ = nullptr; }
  [[nodiscard]] const routing_snapshot& routes() const { return *routes_; }

  [[nodiscard]] metadata_index index() const override { return routes_->index; }
  [[nodiscard]] leadership find(const partition_key& partition) const override;
  [[nodiscard]] offset log_start(const partition_key& partition) const override;
  [[nodiscard]] std::string name_of(const topic_id& topic) const override;
  [[nodiscard]] bool has_due_times(const topic_id& topic) const override;
  [[nodiscard]] bool serves_committed_only(const topic_id& topic) const override;
  [[nodiscard]] const protocol::access_state& access() const override { return *routes_->access; }
  [[nodiscard]] int32_t feature_level() const override { return routes_->feature_level; }
  [[nodiscard]] result<topic_id> dead_letter_target(const std::string& name) const override;

private:
  const environment* env_ = nullptr;
  std::shared_ptr<const routing_snapshot> routes_;
};

} // namespace pessoa::actors
