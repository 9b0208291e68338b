// The state behind the GROUP COORDINATOR role: lets protocol::group_coordinator decide, and has coordinator_log load, write
// and read the partition of the offsets topic that its node leads.
//
// While the log does not serve, requests get `overloaded`, and clients retry. The actor ends with the epoch.
#pragma once

#include "actors/coordinator/coordinator_log.hpp"
#include "actors/deadline_timer.hpp"
#include "actors/environment.hpp"
#include "actors/interfaces.hpp"
#include "actors/member/member_monitor.hpp"
#include "actors/routing.hpp"
#include "protocol/group/group_coordinator.hpp"

#include <deque>
#include <map>
#include <optional>
#include <set>

namespace pessoa::actors {

using group_coordinator_options = coordinator_log_options;

// The cluster's topics, as the coordinator's node knows them.
class routed_topics final : public protocol::group_topics {
public:
  void look(const routing_table& routes) { routes_ = routes.load(); }

  [[nodiscard]] int64_t version() const override { return routes_->index.value(); }
  [[nodiscard]] std::optional<topic> find(const std::string& name) const override;
  [[nodiscard]] std::string name_of(const topic_id& id) const override;
  [[nodiscard]] std::string owner_of(const topic_id& id) const override;
  [[nodiscard]] std::vector<std::string> names() const override;
  [[nodiscard]] std::set<std::string> racks_of(const partition_key& partition) const override;
  [[nodiscard]] leader_epoch epoch_of(const partition_key& partition) const override;
  [[nodiscard]] bool is_compacted(const std::string& name) const override;
  [[nodiscard]] int32_t feature_level() const override { return routes_->feature_level; }
  [[nodiscard]] bool has_due_times(const topic_id& id) const override;
  [[nodiscard]] bool may_have_lost_records(const partition_key& partition, offset end) const override;

private:
  std::shared_ptr<const routing_snapshot> routes_ = std::make_shared<const routing_snapshot>();
};

struct group_coordinator_state : private coordinator_log::owner {
  static inline const char* name = "group coordinator";
  using pointer = group_coordinator_actor::stateful_pointer<group_coordinator_state>;

  explicit group_coordinator_state(pointer self_pointer) : self(self_pointer) {}

  void start(group_coordinator_options options);
  void handle(const ptr<group_command>& command);
  void on_member_down(const caf::down_msg& down);
  void receive(const transaction_message& message);
  void on_epoch_found(const protocol::found_epoch& found);
  void on_routes();
  void retire();
  void upkeep();
  void tick();
  void on_log_event(const coordinator_log_event& event);

  // -- for tests and the simulator, between two messages ---
  [[nodiscard]] bool serves() const { return groups_.has_value(); }
  [[nodiscard]] const protocol::group_coordinator& groups() const { return *groups_; }

private:
  table_read load_state() override;
  void drop_state() override;
  std::vector<keyed_record> next_batch(size_t bytes_max) override;
  void on_batch_committed() override;

  void read_groups(protocol::groups_query query);
  void ask_leaders();
  void carry_out();
  void schedule_tick();

  pointer self;
  environment* env_ = nullptr;
  partition_key key_;
  leader_epoch epoch_{0};
  std::optional<transaction_watch::reporter> reporter_;
  std::optional<coordinator_log> log_;
  std::optional<protocol::member_ids> ids_;
  routed_topics topics_;
  std::optional<protocol::group_coordinator> groups_; // while the log serves
  std::set<topic_id> missing_;     // topics of committed offsets that the last upkeep did not find
  bool batch_has_offsets_ = false; // the one that is being written

  protocol::request_id next_id_ = 1;
  std::map<protocol::request_id, ptr<group_command>> open_;
  std::deque<std::pair<instant, responder_ptr<peer::queue_answer>>>
      leader_calls_; // each is awaited until then
  member_monitor members_;
  deadline_timer timer_;
};

} // namespace pessoa::actors
