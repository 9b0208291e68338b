#include "simulations/workload/table_input.hpp"

#include <cstddef>
#include <utility>

namespace pessoa::sim {

namespace {

constexpr world_time order_interval = 60 * millisecond;
// So few that shops often lose their last row.
constexpr int64_t active_orders = 8, changing_shops = 12;
// The first steady shop has one row. The rows of the last are only repeated.
constexpr int64_t shop_of_steady_row[steady_rows] = {0, 1, 1, 1, 2, 2};
constexpr int64_t updated_steady_rows = 4;

} // namespace

table_input::table_input(client_process& in, random_source& random, int32_t partitions)
    : process_(in), random_(random), partitions_(partitions) {
  for (int64_t id = 0; id < steady_rows; ++id)
    put({id, shop_of_steady_row[id], ++last_amount_});
  while (next_id_ < steady_rows + active_orders)
    active_.push_back(next_id_++);
}

void table_input::start() {
  if (!producer_) {
    producer_ = std::make_shared<client::producer_engine>(process_.core(), process_.config());
    process_.core()->add(producer_);
  }
  producer_->start([this](const client::result<void>& started) {
    if (process_.core()->stopped()) return;
    process_.after(order_interval, [this, ok = started.ok()] { ok ? go_on() : start(); });
  });
}

void table_input::go_on() {
  if (is_complete()) return;
  if (!stopped_) {
    change_an_order();
    change_an_order();
    if (chance(random_, 20)) replace_active_order();
  }
  send_changes();
  process_.after(order_interval, [this] { go_on(); });
}

// -- changes ---

void table_input::change_an_order() {
  const auto kind = random_.below(100);
  if (kind < 25) {
    const auto id = between(random_, 0, steady_rows - 1);
    if (unstored_.contains(id)) return;
    auto row = orders_.at(id);
    if (id < updated_steady_rows && chance(random_, 80)) row.amount = ++last_amount_;
    put(row);
  } else if (kind < 31 && !resting_.empty()) {
    const auto chosen = resting_.begin() + static_cast<ptrdiff_t>(random_.below(resting_.size()));
    if (unstored_.contains(*chosen)) return;
    remove(*chosen);
    resting_.erase(chosen);
  } else if (const auto id = active_[random_.below(active_.size())]; !unstored_.contains(id)) {
    change_active_order(id);
  }
}

void table_input::change_active_order(int64_t id) {
  const auto kind = random_.below(100);
  const auto found = orders_.find(id);
  if (kind < 12) return remove(id);
  if (kind < 16) return remove(id, "unreadable");
  if (found == orders_.end() || kind < 40) return put({id, draw_shop(), ++last_amount_});
  put({id, found->second.shop, kind < 55 ? found->second.amount : ++last_amount_});
}

void table_input::replace_active_order() {
  auto& id = active_[random_.below(active_.size())];
  if (orders_.contains(id)) resting_.push_back(id);
  id = next_id_++;
}

int64_t table_input::draw_shop() { return steady_shops + between(random_, 0, changing_shops - 1); }

void table_input::put(const order_row& row) {
  orders_[row.id] = row;
  unstored_[row.id] = {encode_order(row)};
}

void table_input::remove(int64_t id, std::optional<std::string> value) {
  orders_.erase(id);
  unstored_[id] = {std::move(value)};
}

void table_input::send_changes() {
  for (auto& [id, next] : unstored_) {
    if (next.is_sent) continue;
    const auto key = std::to_string(id);
    client::record_ref record;
    record.key = key;
    if (next.value) record.value = *next.value;
    record.partition = static_cast<int32_t>(id % partitions_);
    auto answered = [this, row = id](const client::result<client::delivery>& outcome) {
      unstored_.at(row).is_sent = false;
      if (!outcome) return;
      unstored_.erase(row);
      ++acknowledged_;
    };
    next.is_sent = producer_->append(order_topic, record, answered).ok();
  }
}

} // namespace pessoa::sim
