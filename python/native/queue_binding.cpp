// A queue's worker for Python. Jobs are handed out and finished on the calling threads; calls that wait run on a worker.
#include "python/native/bindings.hpp"

namespace pessoa::python {

namespace {

using client::queue_worker;

// The jobs that the program has got and not finished. Used under the GIL.
struct job_table {
  void announce() {
    if (const auto awaited = std::exchange(change, nullptr)) awaited->set({});
  }

  std::map<uint64_t, queue_worker::job> unfinished;
  uint64_t last_number = 0;
  size_t dropped = 0;
  std::shared_ptr<promised<void>> change;
  client::home_process process;
};

class job_binding {
public:
  job_binding(std::shared_ptr<job_table> table, queue_worker::job job)
      : table_(std::move(table)), job_(std::move(job)), number_(++table_->last_number) {
    table_->unfinished.emplace(number_, job_);
  }
  job_binding(job_binding&&) = default;
  ~job_binding() {
    if (!table_ || table_->process.left() || table_->unfinished.erase(number_) == 0) return;
    job_.release("the program has dropped the job without finishing it");
    ++table_->dropped;
    table_->announce();
  }

  [[nodiscard]] const queue_worker::job& job() const { return job_; }
  // The worker has ended it before the program did.
  [[nodiscard]] bool is_revoked() const { return !is_finished_ && !table_->unfinished.contains(number_); }
  [[nodiscard]] bool is_lost() const {
    value_or_raise(table_->process.check());
    return is_revoked() || job_.is_lost();
  }

  // False: it is revoked. A repetition does nothing.
  template <class End>
  bool finish(End end) {
    value_or_raise(table_->process.check());
    if (table_->unfinished.erase(number_) != 0) {
      is_finished_ = true;
      end(job_);
      table_->announce();
    }
    return is_finished_;
  }

private:
  std::shared_ptr<job_table> table_;
  queue_worker::job job_;
  uint64_t number_;
  bool is_finished_ = false;
};

// The jobs between the client's poll() and the program.
class job_inbox {
public:
  uint64_t round() {
    const std::lock_guard lock{mutex_};
    return round_;
  }

  // Gives the jobs back if clear() was called since they were asked for.
  void add(const std::vector<queue_worker::job>& jobs, uint64_t asked_in) {
    const std::lock_guard lock{mutex_};
    for (const auto& job : jobs) {
      if (asked_in == round_)
        jobs_.push_back(job);
      else
        job.give_back();
    }
  }

  std::optional<queue_worker::job> take() {
    const std::lock_guard lock{mutex_};
    while (!jobs_.empty()) {
      auto job = std::move(jobs_.front());
      jobs_.pop_front();
      if (!job.is_lost()) return job;
    }
    return std::nullopt;
  }

  void clear() {
    const std::lock_guard lock{mutex_};
    ++round_;
    for (const auto& job : std::exchange(jobs_, {}))
      job.give_back();
  }

private:
  std::mutex mutex_;
  std::deque<queue_worker::job> jobs_; // under mutex_
  uint64_t round_ = 0;                 // under mutex_
};

class queue_binding {
public:
  queue_binding(const connection& connected, const std::string& name, const std::vector<std::string>& topics,
                const setting_map& settings) {
    value_or_raise(connected.process.check());
    auto merged = connected.cluster.settings();
    value_or_raise(merged.set_all(settings));
    worker_.submit([=, cluster = connected.cluster, own = state_]() -> client::result<void> {
      own->handle = queue_worker::create(cluster, name, topics, merged);
      own->created = own->handle.ok();
      return {};
    });
  }

  // Runs `call(queue_worker)` on the worker, and ends a wait for jobs that is ahead of it.
  template <class Call>
  future submit(Call call) {
    interrupt();
    return worker_.submit(
        [call = std::move(call), own = state_]() -> std::invoke_result_t<const Call&, queue_worker&> {
          if (!own->handle) return own->handle.error();
          return call(*own->handle);
        });
  }

  // Ends the waits of fetch() and change().
  void interrupt() {
    worker_.check_process();
    if (state_->created && !worker_.idle()) state_->handle->stop();
    table_->announce();
  }

