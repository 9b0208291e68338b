// The coordinator of all transactional ids in one partition of the transactions topic, for one epoch of that partition.
//
// Pure. It judges by its newest state and tells from committed state: an answer, a grant or a marker waits for the records
// of its own id; a refusal or a repeated answer also for a proof that the epoch lasts. If a batch is refused, or its result
// is unknown, this object is dropped and a new one begins from the log.
//
// Rules: docs/internals/protocols/transactions.md.
#pragma once

#include "protocol/coordinator/record_queue.hpp"
#include "protocol/partition/requests.hpp"
#include "protocol/transaction/transaction_state.hpp"
#include "schema/records/transaction_messages.hpp"

#include <deque>
#include <functional>
#include <map>
#include <set>

namespace pessoa::protocol {

// Blocks as the table does. Errors: those of the table and of decode_transaction_record().
result<std::vector<transaction_log_record>> read_transactions(table_view& table);

struct transaction_coordinator_start {
  partition_id index{0};
  int32_t partition_count = 1;
  leader_epoch epoch{0};
  transaction_settings settings;
  uint64_t next_connection = 0; // of this node
};

// The inputs of each call.
struct transaction_context {
  instant now;
  timestamp wall;
  metadata_index applied{-1};                                                           // on this node
  std::function<bool(const topic_id&)> has_topic = {};                                  // as of `applied`
  std::function<bool(const peer::write_origin&, const std::string& id)> may_write = {}; // likewise
};

class transaction_coordinator {
public:
  using context = transaction_context;
  static constexpr duration wait_max = std::chrono::seconds{5};

  struct reply {
    request_id id = 0;
    result<transaction_answer> answer;
  };
  using output = std::variant<reply, peer::transaction_message>;
  struct totals {
    uint64_t committed = 0, aborted = 0, timed_out = 0;
  };

  transaction_coordinator(transaction_coordinator_start start,
                          const std::vector<transaction_log_record>& records, const context& at);

  // Exactly one reply follows. `connection` rises with each connection of the node. Errors: invalid_argument,
  // invalid_transaction_timeout, producer_fenced, unknown_producer, invalid_transaction_state, not_found, overloaded (a limit,
  // or it has waited for wait_max), disconnected (an older connection: it has to be closed).
  void handle(request_id id, transaction_request request, uint64_t connection, const context& at);
  void receive(const peer::transaction_message& message, const context& at);
  // Leaders or links have changed.
  void resend_markers(const context& at);
  // `checksum` identifies the losses that the cluster has recorded for this partition.
  void handle_losses(uint32_t checksum, const context& at);

  // -- producer ids ---
  [[nodiscard]] bool wants_producer_ids() const { return wants_ids_; }
  void add_producer_ids(producer_id first, int64_t count, const context& at);

  // -- time ---
  void tick(const context& at);
  [[nodiscard]] std::optional<instant> next_deadline() const;
  void expire_ids(const context& at);

  // -- the log, and what may be told ---
  record_queue& log() { return log_; }
  std::vector<output> take_output();
  totals take_totals() { return std::exchange(totals_, {}); }

private:
  struct waiting_request {
    request_id id = 0;
    transaction_request request;
    uint64_t connection = 0;
    instant deadline;
  };
  struct marker_wait { // an answer that waits for acknowledgements
    request_id id = 0;
    producer_identity answer;
    int64_t below = 0;
    std::optional<std::vector<partition_key>> participants;
    instant deadline;
  };
  struct entry {
    transaction_state state;
    uint64_t connection = 0; // the newest that has used the present epoch
    instant last_request;
    uint64_t written = 0; // the decision that its answers wait for
    std::vector<producer_id> producer_ids = {};
    std::vector<marker_wait> waits = {};
    std::optional<instant> timeout_at = {}, note_at = {}, resend_at = {}, due = {};
    duration backoff{};
  };

  struct running_pause {
    instant ends;
    std::optional<instant> answer_by; // while it waits for markers
    [[nodiscard]] instant deadline() const { return answer_by.value_or(ends); }
  };

