#include "python/native/future.hpp"

#include <algorithm>
#include <cerrno>
#include <mutex>
#include <semaphore.h>
#include <sys/eventfd.h>
#include <unistd.h>

namespace pessoa::python {

completion::watcher completion::finished_;

void completion::watch(std::function<void()> wake) {
  if (!done()) value_or_raise(process_.check());
  auto* added = new watcher{std::move(wake), watchers_.load()};
  while (added->next != &finished_)
    if (watchers_.compare_exchange_weak(added->next, added)) return;
  std::unique_ptr<watcher> { added } -> wake();
}

void completion::finish() {
  for (auto* next = watchers_.exchange(&finished_); next != nullptr;) {
    const std::unique_ptr<watcher> current{next};
    next = current->next;
    current->wake();
  }
}

// Once for each record, so it spares nb::cast() its search for the type.
nb::object to_python(future pending) {
  static const nb::handle type = nb::type<future>();
  auto out = nb::inst_alloc(type);
  new (nb::inst_ptr<future>(out)) future{std::move(pending)};
  nb::inst_mark_ready(out);
  return out;
}

namespace {

using std::chrono::steady_clock;

// A signal interrupts the wait at once, unless another thread has received it.
constexpr std::chrono::milliseconds signal_check_interval{100};

class semaphore {
public:
  semaphore() { ::sem_init(&count_, 0, 0); }
  semaphore(const semaphore&) = delete;
  semaphore& operator=(const semaphore&) = delete;
  ~semaphore() { ::sem_destroy(&count_); }

  void post() { ::sem_post(&count_); }
  void wait_until(steady_clock::time_point deadline) {
    const auto ns = std::chrono::nanoseconds{deadline.time_since_epoch()}.count();
    const timespec until{ns / std::nano::den, ns % std::nano::den};
    ::sem_clockwait(&count_, CLOCK_MONOTONIC, &until);
  }

private:
  sem_t count_{};
};

// An interpreter that shuts down ends a daemon thread with pthread_exit when it asks for the GIL. Unwinding through
// the binding would abort the process, so the thread stays here until the process ends.
void reacquire_gil(PyThreadState* thread) {
  struct park_on_unwind {
    bool unwinding = true;
    ~park_on_unwind() {
      while (unwinding)
        ::pause();
    }
  } guard;
  PyEval_RestoreThread(thread);
  guard.unwinding = false;
}

bool wait_for_future(const future& pending, std::optional<double> timeout) {
  const auto deadline =
      timeout ? steady_clock::now() + to_timeout(*timeout) : steady_clock::time_point::max();
  if (pending.state->done()) return true;
  const auto woken = std::make_shared<semaphore>();
  pending.state->watch([woken] { woken->post(); });
  while (!pending.state->done()) {
    const auto now = steady_clock::now();
    if (now >= deadline) return false;
    auto* thread = PyEval_SaveThread();
    woken->wait_until(std::min(deadline, now + signal_check_interval));
    reacquire_gil(thread);
    if (PyErr_CheckSignals() != 0) throw nb::python_error{};
  }
  return true;
}

// Collects the tokens of finished futures for one event loop. Its descriptor is readable while there are any.
class notifier {
public:
  notifier() : queue_(std::make_shared<token_queue>()) {
    if (queue_->descriptor >= 0) return;
    PyErr_SetFromErrno(PyExc_OSError);
    throw nb::python_error{};
  }

  [[nodiscard]] int fileno() const { return queue_->descriptor; }

  void watch(const future& pending, uint64_t token) {
    value_or_raise(process_.check());
    pending.state->watch([queue = queue_, token] {
      const std::lock_guard lock{queue->mutex};
      if (queue->tokens.empty()) ::eventfd_write(queue->descriptor, 1);
      queue->tokens.push_back(token);
    });
  }

  std::vector<uint64_t> take() {
    value_or_raise(process_.check());
    const std::lock_guard lock{queue_->mutex};
    eventfd_t count = 0;
    ::eventfd_read(queue_->descriptor, &count);
    return std::exchange(queue_->tokens, {});
  }

private:
  struct token_queue {
    ~token_queue() { ::close(descriptor); }
    const int descriptor = ::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    std::mutex mutex;
    std::vector<uint64_t> tokens;
  };
  std::shared_ptr<token_queue> queue_;
  client::home_process process_;
};

} // namespace

nb::object result_of_future(const future& pending, std::optional<double> timeout) {
  if (wait_for_future(pending, timeout)) return pending.state->value();
  PyErr_SetString(PyExc_TimeoutError, "there is no result yet; the operation goes on");
  throw nb::python_error{};
}

void bind_futures(nb::module_& module) {
  nb::class_<future>(module, "Future", nb::is_generic(), nb::pooled(),
                     "The result of a call that is in progress.")
      .def("done", [](const future& pending) { return pending.state->done(); })
      .def("wait", &wait_for_future, nb::arg("timeout") = nb::none(),
           "Waits up to `timeout` seconds. Returns whether the result is there.")
      .def("result", &result_of_future, nb::arg("timeout") = nb::none(),
           "Waits for the result. Raises its pessoa.Error, or TimeoutError after `timeout` seconds.");
  nb::class_<notifier>(module, "Notifier")
      .def(nb::init<>())
      .def("fileno", &notifier::fileno)
      .def("watch", &notifier::watch)
      .def("take", &notifier::take);
}

} // namespace pessoa::python
