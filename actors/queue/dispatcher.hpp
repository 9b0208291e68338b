// The DISPATCHER role; see actors/interfaces.hpp. It lets protocol::dispatcher decide, runs its tasks, and monitors the
// leaders of its partitions and the member actors of its workers.
//
// It ends when it is retired, or has been idle for long. A request that it has not answered by then fails with not_leader.
#pragma once

#include "actors/deadline_timer.hpp"
#include "actors/interfaces.hpp"
#include "actors/queue/routed_cluster.hpp"
#include "protocol/queue/dispatcher.hpp"

#include <caf/system_messages.hpp>

namespace pessoa::actors {

struct task_finished {
  uint64_t task = 0;
  std::optional<partition_key> partition;
  protocol::task_outcome outcome;
};

struct dispatcher_state {
  static inline const char* name = "dispatcher";
  using pointer = dispatcher_actor::stateful_pointer<dispatcher_state>;

  explicit dispatcher_state(pointer self_pointer) : self(self_pointer) {}

  void start(environment* env, std::string queue);
  void handle(const ptr<worker_command>& command);
  void on_task_finished(const task_finished& finished);
  void on_down(const caf::down_msg& down);
  void on_routes();
  void tick();
  void retire();

private:
  struct open_call {
    responder_ptr<peer::queue_answer> reply;
    instant deadline;
    bool is_for_coordinator = false;
  };

  void begin_step();
  void finish_step();
  void watch_leader(const partition_key& partition);
  void run(const protocol::queue_task& task, protocol::call_node& call);
  void run(const protocol::queue_task& task, const protocol::find_position& wanted);
  void run(const protocol::queue_task& task, const protocol::read_from_log& read);
  void run(const protocol::queue_task& task, const protocol::allocate_producer& wanted);
  void run(const protocol::queue_task& task, const protocol::create_letter_topic& wanted);
  void run(const protocol::queue_task& task, const list_due_jobs& wanted);
  void run(const protocol::queue_task& task, const count_jobs& wanted);
  template <class Answer>
  void ask_index(const protocol::queue_task& task, index_request what);
  // A responder whose value, as `convert` makes it, comes back as the task's outcome.
  template <class T, class Convert>
  responder_ptr<T> reply_to(const protocol::queue_task& task, Convert convert);
  template <class Message>
  void send_to_leader(const protocol::queue_task& task, ptr<Message> message);
  void count_events();
  void publish_trouble();

  pointer self;
  environment* env_ = nullptr;
  std::string queue_;
  uint64_t reader_ = 0; // of the block cache
  routed_cluster cluster_;
  std::optional<protocol::dispatcher> rules_;

  protocol::request_id next_id_ = 1;
  std::map<protocol::request_id, responder_ptr<protocol::worker_answer>> open_;
  std::map<uint64_t, open_call> calls_; // by task
  std::map<partition_key, leader_actor> leaders_;
  std::map<caf::actor_id, partition_key> partitions_by_leader_;
  std::set<caf::actor_id> members_;

  instant next_look_ = {}; // at the calls' deadlines, the trouble, and whether to end
  std::string seen_trouble_, published_trouble_;
  deadline_timer timer_;
};

dispatcher_actor::behavior_type dispatcher(dispatcher_actor::stateful_pointer<dispatcher_state> self,
                                           environment* env, std::string queue);

} // namespace pessoa::actors
