// Results that other threads provide. Those threads never take the GIL: a blocking caller waits on a semaphore, and
// an event loop for a notifier's descriptor.
#pragma once

#include "client/core/home_process.hpp"
#include "python/native/conversions.hpp"

#include <atomic>
#include <functional>
#include <memory>

namespace pessoa::python {

// Has no lock, so a fork cannot inherit a held one.
class completion {
public:
  completion() = default;
  completion(const completion&) = delete;
  completion& operator=(const completion&) = delete;
  virtual ~completion() = default;

  [[nodiscard]] bool done() const { return watchers_.load(std::memory_order_acquire) == &finished_; }
  // Calls `wake` when it is done, on either thread. Raises in a fork, where that would never happen.
  void watch(std::function<void()> wake);
  // Returns the result, or raises its error. Requires: done(), and the GIL.
  virtual nb::object value() = 0;

protected:
  // Requires: it is called exactly once.
  void finish();

private:
  struct watcher {
    std::function<void()> wake;
    watcher* next = nullptr;
  };
  static watcher finished_;
  std::atomic<watcher*> watchers_{nullptr};
  client::home_process process_;
};

// Python's pessoa.Future.
struct future {
  std::shared_ptr<completion> state;
};
nb::object to_python(future pending);

template <class T>
class promised : public completion {
public:
  void set(client::result<T> outcome) {
    outcome_.emplace(std::move(outcome));
    finish();
  }
  nb::object value() override {
    if (!outcome_->ok()) raise_error(outcome_->error());
    if constexpr (std::is_void_v<T>)
      return nb::none();
    else
      return to_python(outcome_->value());
  }

private:
  std::optional<client::result<T>> outcome_;
};

// Waits without the GIL, and raises what signal handlers raise. Raises TimeoutError after `timeout` seconds.
nb::object result_of_future(const future& pending, std::optional<double> timeout = std::nullopt);

void bind_futures(nb::module_& module);

} // namespace pessoa::python