  // Ends when take() may succeed, or after the timeout.
  future fetch(size_t count, double timeout) {
    // An interruption just before this call misses it. This bounds the delay of that race.
    constexpr std::chrono::milliseconds wait_max{500};
    worker_.check_process();
    return worker_.submit([count, limit = std::min(to_timeout(timeout), wait_max), own = state_,
                           round = state_->inbox.round()]() -> client::result<void> {
      if (!own->handle) return own->handle.error();
      const auto jobs = own->handle->poll(count, limit);
      if (!jobs) return jobs.error();
      own->inbox.add(*jobs, round);
      return {};
    });
  }

  nb::object take() {
    worker_.check_process();
    auto job = state_->inbox.take();
    return job ? nb::cast(job_binding{table_, std::move(*job)}) : nb::none();
  }

  // Ends when a job is finished or dropped.
  future change() {
    worker_.check_process();
    table_->announce();
    table_->change = std::make_shared<promised<void>>();
    return {table_->change};
  }

  // Gives back the jobs that the program has not seen, also those of a fetch() that is still running.
  void give_back_unseen() {
    interrupt();
    state_->inbox.clear();
  }

  // Releases the program's unfinished jobs. Without a reason, it gives them back.
  void revoke(const std::optional<std::string>& reason) {
    worker_.check_process();
    for (const auto& [number, job] : std::exchange(table_->unfinished, {})) {
      if (reason)
        job.release(*reason);
      else
        job.give_back();
    }
    table_->announce();
  }

  [[nodiscard]] size_t unfinished() const {
    worker_.check_process();
    return table_->unfinished.size();
  }
  size_t take_dropped() { return std::exchange(table_->dropped, 0); }
  [[nodiscard]] client::job_counts counts() const {
    worker_.check_process();
    return state_->created ? state_->handle->counts() : client::job_counts{};
  }

private:
  struct state {
    client::result<queue_worker> handle{ec::internal, "the worker is being created"};
    std::atomic<bool> created{false};
    job_inbox inbox;
  };

  worker worker_;
  std::shared_ptr<state> state_ = std::make_shared<state>();
  std::shared_ptr<job_table> table_ = std::make_shared<job_table>();
};

// The binding of a method that ends a job.
template <class... Arguments, class Method>
auto job_ending(Method method) {
  return [method](job_binding& self, Arguments... arguments) {
    return self.finish([&](const queue_worker::job& job) { (job.*method)(arguments...); });
  };
}

template <class Method>
auto queue_fact(Method method) {
  return [method](queue_binding& self) {
    return self.submit([method](queue_worker& own) { return client::result{(own.*method)()}; });
  };
}

template <class Method>
auto queue_wait(Method method) {
  return [method](queue_binding& self, double timeout) {
    return self.submit(
        [method, limit = to_timeout(timeout)](queue_worker& own) { return (own.*method)(limit); });
  };
}

void bind_job(nb::module_& module) {
  nb::class_<job_binding>{module, "Job"}
      .def("record", [](const job_binding& self) { return to_python(*self.job()); })
      .def("deliveries", [](const job_binding& self) { return self.job().deliveries(); })
      .def("is_lost", &job_binding::is_lost)
      .def("is_revoked", &job_binding::is_revoked)
      .def("accept", job_ending(&queue_worker::job::accept))
      .def("release", job_ending<std::string_view>(&queue_worker::job::release))
      .def("reject", job_ending<std::string_view>(&queue_worker::job::reject))
      .def("give_back", job_ending(&queue_worker::job::give_back));
}

} // namespace

void bind_queue_worker(nb::module_& module) {
  bind_job(module);
  nb::class_<queue_binding>{module, "QueueWorker"}
      .def(nb::init<const connection&, const std::string&, const std::vector<std::string>&,
                    const setting_map&>())
      .def("ready",
           [](queue_binding& self) {
             return self.submit([](queue_worker&) { return client::result<void>{}; });
           })
      .def("interrupt", &queue_binding::interrupt)
      .def("fetch", &queue_binding::fetch)
      .def("take", &queue_binding::take)
      .def("change", &queue_binding::change)
      .def("give_back_unseen", &queue_binding::give_back_unseen)
      .def("revoke", &queue_binding::revoke, nb::arg("reason").none())
      .def("unfinished", &queue_binding::unfinished)
      .def("take_dropped", &queue_binding::take_dropped)
      .def("counts", [](const queue_binding& self) { return to_python(self.counts()); })
      .def("topics", queue_fact(&queue_worker::topics))
      .def("troubles", queue_fact(&queue_worker::troubles))
      .def("flush", queue_wait(&queue_worker::flush))
      .def("close", queue_wait(&queue_worker::close));
}

} // namespace pessoa::python
