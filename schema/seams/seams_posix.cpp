#include "schema/seams/seams_posix.hpp"

#include <cerrno>
#include <condition_variable>
#include <deque>
#include <mutex>
#include <pthread.h>
#include <sys/random.h>
#include <thread>
#include <utility>
#include <vector>

namespace pessoa {

namespace {

class system_clock_posix final : public clock {
public:
  instant now() const override {
    return instant{std::chrono::duration_cast<duration>(std::chrono::steady_clock::now().time_since_epoch())};
  }
  timestamp wall() const override {
    auto since = std::chrono::system_clock::now().time_since_epoch();
    return timestamp{std::chrono::duration_cast<std::chrono::milliseconds>(since).count()};
  }
};

// Not std::random_device, which asks the processor first: some have given the same number again and again.
class system_random final : public random_source {
public:
  uint64_t next() override {
    uint64_t value = 0;
    ssize_t got;
    do // so few bytes come whole
      got = ::getrandom(&value, sizeof value, 0);
    while (got < 0 && errno == EINTR);
    PESSOA_ASSERT(got == sizeof value, got, errno);
    return value;
  }
};

class thread_pool_posix final : public thread_pool {
public:
  thread_pool_posix(size_t threads, std::string name) {
    PESSOA_ASSERT(threads > 0);
    name.resize(std::min<size_t>(name.size(), 12));
    for (size_t i = 0; i < threads; ++i) {
      threads_.emplace_back([this, &wake = wakes_.emplace_back(), label = name + "-" + std::to_string(i)] {
        pthread_setname_np(pthread_self(), label.c_str());
        run(wake);
      });
    }
  }
  ~thread_pool_posix() override {
    {
      std::lock_guard guard{mutex_};
      stopping_ = true;
      for (auto* each : std::exchange(idle_, {}))
        each->notify_one();
    }
    for (auto& thread : threads_)
      thread.join();
  }

  void post(std::function<void()> job, std::function<void()> done) override {
    std::unique_lock lock{mutex_};
    jobs_.push_back({std::move(job), std::move(done)});
    // A thread in `done` is about to look for work, so it takes one job that it posts without a wake-up.
    if (finishing_for_ == this) {
      finishing_for_ = nullptr;
      return;
    }
    if (idle_.empty()) return;
    // The one that worked last: its stack and its share of the heap are still in the processor's cache.
    auto* wake = idle_.back();
    idle_.pop_back();
    lock.unlock();
    wake->notify_one();
  }

  void wait(std::condition_variable& signal, std::unique_lock<std::mutex>& lock, duration limit) override {
    signal.wait_for(lock, limit);
  }

private:
  struct work {
    std::function<void()> job, done;
  };

  void run(std::condition_variable& wake) {
    for (;;) {
      work next;
      {
        std::unique_lock lock{mutex_};
        while (!stopping_ && jobs_.empty()) {
          idle_.push_back(&wake);
          wake.wait(lock);
          std::erase(idle_, &wake); // after a spurious wake-up
        }
        if (jobs_.empty()) return;
        next = std::move(jobs_.front());
        jobs_.pop_front();
      }
      next.job();
      finishing_for_ = this;
      if (next.done) next.done();
      finishing_for_ = nullptr;
    }
  }

  static inline thread_local const thread_pool_posix* finishing_for_ = nullptr;

  std::mutex mutex_;
  std::deque<std::condition_variable> wakes_; // one for each thread
  std::vector<std::condition_variable*> idle_;
  std::deque<work> jobs_;
  bool stopping_ = false;
  std::vector<std::thread> threads_;
};

} // namespace

std::unique_ptr<clock> make_system_clock() { return std::make_unique<system_clock_posix>(); }
std::unique_ptr<random_source> make_system_random() { return std::make_unique<system_random>(); }
std::unique_ptr<thread_pool> make_thread_pool(size_t threads, std::string name) {
  return std::make_unique<thread_pool_posix>(threads, std::move(name));
}

} // namespace pessoa
