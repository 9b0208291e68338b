// Asks all group coordinators for the reader floors of the partitions that this node is about to compact. One survey runs at a
// time, for many partitions. An answer is from a survey that began after its question. Any thread.
//
// It has no timer: the replicas that wait drive it with poll(). docs/internals/protocols/compaction.md
#pragma once

#include "actors/environment.hpp"
#include "actors/responder.hpp"
#include "schema/records/queue_messages.hpp"

#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

namespace pessoa::actors {

class floor_survey {
public:
  struct answer {
    std::optional<reader_floors> floors; // nullopt: a coordinator has not reported
    instant at;
  };
  struct question;

  // Between two calls of poll(), and at least between two surveys.
  [[nodiscard]] static duration pause(const environment& env);

  // Dropping the result withdraws the question.
  [[nodiscard]] std::shared_ptr<question> ask(const partition_key& partition);
  // nullopt: not yet.
  [[nodiscard]] std::optional<answer> poll(environment& env, const question& asked);

private:
  struct reports;
  struct survey {
    instant begun;
    std::vector<std::shared_ptr<question>> questions = {};
    std::shared_ptr<reports> heard = {};
    std::vector<responder_ptr<peer::queue_answer>> calls = {};
  };

  void begin(environment& env);
  void ask_coordinators(environment& env, size_t count);
  void ask_controller(const environment& env);
  // nullopt: it goes on.
  std::optional<result<floors_by_partition>> outcome(const environment& env);
  void end(environment& env, const result<floors_by_partition>& found);

  static constexpr duration patience_min = std::chrono::seconds{5};

  std::mutex mutex_;
  std::deque<std::weak_ptr<question>> waiting_;
  std::optional<survey> running_;
  instant not_before_ = instant::min();
  duration patience_ =
      patience_min; // doubles with each timeout, because a coordinator may have many offsets to read
  std::optional<instant> failing_since_;
};

} // namespace pessoa::actors
