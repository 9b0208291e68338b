#include "actors/archive/queued_store.hpp"

#include <deque>
#include <mutex>

namespace pessoa::actors {

class queued_store::queue : public std::enable_shared_from_this<queue> {
public:
  using request = std::function<void(object_store&)>;

  static constexpr uint64_t quick_bytes_max = 64U << 10U;

  queue(object_store& store, std::shared_ptr<bucket_counters> counters, const clock& time)
      : counters_(std::move(counters)), store_(&store), time_(&time) {}

  [[nodiscard]] bucket_counters& counters() const { return *counters_; }

  // `size`: of what it transfers.
  void add(counter& kind, uint64_t size, request next) {
    kind.fetch_add(1, std::memory_order_relaxed);
    const std::lock_guard lock{mutex_};
    if (store_ == nullptr) return;
    if (size <= quick_bytes_max && running_ < running_max && !silent_since_) silent_since_ = time_->now();
    if (running_ == running_max) return waiting_.push_back(std::move(next));
    ++running_;
    next(*store_);
  }

  // The answer to a request, which makes room for the next one. `count` sees a success.
  template <class T>
  answer<T> then(answer<T> done, std::function<void(bucket_counters&, const result<T>&)> count = nullptr) {
    return [me = weak_from_this(), done = std::move(done), count = std::move(count)](result<T> outcome) {
      const auto self = me.lock();
      if (self == nullptr || !self->start_next()) return;
      if (outcome && count) count(self->counters(), outcome);
      if (!outcome && outcome.error().code != ec::not_found)
        self->counters().errors.fetch_add(1, std::memory_order_relaxed);
      done(std::move(outcome));
    };
  }

  [[nodiscard]] std::optional<std::string> announced_expiry() {
    const std::lock_guard lock{mutex_};
    return store_ == nullptr ? std::nullopt : store_->announced_expiry();
  }

  [[nodiscard]] std::optional<instant> silent_since() {
    const std::lock_guard lock{mutex_};
    return silent_since_;
  }

  void close() {
    std::deque<request> dropped;
    const std::lock_guard lock{mutex_};
    store_ = nullptr;
    dropped.swap(waiting_);
  }

private:
  // False: it is closed.
  bool start_next() {
    request next;
    const std::lock_guard lock{mutex_};
    if (store_ == nullptr) return false;
    silent_since_.reset();
    const auto repeated = store_->repeated_requests();
    counters_->retries.fetch_add(repeated - std::exchange(repeated_, repeated), std::memory_order_relaxed);
    if (waiting_.empty()) {
      --running_;
      return true;
    }
    next = std::move(waiting_.front());
    waiting_.pop_front();
    next(*store_);
    return true;
  }

  std::shared_ptr<bucket_counters> counters_;
  std::mutex mutex_; // also held during each call of the store, so that close() can end it
  object_store* store_;
  const clock* time_;
  std::optional<instant> silent_since_;
  size_t running_ = 0;
  uint64_t repeated_ = 0; // of the store's repeated requests, those that are counted
  std::deque<request> waiting_;
};

queued_store::queued_store(std::unique_ptr<object_store> store, std::shared_ptr<bucket_counters> counters,
                           const clock& time)
    : name_(store->name()), store_(std::move(store)),
      queue_(std::make_shared<queue>(*store_, std::move(counters), time)) {}

queued_store::~queued_store() { close(); }

void queued_store::close() {
  queue_->close();
  store_.reset();
}

std::optional<instant> queued_store::silent_since() const { return queue_->silent_since(); }

std::optional<std::string> queued_store::announced_expiry() const { return queue_->announced_expiry(); }

void queued_store::create(std::string key, bytes content, answer<bool> done) {
  done = queue_->then<bool>(std::move(done), [size = content.size()](auto& counters, const auto& created) {
    if (*created) counters.uploaded_bytes.fetch_add(size, std::memory_order_relaxed);
  });
  const auto size = content.size();
  queue_->add(queue_->counters().puts, size,
              [key = std::move(key), content = std::move(content),
               done = std::move(done)](object_store& store) mutable {
                store.create(std::move(key), std::move(content), std::move(done));
              });
}

void queued_store::overwrite(std::string key, bytes content, answer<void> done) {
  done = queue_->then<void>(std::move(done), [size = content.size()](auto& counters, const auto& /*ok*/) {
    counters.uploaded_bytes.fetch_add(size, std::memory_order_relaxed);
  });
  const auto size = content.size();
  queue_->add(queue_->counters().puts, size,
              [key = std::move(key), content = std::move(content),
               done = std::move(done)](object_store& store) mutable {
                store.overwrite(std::move(key), std::move(content), std::move(done));
              });
}

void queued_store::read(std::string key, uint64_t position, uint64_t size, answer<bytes> done) {
  done = queue_->then<bytes>(std::move(done), [](auto& counters, const auto& data) {
    counters.downloaded_bytes.fetch_add(data->size(), std::memory_order_relaxed);
  });
  queue_->add(queue_->counters().gets, size,
              [key = std::move(key), position, size, done = std::move(done)](object_store& store) mutable {
                store.read(std::move(key), position, size, std::move(done));
              });
}

void queued_store::list(std::string prefix, std::string after, size_t keys_max, answer<object_listing> done) {
  done = queue_->then(std::move(done));
  queue_->add(queue_->counters().lists, 0,
              [prefix = std::move(prefix), after = std::move(after), keys_max,
               done = std::move(done)](object_store& store) mutable {
                store.list(std::move(prefix), std::move(after), keys_max, std::move(done));
              });
}

void queued_store::remove(std::string key, answer<void> done) {
  done = queue_->then(std::move(done));
  queue_->add(queue_->counters().deletes, 0,
              [key = std::move(key), done = std::move(done)](object_store& store) mutable {
                store.remove(std::move(key), std::move(done));
              });
}

} // namespace pessoa::actors
