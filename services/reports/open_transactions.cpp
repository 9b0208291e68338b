#include "services/reports/open_transactions.hpp"

#include "schema/base/joined.hpp"
#include "schema/topic_config.hpp"
#include "services/program/values.hpp"

#include <algorithm>

namespace pessoa::reports {

namespace {

constexpr size_t named_partitions_max = 10;

} // namespace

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
  for (const auto& [partition, missing, cause] :
       std::span{blocked}.first(std::min(blocked.size(), named_partitions_max))) {
    std::vector<std::string> ids;
    for (const auto& transaction : transactions)
      if (std::ranges::count(transaction.partitions, partition) > 0)
        ids.push_back(pessoa::quoted(transaction.id, 256));
    parts.push_back(joined("offsets ", missing.start, " to ", missing.end - 1, " of ", partition.topic, "[",
                           partition.partition, "]", ids.empty() ? "" : ", held back by transaction ",
                           program::join(ids, " and ")));
  }
  if (blocked.size() > parts.size())
    parts.push_back(joined("offsets of other partitions: ", blocked.size() - parts.size()));
  return program::join(parts, "; ");
}

} // namespace pessoa::reports
