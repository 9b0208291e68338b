#include "tools/cli/records/growth_watch.hpp"

namespace pessoa::cli {

namespace {
constexpr std::chrono::seconds interval{2};
} // namespace

growth_watch::growth_watch(client::cluster cluster, std::vector<std::string> topics)
    : cluster_(std::move(cluster)), partitions_(topics.size()),
      thread_([this, topics = std::move(topics)] { run(topics); }) {}

void growth_watch::run(const std::vector<std::string>& topics) {
  std::unique_lock lock{mutex_};
  while (!changed_.wait_for(lock, interval, [this] { return stopped_; })) {
    lock.unlock();
    // Errors of the topic are reported by the reader.
    for (size_t i = 0; i < topics.size(); ++i)
      if (auto found = cluster_.topic(topics[i])) partitions_[i] = found->partitions.size();
    lock.lock();
  }
}

void growth_watch::stop() {
  {
    std::lock_guard lock{mutex_};
    if (stopped_) return;
    stopped_ = true;
  }
  changed_.notify_all();
  cluster_.close();
  thread_.join();
}

} // namespace pessoa::cli