  // False: it has to wait for producer ids, for earlier markers, or for the end of a pause.
  bool try_request(const waiting_request& asked, const context& at);
  bool perform(const waiting_request& from, const init_transactions& asked, const context& at);
  bool perform(const waiting_request& from, const add_participants& asked, const context& at);
  bool perform(const waiting_request& from, const end_transaction& asked, const context& at);
  bool perform(const waiting_request& from, const force_abort& asked, const context& at);
  bool perform(const waiting_request& from, const describe_transaction& asked, const context& at);
  bool perform(const waiting_request& from, const list_transactions& asked, const context& at);
  bool perform(const waiting_request& from, const pause_commits& asked, const context& at);
  bool perform(const waiting_request& from, const resume_commits& asked, const context& at);
  // True: commits are paused, and the transaction does not time out while this one waits.
  bool defers_commit(const waiting_request& from, entry& of) const;
  // Answers the pauses that wait, if no commit lacks a marker.
  void confirm_pauses();
  void note_stuck_commits();
  std::optional<error> find_stuck_commit();
  void expire_pauses(const context& at);
  [[nodiscard]] result<void> check_init(const init_transactions& asked) const;
  void repeat_end(request_id id, const entry& of, const end_transaction& asked);
  // False: the request was answered, because a newer connection has overtaken it.
  bool is_in_order(const waiting_request& from, entry& of, const producer_identity& sender);
  void retry_waiting(const context& at);

  void grant(const peer::transaction_message& message, const peer::grant_request& asked, const context& at);
  void answer_inquiry(const peer::transaction_message& message, const peer::open_inquiry& asked,
                      const context& at);
  void handle_abort(entry& of, const peer::transaction_message& message, const peer::abort_request& asked,
                    const context& at);
  void acknowledge(entry& of, const partition_key& participant, int64_t number, const context& at);
  void send_markers(entry& of, const context& at);
  void send_markers_to(const entry& of, const partition_key& participant);
  void after_markers(entry& of, marker_wait wait);
  // Answers the requests whose markers are acknowledged.
  void settle(entry& of);

  entry& add_entry(transaction_record record, instant now);
  entry* find(const std::string& id);
  entry* find(producer_id producer);
  void index_producer(entry& of, producer_id producer);
  [[nodiscard]] bool lacks_producer_id(const entry& of);
  void begin(entry& of, const context& at);
  void decide(entry& of, transaction_state::decision how, const context& at);
  // False: it has to wait for a producer id.
  bool fence(entry& of, const context& at);
  void write(entry& of);
  void write_later(entry& of, instant now);
  void tick(entry& of, const context& at);
  void schedule(entry& of);

  void tell(const entry& of, output what) { told_.emplace(of.written, std::move(what)); }
  void tell_proven(output what);
  void refuse(request_id id, error why) { tell_proven(reply{id, std::move(why)}); }
  void answer_now(request_id id, error why) { told_.emplace(0, reply{id, std::move(why)}); }
  [[nodiscard]] peer::transaction_message answer_to(const peer::transaction_message& asked,
                                                    peer::transaction_message::content what) const;

  transaction_coordinator_start start_;
  record_queue log_;
  std::map<std::string, entry> entries_;
  std::map<producer_id, entry*> by_producer_;
  std::set<std::pair<instant, std::string>> due_;
  std::set<std::string> owing_;          // ids with unacknowledged markers
  std::deque<waiting_request> waiting_;  // by deadline
  std::multimap<uint64_t, output> told_; // by the decision that it waits for
  std::map<request_id, running_pause> pauses_;
  std::map<std::string, transaction_marker>
      stuck_commits_; // by id: those that a pause has waited for in vain
  std::deque<producer_id> free_ids_;
  bool wants_ids_ = false;
  uint32_t losses_handled_ = 0;
  totals totals_;
};

} // namespace pessoa::protocol
