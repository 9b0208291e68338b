#include "tools/cli/records/periodic_request.hpp"

namespace pessoa::cli {

periodic_request::periodic_request(client::cluster cluster, std::chrono::milliseconds interval,
                                   std::function<void(const client::cluster&)> ask)
    : cluster_(std::move(cluster)), thread_([this, interval, ask = std::move(ask)] {
        std::unique_lock lock{mutex_};
        while (!changed_.wait_for(lock, interval, [this] { return stopped_; })) {
          lock.unlock();
          ask(cluster_);
          lock.lock();
        }
      }) {}

periodic_request::~periodic_request() {
  {
    const std::lock_guard lock{mutex_};
    stopped_ = true;
  }
  changed_.notify_all();
  cluster_.close();
  thread_.join();
}

} // namespace pessoa::cli
