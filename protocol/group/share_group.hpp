// One queue at its coordinator: its settings, its members, and the claim and progress of each partition. The dispatchers
// decide about records; this only keeps what the newest claim stores (docs/internals/protocols/queues.md).
//
// Pure, like consumer_group.hpp. A queue stays in memory, and never expires.
#pragma once

#include "protocol/group/share_members.hpp"

namespace pessoa::protocol {

class share_group {
public:
  explicit share_group(const std::string& id) : header_{id} {}

  // -- from the table ---
  void apply(const group_record& record);
  // A new coordinator begins, which has not heard of the workers yet.
  void begin(instant now);

  // -- requests; each is answered once ---
  // A request that is refused, or only asks, leaves a new queue blank.
  void handle(request_id id, const share_request& asked, const group_context& at);
  // Leaves it blank, unless it is in use.
  void remove(request_id id, const group_context& at);
  void clean_up(const std::set<topic_id>& deleted, const group_context& at);

  // -- facts ---
  // It has no records: to a client it does not exist.
  [[nodiscard]] bool is_blank() const { return !is_logged_; }
  [[nodiscard]] std::set<topic_id> topics() const;
  // Adds its oldest unfinished job in each of these partitions that it reads: offset 0 where it has not begun.
  void add_floors(const std::set<partition_key>& partitions, const group_topics& known,
                  floors_by_partition& floors) const;
  group_description describe(const group_context& at);
  groups_listed::group listed(instant now);

private:
  struct reported_workers {
    int32_t count = 0;
    instant at = {};
  };

  void perform(request_id id, const share_heartbeat& asked, const group_context& at);
  void perform(request_id id, const describe_queue& asked, const group_context& at);
  void perform(request_id id, const open_queue& asked, const group_context& at);
  void perform(request_id id, const seek_queue& asked, const group_context& at);
  void perform(request_id id, const forget_queue_topics& asked, const group_context& at);
  void perform(request_id id, const peer::queue_request& asked, const group_context& at);
  void claim(request_id id, const peer::claim_partition& asked, const group_context& at);
  void store(request_id id, const peer::store_progress& asked, const group_context& at);
  void report(request_id id, const peer::report_workers& asked, const group_context& at);
  void configure(request_id id, const peer::configure_queue& asked, const group_context& at);

  [[nodiscard]] result<share_settings> changed_settings(const peer::configure_queue& asked,
                                                        const group_topics& topics) const;
  // Errors: overloaded (`asked` lacks letters), and those of revive_letters().
  [[nodiscard]] result<queue_progress> progress_after_seek(const partition_key& key, const seek_queue& asked,
                                                           const group_context& at) const;
  void complete_stored_settings(const group_context& at);
  [[nodiscard]] std::set<std::string> topic_names(const group_topics& topics) const;
  [[nodiscard]] bool is_dead_letter_topic(const std::string& name) const;
  // Null: that claim has ended.
  progress_changed* find_claimed(const peer::claimed_progress& claimed);
  // The most that a node has reported, or the members.
  int32_t count_workers(instant now);
  group_error check_unused(instant now);
  void log_header(const group_context& at);
  void forget(const std::set<topic_id>& topics, const group_context& at);

  queue_changed header_;
  bool is_logged_ = false, may_lack_settings_ = false;
  std::map<partition_key, progress_changed> progress_;
  std::set<partition_key> ahead_; // at the last clean-up, their claims had a later epoch than the metadata
  share_members members_;
  std::map<node_id, reported_workers> workers_;
  instant workers_known_at_ = instant::min();
};

} // namespace pessoa::protocol
