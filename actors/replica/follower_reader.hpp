// Serves consumers from a follower's log: carries out the decisions of protocol::follower_reads.
//
// Each read holds the role's loan of the log, so no later role truncates under it. Dropping this object drops the parked
// fetches, which answers them.
#pragma once

#include "actors/environment.hpp"
#include "actors/interfaces.hpp"
#include "actors/log_loan.hpp"
#include "protocol/partition/follower_reads.hpp"

#include <map>
#include <utility>

namespace pessoa::actors {

class follower_reader {
public:
  // `follower` must outlive it.
  follower_reader(environment& env, replica_actor replica, log_loan log,
                  const protocol::partition_follower& follower);

  void fetch(const ptr<fetch_command>& command);
  void abandon(const ptr<fetch_command>& command);
  void appended(byte_view batch) { rules_.appended(batch, follower_.high_watermark()); }
  // After every change of the follower, of the links or of the time.
  void update();

  [[nodiscard]] const protocol::follower_reads& rules() const { return rules_; }
  // Whether it has read the log since the last call.
  bool take_used() { return std::exchange(used_, false); }

private:
  [[nodiscard]] protocol::follower_view view() const;
  void carry_out(protocol::read_effects effects);
  ptr<fetch_command> take(protocol::request_id id);
  void perform(const protocol::read_log& read);
  void perform(const protocol::answer_fetch& answer);

  environment& env_;
  replica_actor replica_;
  log_loan log_;
  const protocol::partition_follower& follower_;
  protocol::follower_reads rules_;
  std::shared_ptr<replica_meter> meter_;
  std::map<protocol::request_id, ptr<fetch_command>> open_;
  protocol::request_id next_id_ = 1;
  bool used_ = false;
};

} // namespace pessoa::actors
