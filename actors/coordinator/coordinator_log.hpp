// The log of a coordinator: one partition of an internal topic that its node leads, and the table that the replica folds it
// into. It loads the coordinator's state, appends its records with acks=all, reads the table and keeps the log short. It does
// not know what the records mean.
//
//   loading ---------> serving       loading: waits until the whole log is committed and in the table, then reads from there
//      ^  \               |
//      |   v              v          any failure, also a write whose result is unknown: memory may be ahead of the log,
//      '-- backing_off <--'          so the coordinator drops its state
//
// It is a part of the coordinator's actor, and lives for one leader epoch. One batch is in flight at a time.
#pragma once

#include "actors/environment.hpp"
#include "actors/interfaces.hpp"
#include "protocol/coordinator/log_shortening.hpp"

#include <functional>
#include <optional>
#include <variant>
#include <vector>

namespace pessoa::actors {

struct coordinator_log_options {
  environment* env = nullptr;
  partition_key key;
  leader_epoch epoch{0};
  leader_actor leader;
  replica_actor replica;
};

class coordinator_log {
public:
  // The coordinator. Its functions must not call flush().
  class owner {
  public:
    virtual ~owner() = default;
    // The read that makes the coordinator's state. The log serves from the moment of its delivery.
    virtual table_read load_state() = 0;
    virtual void drop_state() = 0;
    // The records of the next batch, as whole decisions; empty: there are none.
    virtual std::vector<keyed_record> next_batch(size_t bytes_max) = 0;
    virtual void on_batch_committed() = 0;
  };
  // Any thread. The actor passes the event to on_event().
  using event_sender = std::function<void(ptr<coordinator_log_event>)>;

  coordinator_log(coordinator_log_options options, owner& coordinator, event_sender send);

  void start() { become_loading(); }
  void on_event(const coordinator_log_event& event) const;
  void tick();
  [[nodiscard]] std::optional<instant> next_deadline() const;

  // -- while it serves ---
  // Appends the owner's next batch, unless one is in flight.
  void flush();
  // Reads from a table that has all committed batches. The answer is not delivered after drop_state().
  void read(table_read work);
  // Begins to shorten the log, if most of its records are outdated.
  void upkeep();

private:
  struct backing_off {
    instant until;
  };
  struct loading {
    offset log_start{0}, log_end{0};
    std::optional<instant> retry_at;
  };
  struct serving {
    offset log_start{0}, committed_end{0};
    offset checked_end{0};   // when upkeep last compared the log with the table
    uint64_t new_bytes = 0;  // appended since the last shortening began
    uint64_t kept_bytes = 0; // that it has appended again
    bool writing = false;
    std::optional<protocol::log_shortening> shortening;
    std::optional<instant> delete_at; // the log before the shortening, which is complete
  };

  void become_backing_off(const error& why);
  void become_loading();
  void become_serving();

  void await_commit();
  void send_query(offset end, table_read work);
  void append(const std::vector<keyed_record>& records, bool has_decisions);
  void begin_shortening();
  std::vector<keyed_record> continue_shortening();
  void delete_old_records();
  // A responder whose value comes back to `handle` in the actor, unless the state was dropped meanwhile. An error drops it.
  template <class T, class Handler>
  responder_ptr<T> reply_to(Handler handle);

  coordinator_log_options options_;
  owner& owner_;
  event_sender send_;
  std::variant<backing_off, loading, serving> state_; // changed only by become_*()
  uint64_t attempt_ = 0;                              // rises with each failure
  uint32_t failures_ = 0;                             // since it served
};

} // namespace pessoa::actors
