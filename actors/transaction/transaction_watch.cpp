#include "actors/transaction/transaction_watch.hpp"

#include "schema/base/mutex.hpp"

#include <algorithm>
#include <map>

namespace pessoa::actors {

struct watched_transactions {
  checked_mutex mutex;
  std::map<std::pair<partition_key, const void*>, open_transaction>
      open PESSOA_GUARDED_BY(mutex); // by reporter
  std::optional<open_transaction> lost PESSOA_GUARDED_BY(mutex);
};

transaction_watch::transaction_watch() : shared_(std::make_shared<watched_transactions>()) {}

void transaction_watch::reporter::update(const transaction_table& table) {
  if (table.open().empty()) return publish(std::nullopt);
  const auto producer = table.open().begin()->second;
  publish(open_transaction{partition_, producer, table.find(producer)->since});
}

void transaction_watch::reporter::publish(const std::optional<open_transaction>& oldest) {
  if (published_ == oldest) return;
  published_ = oldest;
  const mutex_lock lock{watch_->mutex};
  if (oldest)
    watch_->open[{partition_, this}] = *oldest;
  else
    watch_->open.erase({partition_, this});
}

void transaction_watch::reporter::note_lost(producer_id producer, timestamp now) {
  const mutex_lock lock{watch_->mutex};
  watch_->lost = {partition_, producer, now};
}

std::vector<open_transaction> transaction_watch::oldest() const {
  std::vector<open_transaction> out;
  const mutex_lock lock{shared_->mutex};
  for (const auto& [reporter, transaction] : shared_->open)
    out.push_back(transaction);
  std::ranges::sort(out, {}, [](const open_transaction& each) {
    return std::tuple{each.since, each.partition, each.producer};
  });
  return out;
}

std::optional<open_transaction> transaction_watch::last_lost() const {
  const mutex_lock lock{shared_->mutex};
  return shared_->lost;
}

} // namespace pessoa::actors
