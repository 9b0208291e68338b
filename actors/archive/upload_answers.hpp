// The answers to this node's running survey of uploads, until the bucket actor takes them. Thread-safe.
#pragma once

#include "schema/records/upload_messages.hpp"

#include <cstdint>
#include <map>
#include <mutex>
#include <utility>

namespace pessoa::actors {

class upload_answers {
public:
  using by_node = std::map<node_id, peer::uploads_told>;

  // Answers to earlier questions no longer count.
  peer::ask_uploads next_question(uint64_t process) {
    const std::lock_guard lock{mutex_};
    answers_.clear();
    question_ = {process, question_.round + 1};
    return question_;
  }

  void add(node_id from, peer::uploads_told answer) {
    const std::lock_guard lock{mutex_};
    if (answer.asked == question_) answers_[from] = std::move(answer);
  }

  by_node take() {
    const std::lock_guard lock{mutex_};
    return std::exchange(answers_, {});
  }

private:
  std::mutex mutex_;
  peer::ask_uploads question_;
  by_node answers_;
};

} // namespace pessoa::actors
