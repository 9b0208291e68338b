// One result on its way from the loop to a thread that waits for it. Not installed.
#pragma once

#include "client/runtime.hpp"

namespace pessoa::client {

template <class T>
class answer {
public:
  // Blocks. Once only.
  result<T> get(runtime& in) {
    std::unique_lock lock{mutex_};
    if (!value_)
      in.wait(
          lock, given_, [this] { return value_.has_value(); }, std::nullopt);
    return std::move(*value_);
  }

private:
  template <class>
  friend class answer_slot;

  std::mutex mutex_;
  std::condition_variable given_;
  std::optional<result<T>> value_;
};

// Answers once: with a value, or with shutting_down if no answer can come any more.
template <class T>
class answer_slot {
public:
  answer_slot() = default;
  answer_slot(const answer_slot&) = delete;
  answer_slot& operator=(const answer_slot&) = delete;
  ~answer_slot() {
    if (to_) give({ec::shutting_down, "the cluster's connection was closed"});
  }
  void give(result<T> value) {
    const auto to = std::exchange(to_, nullptr);
    if (!to) return;
    {
      const std::lock_guard lock{to->mutex_};
      to->value_.emplace(std::move(value));
    }
    to->given_.notify_one();
  }
  // Before the slot goes to the loop.
  [[nodiscard]] std::shared_ptr<answer<T>> receiver() const { return to_; }

private:
  std::shared_ptr<answer<T>> to_ = std::make_shared<answer<T>>();
};

} // namespace pessoa::client
