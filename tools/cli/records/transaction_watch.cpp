#include "tools/cli/records/transaction_watch.hpp"

#include "services/reports/open_transactions.hpp"
#include "services/reports/partition_choice.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace pessoa::cli {

namespace {

// A transaction is reported when two checks in a row have seen it.
constexpr std::chrono::seconds transaction_check_interval{3};
// Each partition costs four requests, so those of a large topic take turns.
constexpr size_t partitions_per_check = 50;
constexpr const char* open_transaction_remedy =
    "\n  try: 'pessoa txn list --open' shows transactions, and --uncommitted reads past them";

} // namespace

transaction_watch::transaction_watch(program::console& term, client::cluster cluster,
                                     std::vector<std::string> topics, std::vector<int64_t> indexes)
    : term_(term), topics_(std::move(topics)), indexes_(std::move(indexes)),
      // Errors of the topics and of the connection are reported by the reader.
      request_(std::move(cluster), transaction_check_interval,
               [this](const client::cluster& asked) { (void)check(asked); }) {}

client::result<void> transaction_watch::check(const client::cluster& cluster) {
  std::vector<client::topic_info> topics;
  for (const auto& name : topics_) {
    PESSOA_TRY(topics.emplace_back(), cluster.topic(name));
  }
  PESSOA_TRY(const auto partitions, reports::select_partitions(topics, indexes_));
  std::set<client::topic_partition> in_turn;
  for (size_t i = 0; i < std::min(partitions_per_check, partitions.size()); ++i)
    in_turn.insert(partitions[turn_++ % partitions.size()]);
  auto asked = std::exchange(suspects_, {});
  asked.insert(in_turn.begin(), in_turn.end());
  PESSOA_TRY(const auto logs, find_readable_logs(cluster, {asked.begin(), asked.end()}));
  std::vector<reports::blocked_partition> news;
  for (const auto& each : logs.blocked) {
    const auto earlier = blocked_.find(each.at);
    const bool has_lasted = earlier != blocked_.end() && earlier->second.last_stable == each.missing.start;
    if (has_lasted && !earlier->second.is_reported) news.push_back(each);
    if (!has_lasted && in_turn.contains(each.at)) suspects_.insert(each.at);
    blocked_[each.at] = {each.missing.start, has_lasted};
    asked.erase(each.at);
  }
  for (const auto& at : asked)
    blocked_.erase(at);
  if (!news.empty())
    term_.warn("waiting for an open transaction: " + reports::describe_blocked(client::admin{cluster}, news)
               + open_transaction_remedy);
  return {};
}

} // namespace pessoa::cli
