#include "persistence/bucket/blocking_store.hpp"
#include "schema/base/joined.hpp"
#include "schema/seams/seams_posix.hpp"

#include <algorithm>
#include <future>
#include <map>
#include <optional>
#include <thread>

namespace pessoa::persistence {

namespace {

constexpr size_t store_threads = 16;
constexpr std::chrono::seconds store_stop_time_max{2};

// The requests without an answer. The thread that takes one out answers it.
class open_requests {
public:
  using clock = std::chrono::steady_clock;
  struct request {
    clock::time_point deadline;
    std::function<void()> work;
    std::function<void(bool in_time)> answer;
  };

  uint64_t add(request added) {
    const std::lock_guard guard{mutex_};
    if (added.deadline < next_check_) changed_.notify_all();
    requests_.emplace(++last_id_, std::move(added));
    return last_id_;
  }

  void run(uint64_t id) {
    std::unique_lock lock{mutex_};
    const auto found = requests_.find(id);
    if (found == requests_.end()) return;
    auto work = std::exchange(found->second.work, {});
    lock.unlock();
    work();
    work = {}; // the answer may hand the content's memory to the next upload
    lock.lock();
    finish(lock, id, true);
  }

  // Until close().
  void watch_deadlines() {
    std::unique_lock lock{mutex_};
    while (!closed_) {
      const auto first =
          std::ranges::min_element(requests_, {}, [](const auto& entry) { return entry.second.deadline; });
      next_check_ = first == requests_.end() ? clock::now() + std::chrono::hours{1} : first->second.deadline;
      if (first != requests_.end() && next_check_ <= clock::now())
        finish(lock, first->first, false);
      else
        changed_.wait_until(lock, clock::time_point{next_check_});
    }
  }

  // No answer runs or exists after it has returned.
  void close() {
    std::map<uint64_t, request> dropped;
    std::unique_lock lock{mutex_};
    closed_ = true;
    changed_.notify_all();
    changed_.wait(lock, [this] { return answering_ == 0; });
    dropped.swap(requests_);
  }

private:
  void finish(std::unique_lock<std::mutex>& lock, uint64_t id, bool in_time) {
    if (closed_) return;
    auto taken = requests_.extract(id);
    if (!taken) return;
    ++answering_;
    lock.unlock();
    taken.mapped().answer(in_time);
    taken = {};
    lock.lock();
    if (--answering_ == 0 && closed_) changed_.notify_all();
  }

  std::mutex mutex_;
  std::condition_variable changed_;
  std::map<uint64_t, request> requests_;
  clock::time_point next_check_ = clock::time_point::max();
  uint64_t last_id_ = 0;
  size_t answering_ = 0;
  bool closed_ = false;
};

class threaded_store final : public object_store {
public:
  explicit threaded_store(std::shared_ptr<blocking_store> store) : store_(std::move(store)) {
    pool_->post([requests = requests_] { requests->watch_deadlines(); });
  }
  threaded_store(const threaded_store&) = delete;
  threaded_store& operator=(const threaded_store&) = delete;

  ~threaded_store() override {
    requests_->close();
    store_->cancel();
    std::packaged_task<void()> end{[pool = std::move(pool_)]() mutable { pool.reset(); }};
    const auto ended = end.get_future();
    std::thread waiter{std::move(end)};
    if (ended.wait_for(store_stop_time_max) == std::future_status::ready)
      waiter.join();
    else
      waiter.detach();
  }

  [[nodiscard]] std::string name() const override { return store_->name(); }
  [[nodiscard]] std::optional<std::string> announced_expiry() const override {
    return store_->announced_expiry();
  }
  [[nodiscard]] uint64_t repeated_requests() const override { return store_->repeated_requests(); }

  void create(std::string key, bytes content, answer<bool> done) override {
    submit<bool>(
        content.size(), [store = store_, key, content] { return store->create(key, content); },
        std::move(done));
  }
  void overwrite(std::string key, bytes content, answer<void> done) override {
    submit<void>(
        content.size(), [store = store_, key, content] { return store->overwrite(key, content); },
        std::move(done));
  }
  void read(std::string key, uint64_t position, uint64_t size, answer<bytes> done) override {
    PESSOA_ASSERT(size > 0);
    submit<bytes>(
        size, [=, store = store_] { return store->read(key, position, size); }, std::move(done));
  }
  void list(std::string prefix, std::string after, size_t keys_max, answer<object_listing> done) override {
    PESSOA_ASSERT(keys_max > 0 && keys_max <= listed_max, keys_max);
    submit<object_listing>(
        0, [=, store = store_] { return store->list(prefix, after, keys_max); }, std::move(done));
  }
  void remove(std::string key, answer<void> done) override {
    submit<void>(
        0, [store = store_, key] { return store->remove(key); }, std::move(done));
  }

private:
  template <class T>
  void submit(uint64_t size, std::function<result<T>()> call, answer<T> done) {
    const auto allowed = store_->time_allowed(size);
    auto outcome = std::make_shared<std::optional<result<T>>>();
    auto give = [outcome, allowed, store = store_, done = std::move(done)](bool in_time) {
      if (in_time) return done(std::move(**outcome));
      done(error{ec::timed_out, joined("the bucket ", store->name(), " has not answered within ",
                                       allowed / std::chrono::seconds{1}, " s")});
    };
    const auto id =
        requests_->add({open_requests::clock::now() + allowed,
                        [outcome, call = std::move(call)] { outcome->emplace(call()); }, std::move(give)});
    pool_->post([requests = requests_, id] { requests->run(id); });
  }

  std::shared_ptr<blocking_store> store_;
  std::shared_ptr<open_requests> requests_ = std::make_shared<open_requests>();
  std::unique_ptr<thread_pool> pool_ = make_thread_pool(store_threads + 1, "pessoa-store");
};

} // namespace

std::unique_ptr<object_store> make_threaded_store(std::shared_ptr<blocking_store> store) {
  return std::make_unique<threaded_store>(std::move(store));
}

} // namespace pessoa::persistence
