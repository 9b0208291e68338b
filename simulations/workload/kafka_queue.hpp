// The batches that a Kafka producer has for one partition, in their order, with their sequence numbers and repetitions: what
// librdkafka and Kafka's own client do, in its simplest form.
//
// An idempotent batch is sent again, with its number, until it is known to be stored; after anything went wrong nothing more
// is sent until all that is on its way has come back, and then everything again from the first. A batch that is given up
// leaves a hole: then the whole producer settles, takes a new id or epoch, and numbers from 0 what certainly was not stored. Whether the
// rest was stored stays unknown. A plain producer repeats the same way, at the risk of storing twice, or not at all.
//
// In Java's style an idempotent producer does not wait for what is in flight. New batches go to a new leader at once, and a
// batch is sent again as soon as all earlier ones are done, and no sooner.
//
// It tells the history what became of each record, and fails the world when an answer is one that no honest producer may
// hear (checkers "kafka_is_spoken_right", "sequences_hold", "refusals_make_no_gap").
#pragma once

#include "kafka/messages/produce.hpp"
#include "schema/batch/record_batch.hpp"
#include "simulations/workload/history.hpp"
#include "simulations/workload/kafka_style.hpp"

#include <deque>
#include <memory>
#include <set>

namespace pessoa::sim {

struct kafka_batch {
  std::vector<std::string> names; // of the records, in their order
  std::vector<uint8_t> data;
  world_time deadline = 0;
  int32_t sequence = -1; // -1: none yet
  bool in_flight = false;
  bool in_doubt = false;       // a copy of it may be stored, or may still come to be
  size_t session = 0;          // on which it was last sent
  leadership sent_to;          // the node that got it, and the partition's newest epoch at that time
  bool behind_refusal = false; // an earlier batch of that session has to be sent again
  bool first_at_host = false;  // the queue has sent nothing else to that node
  bool overtaken = false;      // a later batch was acknowledged, so this one must be stored
  size_t ordinal = 0;          // how many batches of the queue got a sequence before it
};

struct kafka_queue_options {
  bool idempotent = true;
  bool repeats = true; // of a plain producer: else the first answer counts
  size_t in_flight_max = 1;
  kafka_style style = kafka_style::generic; // of an idempotent producer
};

class kafka_queue {
public:
  using batch_ptr = std::shared_ptr<kafka_batch>;

  kafka_queue(world& of, history& past, place at, kafka_queue_options options)
      : world_(of), history_(past), at_(std::move(at)), options_(options) {}

  // The history knows its records.
  void add(kafka_batch made) { batches_.push_back(std::make_shared<kafka_batch>(std::move(made))); }
  // The next one to be sent now to `host`, stamped for this producer; null: none. It is in flight then.
  batch_ptr next(const batch_identity& as, size_t session, const std::string& host, world_time now);

  // The result of a batch that was in flight. An answer that tells to try again says when: `pause` from now.
  void answered(const batch_ptr& which, const kafka::produce_response::topic::partition& told, world_time now,
                world_time pause);
  void lost(const batch_ptr& which, world_time now, world_time pause);
  // Gives up what has waited too long.
  void expire(world_time now);

  // A number that was given out will never be stored: nothing is sent until the producer has another id.
  [[nodiscard]] bool has_hole() const { return hole_; }
  // A batch was stored under the current id.
  [[nodiscard]] bool has_stored() const { return proven_; }
  // The producer has another id or epoch. Requires: nothing is in flight.
  void begin_again();

  [[nodiscard]] size_t in_flight() const { return in_flight_; }
  [[nodiscard]] size_t open() const; // records without an answer
  [[nodiscard]] const place& at() const { return at_; }

private:
  [[nodiscard]] bool is_java() const { return options_.idempotent && options_.style == kafka_style::java; }
  [[nodiscard]] bool must_wait(const batch_ptr& which, size_t session) const;
  void come_back(const batch_ptr& which);
  void again(world_time when);
  void mark_those_behind(const batch_ptr& refused);
  void stored(const batch_ptr& which, int64_t base);
  void check_not_overtaken(const batch_ptr& refused);
  // Answers its records; a hole is left when its number was given out.
  void give_up(const batch_ptr& which, const client::error& why);
  void out_of_order(const batch_ptr& which, world_time when);
  [[nodiscard]] bool is_first(const batch_ptr& which) const { return batches_.front() == which; }
  [[nodiscard]] std::string name_of(const batch_ptr& which) const;

  world& world_;
  history& history_;
  const place at_;
  const kafka_queue_options options_;
  std::deque<batch_ptr> batches_;
  std::set<std::string> hosts_; // that got a batch
  size_t in_flight_ = 0;
  int32_t next_sequence_ = 0;
  size_t next_ordinal_ = 0;
  size_t stored_on_ = 0;  // the session of the last acknowledgement
  bool proven_ = false;   // the node has stored something under the id: it knows which number is next
  bool settling_ = false; // nothing is sent until all has come back
  bool hole_ = false;
  world_time not_before_ = 0;
};

} // namespace pessoa::sim
