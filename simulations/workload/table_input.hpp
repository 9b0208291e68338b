// Changes the table of table_model.hpp, and remembers its present rows.
//
// Orders are inserted, updated, repeated, moved to other shops, made unreadable and deleted. Most come to rest after a while, and
// some of those are deleted for good, so that no later record hides a wrong result.
#pragma once

#include "client/rpc/producer_engine.hpp"
#include "simulations/workload/table_model.hpp"
#include "simulations/world/client_process.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace pessoa::sim {

class table_input {
public:
  // `in` and `random` outlive it.
  table_input(client_process& in, random_source& random, int32_t partitions);

  // Inside the loop of the process, as is its destruction.
  void start();
  void stop() { stopped_ = true; }

  // It has stopped, and every change is acknowledged.
  [[nodiscard]] bool is_complete() const { return stopped_ && unstored_.empty(); }
  // Without the unreadable ones.
  [[nodiscard]] const order_table& orders() const { return orders_; }
  [[nodiscard]] uint64_t acknowledged() const { return acknowledged_; }

private:
  struct change {
    std::optional<std::string> value;
    bool is_sent = false;
  };

  void go_on();
  void change_an_order();
  void change_active_order(int64_t id);
  void replace_active_order();
  int64_t draw_shop();
  void put(const order_row& row);
  void remove(int64_t id, std::optional<std::string> value = std::nullopt);
  void send_changes();

  client_process& process_;
  random_source& random_;
  int32_t partitions_;
  std::shared_ptr<client::producer_engine> producer_;
  order_table orders_;
  // At most one for each row. It is repeated until it is acknowledged, so the topic ends with the rows of `orders_`.
  std::map<int64_t, change> unstored_;
  std::vector<int64_t> active_, resting_;
  int64_t next_id_ = steady_rows, last_amount_ = 0;
  uint64_t acknowledged_ = 0;
  bool stopped_ = false;
};

} // namespace pessoa::sim
