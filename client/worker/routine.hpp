// Coroutines that advance only when they are polled: a worker's step() never waits, and its protocols still read from top to
// bottom.
//
// A routine awaits anything with poll() and take(), another routine too. Destroying it cancels it. Only named objects can be
// awaited, because g++ 12 mishandles temporaries in co_await expressions.
#pragma once

#include "pessoa/error.hpp"
#include "schema/base/result.hpp"

#include <coroutine>
#include <functional>
#include <optional>

namespace pessoa::client {

template <class T>
class [[nodiscard]] routine {
public:
  struct promise_type {
    template <class Pollable>
    struct awaiter {
      Pollable& awaited;
      promise_type& promise;
      bool await_ready() { return awaited.poll(); }
      void await_suspend(std::coroutine_handle<>) {
        promise.can_resume = [target = &awaited] { return target->poll(); };
      }
      auto await_resume() { return awaited.take(); }
    };

    routine get_return_object() { return routine{std::coroutine_handle<promise_type>::from_promise(*this)}; }
    std::suspend_always initial_suspend() { return {}; }
    std::suspend_always final_suspend() noexcept { return {}; }
    void return_value(result<T> value) { outcome.emplace(std::move(value)); }
    void unhandled_exception() { throw; }
    template <class Pollable>
    awaiter<Pollable> await_transform(Pollable& awaited) {
      return {awaited, *this};
    }

    std::function<bool()> can_resume;
    std::optional<result<T>> outcome;
  };

  routine(routine&& other) noexcept : handle_(std::exchange(other.handle_, {})) {}
  routine& operator=(routine&&) = delete;
  ~routine() {
    if (handle_) handle_.destroy();
  }

  // True when it has ended.
  bool poll() {
    if (auto& promise = handle_.promise(); !handle_.done() && (!promise.can_resume || promise.can_resume()))
      handle_.resume();
    return handle_.done();
  }
  // Requires: poll() was true.
  result<T> take() { return std::move(*handle_.promise().outcome); }

private:
  explicit routine(std::coroutine_handle<promise_type> handle) : handle_(handle) {}
  std::coroutine_handle<promise_type> handle_;
};

} // namespace pessoa::client

// As PESSOA_TRY and PESSOA_CHECK, in a routine.
#define PESSOA_CO_TRY_(tmp, decl, ...)                                                                       \
  auto tmp = (__VA_ARGS__);                                                                                  \
  if (!tmp.ok()) co_return tmp.error();                                                                      \
  decl = std::move(tmp).value()
#define PESSOA_CO_TRY(decl, ...) PESSOA_CO_TRY_(PESSOA_JOIN(try_, __LINE__), decl, __VA_ARGS__)
#define PESSOA_CO_CHECK(...)                                                                                 \
  do {                                                                                                       \
    const auto checked_ = (__VA_ARGS__);                                                                     \
    if (!checked_.ok()) co_return checked_.error();                                                          \
  } while (false)

// PESSOA_AWAIT(auto outcome, f()) awaits what f() returns. The other two return its error.
#define PESSOA_AWAIT(decl, ...)                                                                              \
  auto PESSOA_JOIN(awaited_, __LINE__) = (__VA_ARGS__);                                                      \
  decl = co_await PESSOA_JOIN(awaited_, __LINE__)
#define PESSOA_AWAIT_TRY(decl, ...)                                                                          \
  PESSOA_AWAIT(auto PESSOA_JOIN(outcome_, __LINE__), __VA_ARGS__);                                           \
  PESSOA_CO_TRY(decl, std::move(PESSOA_JOIN(outcome_, __LINE__)))
#define PESSOA_AWAIT_CHECK(...)                                                                              \
  do {                                                                                                       \
    PESSOA_AWAIT(const auto outcome_, __VA_ARGS__);                                                          \
    if (!outcome_.ok()) co_return outcome_.error();                                                          \
  } while (false)
