// The deliveries, acknowledgements and dead letters of one queue, as its clients saw them, and the checkers on them.
//
// Clients do not see everything: an answer may be lost after the queue has counted its delivery, and an acknowledgement
// without an answer may have taken effect. A checker fails only where no such event explains the history.
#pragma once

#include "simulations/workload/transaction_history.hpp"

#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

namespace pessoa::client {
enum class letter_outcome : uint8_t;
struct received;
} // namespace pessoa::client

namespace pessoa::sim {

inline const std::string queue_name = "jobs", job_topic = "q1", letter_topic = "q1.dead";

struct queue_plan {
  std::vector<std::string> topics;
  bool by_key = false, read_committed = false;
  bool has_letters = false, copies = false;
  int32_t delivery_limit = 5, locks_max = 2000;
  world_time lock = 30 * second, backoff = 0;
  world_time pause = 0;       // the mean, between a worker's fetches
  bool loses_tails = false;   // the log may lose acknowledged records, and give their offsets to others
  world_time retry_pause = 0; // the mean, between two retries of the dead letters; 0: there are none

  // No run has time for as many deliveries as this limit allows.
  static constexpr int32_t unreachable_limit = 1000;
  [[nodiscard]] bool may_exhaust() const { return delivery_limit < unreachable_limit; }
};

// Kafka's numbers.
enum class job_verdict : int8_t { accept = 1, release = 2, reject = 3, renew = 4 };

struct job_id {
  place at;
  int64_t offset = 0;
  int32_t epoch = 0; // of its batch where offsets are used again, and else 0
  friend auto operator<=>(const job_id&, const job_id&) = default;
};

// Accept, release or reject.
job_verdict draw_verdict(random_source& random, const queue_plan& plan, const job_id& id);

struct job_content {
  std::optional<std::string> key, value;
  friend bool operator==(const job_content&, const job_content&) = default;
};

job_content content_of(const client::received& record);

struct dead_letter {
  job_content content;
  std::map<std::string, std::string> headers;
};

// Events of all clients have one order, also within one instant of the world's time.
struct queue_moment {
  uint64_t number = 0;
  world_time time = 0;
};

class queue_history {
public:
  static constexpr const char* final_acceptance = "accepted_jobs_stay_done";
  static constexpr const char* final_acceptance_about =
      "a queue does not deliver a record again after it has confirmed its acceptance, but once for each "
      "retried letter";
  static constexpr const char* complete = "queues_lose_nothing";
  static constexpr const char* complete_about =
      "a queue finishes a record only if it was accepted or has died";
  static constexpr const char* answers = "queue_answers_are_exact";
  static constexpr const char* answers_about =
      "the acquired ranges name exactly the records in the answer: as produced, and no more than requested";
  static constexpr const char* order = "queues_keep_key_order";
  static constexpr const char* order_about = "an ordered queue delivers no record while an earlier one with "
                                             "its key is unfinished, or a later one is held";
  static constexpr const char* letters = "dead_letters_are_exact";
  static constexpr const char* letters_about =
      "a record has at most one dead letter for each death, with the right copy, "
      "and only if it was rejected or reached the limit";
  static constexpr const char* retries = "retried_jobs_return";
  static constexpr const char* retries_about =
      "after the retry of its dead letter was confirmed, a record is accepted, dies again or expires";
  static constexpr const char* drains = "queues_drain";
  static constexpr const char* drains_about = "after the faults stop, a queue finishes all its records";

  // `transactions` is null if the queue reads none of their topics.
  queue_history(world& of, const history& past, transaction_history* transactions, queue_plan plan)
      : world_(of), past_(past), transactions_(transactions), plan_(std::move(plan)) {}

  [[nodiscard]] const queue_plan& plan() const { return plan_; }
  queue_moment now() { return {++moments_, world_.now()}; }
  [[nodiscard]] job_id id_of(const place& at, int64_t offset, int32_t batch_epoch) const;

  // A call of the C++ client has ended so. Only a timeout is to be expected.
  void call_failed(const std::string& who, const client::error& why);

  // -- the writer ---
  void produced(const place& to, const job_content& content);

