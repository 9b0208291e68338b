#include "services/backup/transfers.hpp"

#include "schema/limits.hpp"

#include <algorithm>
#include <condition_variable>
#include <mutex>
#include <thread>

namespace pessoa::backup {

namespace {

// Their requests together take half of what a node allows one connection.
constexpr size_t transfers_at_once_max = connection_bytes_budget / fetch_bytes_max / 2;
// Leaves room below 256 MiB for the program and the allocator.
constexpr uint64_t transfer_memory_max = 160U << 20U;
constexpr uint64_t copies_of_a_request = 4;
constexpr std::chrono::milliseconds progress_interval{100};

uint64_t memory_of(const transfer& one) {
  return copies_of_a_request * static_cast<uint64_t>(std::max<int64_t>(one.batch_bytes_max, fetch_bytes_max));
}

class transfer_pool {
public:
  explicit transfer_pool(const std::vector<transfer>& transfers) : transfers_(transfers) {}

  client::result<void> run(const std::string& activity, transfer_report& report) {
    uint64_t all = 0;
    for (const auto& one : transfers_)
      all += one.bytes;
    std::vector<std::thread> threads(std::min(transfers_.size(), transfers_at_once_max));
    for (auto& thread : threads)
      thread = std::thread{[this] { work(); }};
    for (bool over = false; !over;) {
      over = await_end();
      report.show_progress(activity, totals_.done, all, totals_.copied.exchange(0));
    }
    for (auto& thread : threads)
      thread.join();
    report.end_progress();
    return outcome_;
  }

private:
  [[nodiscard]] bool has_next() const { return outcome_.ok() && next_ < transfers_.size(); }

  bool await_end() {
    std::unique_lock lock{mutex_};
    return changed_.wait_for(lock, progress_interval, [this] { return !has_next() && reserved_ == 0; });
  }

  void work() {
    std::unique_lock lock{mutex_};
    for (;;) {
      // One that needs more than the bound runs alone.
      changed_.wait(lock, [this] {
        return !has_next() || reserved_ == 0
               || reserved_ + memory_of(transfers_[next_]) <= transfer_memory_max;
      });
      if (!has_next()) return;
      const auto& one = transfers_[next_++];
      reserved_ += memory_of(one);
      lock.unlock();
      transfer_progress progress{totals_, one.bytes};
      auto done = one.run(progress);
      if (done) (void)progress.advance(0, 1, 1);
      lock.lock();
      reserved_ -= memory_of(one);
      if (!done && !totals_.failed.exchange(true)) outcome_ = std::move(done);
      changed_.notify_all();
    }
  }

  const std::vector<transfer>& transfers_;
  transfer_totals totals_;
  std::mutex mutex_; // for the members below
  std::condition_variable changed_;
  size_t next_ = 0;
  uint64_t reserved_ = 0; // by the running transfers
  client::result<void> outcome_;
};

} // namespace

result<void> transfer_progress::advance(uint64_t copied, int64_t done, int64_t all) {
  const double share =
      done < all ? static_cast<double>(std::max<int64_t>(done, 0)) / static_cast<double>(all) : 1;
  const auto reached = std::max(done_, static_cast<uint64_t>(share * static_cast<double>(bytes_)));
  totals_.done += reached - done_;
  done_ = reached;
  totals_.copied += copied;
  if (totals_.failed) return {ec::shutting_down, "the copy of another partition has failed"};
  return {};
}

client::result<void> run_transfers(const std::vector<transfer>& transfers, const std::string& activity,
                                   transfer_report& report) {
  if (transfers.empty()) return {};
  return transfer_pool{transfers}.run(activity, report);
}

} // namespace pessoa::backup
