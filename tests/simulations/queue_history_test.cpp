// The histories that a retry of dead letters explains, and those that it does not.
#include "simulations/workload/queue_history.hpp"

#include "client/rpc/queue_calls.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;
using namespace pessoa::sim;

namespace {

queue_plan ordered_plan_with_letters() {
  queue_plan out;
  out.topics = {job_topic};
  out.by_key = out.has_letters = true;
  return out;
}

// All its records have one key.
class retry_fixture {
public:
  static job_id id(int64_t offset) { return {{job_topic, 0}, offset}; }

  // Returns when it was asked for.
  queue_moment deliver(int64_t offset) {
    const job_content content{"key", std::to_string(offset)};
    jobs.produced(id(offset).at, content);
    const auto asked = jobs.now();
    jobs.delivered(id(offset), content, 1, asked, jobs.now());
    return asked;
  }
  void finish(int64_t offset, job_verdict says, queue_moment asked) {
    jobs.sent(id(offset), says);
    jobs.confirmed(id(offset), says, asked);
  }
  void accept(int64_t offset) { finish(offset, job_verdict::accept, deliver(offset)); }
  // Both return the letter's offset.
  int64_t kill(int64_t offset) {
    finish(offset, job_verdict::reject, deliver(offset));
    return write_letter(offset);
  }
  int64_t write_letter(int64_t offset) {
    jobs.found_letter(letters_, {{},
                                 {{"__dlq.errors.topic", job_topic},
                                  {"__dlq.errors.partition", "0"},
                                  {"__dlq.errors.offset", std::to_string(offset)},
                                  {"__dlq.errors.group", queue_name},
                                  {"__dlq.errors.message", "Offset rejected by client."}}});
    return letters_++;
  }
  void retry(int64_t offset, int64_t letter,
             client::letter_outcome outcome = client::letter_outcome::retried) {
    jobs.retry_sent(id(offset), letter);
    jobs.retry_answered(id(offset), letter, outcome);
  }
  [[nodiscard]] std::string failed_in_the_end() {
    jobs.check_end();
    return of.failed() ? of.failed()->check : "";
  }

  world of{1};
  history past{of};
  queue_history jobs{of, past, nullptr, ordered_plan_with_letters()};

private:
  int64_t letters_ = 0;
};

} // namespace

TEST_CASE_METHOD(retry_fixture, "a retried record has to end again", "[queue_history]") {
  const auto letter = kill(0);
  jobs.retry_sent(id(0), letter);
  CHECK_FALSE(jobs.unfinished_retry());
  retry(0, letter);
  CHECK(jobs.unfinished_retry());
  if (GENERATE(false, true))
    accept(0);
  else
    kill(0);
  CHECK_FALSE(jobs.unfinished_retry());
  CHECK(failed_in_the_end().empty());
}

TEST_CASE_METHOD(retry_fixture, "a letter explains one return of its record", "[queue_history]") {
  const auto stale = deliver(0);
  const auto letter = kill(0);
  finish(0, job_verdict::accept, stale);
  retry(0, letter);
  CHECK(jobs.unfinished_retry());
  accept(0);
  CHECK(failed_in_the_end().empty());
  retry(0, letter);
  deliver(0);
  CHECK(failed_in_the_end() == queue_history::final_acceptance);
}

TEST_CASE_METHOD(retry_fixture, "a second letter needs a retry and a second death", "[queue_history]") {
  const auto letter = kill(0);
  if (GENERATE(false, true)) retry(0, letter);
  write_letter(0);
  CHECK(failed_in_the_end() == queue_history::letters);
}

TEST_CASE_METHOD(retry_fixture, "the retry of a record in the log is not refused", "[queue_history]") {
  retry(0, kill(0), GENERATE(client::letter_outcome::expired, client::letter_outcome::foreign));
  CHECK(failed_in_the_end() == queue_history::retries);
}

TEST_CASE_METHOD(retry_fixture, "a retried record waits for a later one that is held", "[queue_history]") {
  const auto letter = kill(0);
  const auto asked = deliver(1);
  const auto since = jobs.now();
  retry(0, letter);
  const bool waits = GENERATE(false, true);
  if (!waits) accept(0);
  jobs.held(id(1), since, jobs.now());
  finish(1, job_verdict::accept, asked);
  if (waits) accept(0);
  CHECK(failed_in_the_end() == (waits ? "" : queue_history::order));
}

TEST_CASE_METHOD(retry_fixture, "a later record does not overtake a retried one", "[queue_history]") {
  retry(0, kill(0));
  accept(1);
  accept(0);
  CHECK(failed_in_the_end() == queue_history::order);
}
