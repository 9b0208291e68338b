#include "tools/cli/backup/open_transactions.hpp"

#include "schema/base/joined.hpp"
#include "schema/topic_config.hpp"
#include "tools/cli/backup/backup_directory.hpp"
#include "tools/common/program/values.hpp"

#include <algorithm>
#include <thread>

namespace pessoa::cli {

namespace {

constexpr std::chrono::milliseconds stable_poll_interval{100}, silent_wait_max{1000};
constexpr size_t named_partitions_max = 10;

struct blocked_partition {
  client::partition_ref at;
  client::offset_range missing;
};

client::result<void> drop_stable(const client::backup_access& from, std::vector<blocked_partition>& blocked) {
  std::vector<client::partition_ref> asked;
  asked.reserve(blocked.size());
  for (const auto& one : blocked)
    asked.push_back(one.at);
  PESSOA_TRY(const auto stable, from.offsets(asked, client::log_bound::last_stable));
  for (size_t i = 0; i < blocked.size(); ++i)
    blocked[i].missing.start = stable[i];
  std::erase_if(blocked, [](const blocked_partition& one) { return one.missing.start >= one.missing.end; });
  return {};
}

// Oldest first. They only serve a message, so those that the user may not see are left out.
std::vector<client::transaction_info> unfinished_transactions(const client::admin& admin) {
  std::vector<client::transaction_info> out;
  const auto all = admin.list_transactions();
  if (!all) return out;
  for (const auto& listed : *all) {
    if (listed.state != "Ongoing" && !listed.state.starts_with("Prepare")) continue;
    if (auto described = admin.describe_transaction(listed.id)) out.push_back(std::move(*described));
  }
  std::ranges::stable_sort(out, {}, &client::transaction_info::started_ms);
  return out;
}

std::string describe_blocked(const client::admin& admin, const std::vector<blocked_partition>& blocked) {
  const auto transactions = unfinished_transactions(admin);
  std::vector<std::string> parts;
  for (const auto& [at, missing] : std::span{blocked}.first(std::min(blocked.size(), named_partitions_max))) {
    const client::topic_partition partition{at.topic->name, at.index};
    std::vector<std::string> ids;
    for (const auto& transaction : transactions)
      if (std::ranges::count(transaction.partitions, partition) > 0)
        ids.push_back(pessoa::quoted(transaction.id, 256));
    parts.push_back(joined("offsets ", missing.start, " to ", missing.end - 1, " of ", partition.topic, "[",
                           partition.partition, "]", ids.empty() ? "" : ", held back by transaction ",
                           join(ids, " and ")));
  }
  if (blocked.size() > parts.size())
    parts.push_back(joined("offsets of other partitions: ", blocked.size() - parts.size()));
  return join(parts, "; ");
}

} // namespace

client::result<void> await_open_transactions(const client::cluster& cluster, const backup_plan& plan,
                                             std::chrono::milliseconds timeout, console& term) {
  const client::backup_access from{cluster};
  const client::admin admin{cluster};
  std::vector<blocked_partition> blocked;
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
      term.say("waiting for open transactions: " + describe_blocked(admin, blocked));
  }
  return with_hint({ec::timed_out, "a transaction is still open, so the backup would lack "
                                       + describe_blocked(admin, blocked)},
                   "raise --timeout, or find the transaction with 'pessoa txn list --open' and end it with "
                   "'pessoa txn abort ID --yes'; an earlier backup in the directory is unchanged");
}

} // namespace pessoa::cli