  // -- workers ---
  // The queue has decided on the delivery between the two moments. Only the records of one answer share `answered`.
  void delivered(const job_id& id, const job_content& content, int16_t count, queue_moment asked,
                 queue_moment answered);
  void sent(const job_id& id, job_verdict says);
  // `asked`: as for the delivery that was acknowledged.
  void confirmed(const job_id& id, job_verdict says, queue_moment asked);
  // A worker has had one delivery for so long. Its acceptance named that delivery, and is confirmed.
  void held(const job_id& id, queue_moment from, queue_moment until);
  // The acknowledgement has certainly had no effect.
  void refused(const job_id& id, job_verdict says);
  [[nodiscard]] bool has_accepted() const { return has_accepted_; }
  [[nodiscard]] world_time last_delivery() const { return last_delivery_; }

  // -- dead letters, by their own offsets ---
  // Returns its record, unless its headers are wrong. Each reader tells all letters, in order.
  std::optional<job_id> found_letter(int64_t at, const dead_letter& letter);
  void retry_sent(const job_id& id, int64_t at);
  void retry_answered(const job_id& id, int64_t at, client::letter_outcome outcome);

  // -- the end, after the faults ---
  void found_in_log(const job_id& id, const job_content& content);
  void add_transactional_records();
  // Of each partition: the offset behind the last record that the queue must finish.
  [[nodiscard]] std::map<place, int64_t> ends() const;
  // A record that must have been accepted or have died, and of which the clients know neither.
  [[nodiscard]] std::optional<std::string> unfinished() const;
  // Likewise since the confirmed retry of its last letter.
  [[nodiscard]] std::optional<std::string> unfinished_retry() const;
  // Requires: the queue has drained, and all letters were found.
  void check_end();

private:
  struct delivery {
    queue_moment asked, answered;
    int16_t count = 0;
  };
  struct period {
    queue_moment from, until;
  };
  struct job {
    job_content content;
    bool is_in_log = false;
    std::vector<delivery> deliveries = {};
    int32_t acceptances = 0, rejections = 0;         // that may have taken effect
    std::optional<queue_moment> first_end = {};      // when the first of those was sent
    std::vector<queue_moment> acceptances_sent = {}; // the refused ones too
    std::vector<period> accepted = {}; // from the request for a delivery until its acceptance was confirmed
    int32_t rejected = 0;              // confirmed
    std::optional<period> hold = {};   // as told by held()
  };
  struct known_letter {
    int64_t at = 0;
    dead_letter record;
    // It may put its record back between its first retry and the first answer to one.
    std::optional<queue_moment> sent = {}, answered = {};
    int64_t accepted = 0,
            rejected = 0; // confirmations for its record before `sent`, which cannot end it again
  };
  using job_entry = std::pair<const job_id, job>;

  job& note(const job_id& id, const job_content& content);
  void check_origin(const job_id& id, const job_content& content);
  [[nodiscard]] bool stays(const job_entry& entry) const;
  [[nodiscard]] bool may_be_exhausted(const job_id& id) const;
  [[nodiscard]] bool may_repeat_letters() const;
  [[nodiscard]] std::span<const known_letter> letters_of(const job_id& id) const;
  known_letter& letter_at(const job_id& id, int64_t at);
  [[nodiscard]] bool may_be_retried(const job_id& id, period within) const;
  // Its last letter, if the retry of that is confirmed.
  [[nodiscard]] const known_letter* last_retry(const job_id& id) const;
  void check_letter(const job_entry& entry, const known_letter& letter, const known_letter* previous);
  void check_pair(const job_entry& earlier, const job_entry& later);
  void check_retried_pair(const job_entry& earlier, const job_entry& later);
  void check_order();
  void fail(const char* check, const job_id& id, const std::string& what);

  world& world_;
  const history& past_;
  transaction_history* transactions_;
  const queue_plan plan_;
  std::map<std::string, std::pair<place, job_content>> produced_; // by value
  std::map<job_id, job> jobs_;
  std::map<job_id, std::vector<known_letter>> letters_; // with epoch 0
  uint64_t moments_ = 0;
  world_time last_delivery_ = 0;
  bool has_accepted_ = false;
};

} // namespace pessoa::sim
