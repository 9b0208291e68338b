// Answers cannot get lost: a request carries a responder, a shared object whose destructor answers.
//
// In CAF 0.17.6 a request parked in an actor that dies is never answered
// (docs/internals/decisions/0001-dependencies.md). So requests are plain sends that carry one of these; its last owner
// ends the wait, by an answer or by its own end.
#pragma once

#include "schema/base/result.hpp"

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <utility>

namespace pessoa::actors {

// An error that is seldom needed. Given a literal, it takes no memory until then.
class lazy_error {
public:
  template <size_t Size>
  lazy_error(ec code, const char (&literal)[Size]) : error_{code, {}}, literal_(literal) {}
  lazy_error(ec code, std::string message) : error_{code, std::move(message)} {}
  lazy_error(error whole) : error_(std::move(whole)) {}

  [[nodiscard]] error take() && {
    if (literal_ != nullptr) error_.message = literal_;
    return std::move(error_);
  }

private:
  error error_;
  const char* literal_ = nullptr;
};

inline lazy_error leader_has_ended() { return {ec::not_leader, "the partition's leader has ended"}; }

// One owner at a time, handed on by message; not for use from two threads at once.
template <class T>
class responder {
public:
  using handler = std::function<void(result<T>)>;

  // `if_dropped` is the answer if the request is dropped: definite ("not_leader") as long as nothing was
  // done.
  responder(handler on_answer, lazy_error if_dropped)
      : handler_(std::move(on_answer)), if_dropped_(std::move(if_dropped)) {}
  responder(const responder&) = delete;
  responder& operator=(const responder&) = delete;
  ~responder() {
    if (!handler_) return;
    if (begun_) if_dropped_ = {ec::unknown_result, "the request was in progress when its leader stopped"};
    answer(std::move(if_dropped_).take());
  }

  // The first answer counts; later ones are ignored.
  void answer(result<T> outcome) {
    if (auto handler = std::exchange(handler_, nullptr)) handler(std::move(outcome));
  }
  // From now on the request may have been done: being dropped means unknown.
  void mark_begun() { begun_ = true; }
  [[nodiscard]] bool answered() const { return !handler_; }

private:
  handler handler_;
  lazy_error if_dropped_;
  bool begun_ = false;
};

template <class T>
using responder_ptr = std::shared_ptr<responder<T>>;

template <class T>
responder_ptr<T> make_responder(typename responder<T>::handler on_answer,
                                lazy_error if_dropped = leader_has_ended()) {
  return std::make_shared<responder<T>>(std::move(on_answer), std::move(if_dropped));
}

} // namespace pessoa::actors
