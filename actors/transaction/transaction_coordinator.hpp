// The TRANSACTION COORDINATOR role: lets protocol::transaction_coordinator decide, and has coordinator_log load and write
// the partition of the transactions topic that its node leads.
//
// While the log does not serve, requests get `overloaded`, and clients retry. The actor ends with the epoch.
#pragma once

#include "actors/coordinator/coordinator_log.hpp"
#include "actors/deadline_timer.hpp"
#include "actors/routing.hpp"
#include "protocol/transaction/transaction_coordinator.hpp"

#include <map>
#include <optional>

namespace pessoa::actors {

struct transaction_coordinator_state : private coordinator_log::owner {
  static inline const char* const name = "transaction coordinator";
  using pointer = transaction_coordinator_actor::stateful_pointer<transaction_coordinator_state>;

  explicit transaction_coordinator_state(pointer self_pointer) : self_(self_pointer) {}

  void start(coordinator_log_options options, int32_t partition_count);
  void handle(const ptr<transaction_command>& command);
  void receive(const transaction_message& message);
  void on_routes();
  void on_producer_ids(const producer_ids_arrived& message);
  void on_log_event(const coordinator_log_event& event);
  void upkeep();
  void tick();
  void retire();

private:
  table_read load_state() override;
  void drop_state() override;
  std::vector<keyed_record> next_batch(size_t bytes_max) override;
  void on_batch_committed() override;

  [[nodiscard]] protocol::transaction_context context() const;
  void check_losses();
  void ask_for_producer_ids();
  void carry_out();

  pointer self_;
  environment* env_ = nullptr;
  partition_key key_;
  int32_t partition_count_ = 1;
  leader_epoch epoch_{0};
  std::optional<coordinator_log> log_;
  std::optional<protocol::transaction_coordinator> rules_; // while the log serves

  protocol::request_id next_id_ = 1;
  std::map<protocol::request_id, ptr<transaction_command>> open_;
  bool asking_for_ids_ = false;
  instant ask_again_{}; // after the controller has failed
  deadline_timer timer_;
};

transaction_coordinator_actor::behavior_type
transaction_coordinator(transaction_coordinator_state::pointer self, coordinator_log_options options,
                        int32_t partition_count);

} // namespace pessoa::actors
