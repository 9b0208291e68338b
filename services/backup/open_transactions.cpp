#include "services/backup/open_transactions.hpp"

#include "services/backup/backup_directory.hpp"
#include "services/reports/open_transactions.hpp"

#include <algorithm>
#include <thread>

namespace pessoa::backup {

namespace {

constexpr std::chrono::milliseconds stable_poll_interval{100}, silent_wait_max{1000};

struct unstable_range {
  client::partition_ref at;
  client::offset_range missing;
};

client::result<void> drop_stable(const client::backup_access& from, std::vector<unstable_range>& blocked) {
  std::vector<client::partition_ref> asked;
  asked.reserve(blocked.size());
  for (const auto& one : blocked)
    asked.push_back(one.at);
  PESSOA_TRY(const auto stable, from.offsets(asked, client::log_bound::last_stable));
  for (size_t i = 0; i < blocked.size(); ++i)
    blocked[i].missing.start = stable[i];
  std::erase_if(blocked, [](const unstable_range& one) { return one.missing.start >= one.missing.end; });
  return {};
}

std::string describe_unstable(const client::admin& admin, const std::vector<unstable_range>& ranges) {
  std::vector<reports::blocked_partition> blocked;
  blocked.reserve(ranges.size());
  for (const auto& [at, missing] : ranges)
    blocked.push_back({{at.topic->name, at.index}, missing});
  return reports::describe_blocked(admin, blocked);
}

} // namespace

client::result<void> await_open_transactions(const client::cluster& cluster, const backup_plan& plan,
                                             std::chrono::milliseconds timeout, program::console& term) {
  const client::backup_access from{cluster};
  const client::admin admin{cluster};
  std::vector<unstable_range> blocked;
  for (const auto& one : plan)
    for (size_t i = 0; i < one.ranges.size(); ++i)
      blocked.push_back({{&one.described.topic, static_cast<int32_t>(i)}, one.ranges[i]});
  const auto began = std::chrono::steady_clock::now();
  for (bool announced = false;; std::this_thread::sleep_for(stable_poll_interval)) {
    PESSOA_CHECK(drop_stable(from, blocked));
    if (blocked.empty()) return {};
    const auto waited =
        std::chrono::duration_cast<std::chrono::milliseconds>(std::chrono::steady_clock::now() - began);
    if (waited >= timeout) break;
    if (waited >= silent_wait_max && !std::exchange(announced, true))
      term.say("waiting for open transactions: " + describe_unstable(admin, blocked));
  }
  return with_hint({ec::timed_out, "a transaction is still open, so the backup would lack "
                                       + describe_unstable(admin, blocked)},
                   "raise --timeout, or find the transaction with 'pessoa txn list --open' and end it with "
                   "'pessoa txn abort ID --yes'; an earlier backup in the directory is unchanged");
}

} // namespace pessoa::backup
