// A table of orders, their totals by customer, and a plain computation of those. An order is "CUSTOMER:AMOUNT".
#pragma once

#include "pessoa/streams.hpp"

#include <map>
#include <optional>
#include <stdexcept>
#include <string>
#include <vector>

namespace pessoa::streams::test {

struct customer_order {
  std::string customer;
  int64_t amount = 0;
};

} // namespace pessoa::streams::test

template <>
struct pessoa::streams::codec<pessoa::streams::test::customer_order> {
  static test::customer_order decode(std::string_view bytes) {
    const auto colon = bytes.find(':');
    if (colon == std::string_view::npos) throw std::invalid_argument{"it has no amount"};
    return {std::string{bytes.substr(0, colon)}, std::stoll(std::string{bytes.substr(colon + 1)})};
  }
};

namespace pessoa::streams::test {

// `group_of` is the function of group_by(). Each total is written after `label`.
template <class F>
topology order_totals(F group_of, const std::string& label = {}) {
  topology app{"app"};
  app.read_table<std::string, customer_order>("rows", "orders")
      .group_by("groups", std::move(group_of))
      .aggregate(
          "totals", int64_t{0}, [](int64_t& sum, const customer_order& each) { sum += each.amount; },
          [](int64_t& sum, const customer_order& each) { sum -= each.amount; })
      .updates()
      .map([label](const std::optional<int64_t>& sum) {
        return sum ? std::optional{label + std::to_string(*sum)} : std::nullopt;
      })
      .write("out");
  return app;
}

inline topology totals_by_customer() { return order_totals(&customer_order::customer); }

// Leaves out the orders below `least`.
inline std::optional<std::string> customer_from(int64_t least, const customer_order& of) {
  return of.amount >= least ? std::optional{of.customer} : std::nullopt;
}

using latest_values = std::map<std::string, std::string>;

inline void apply_records(latest_values& table, const std::vector<client::record>& records) {
  for (const auto& each : records)
    if (each.value)
      table[*each.key] = *each.value;
    else
      table.erase(*each.key);
}

// The totals of the orders from `least` on, computed plainly.
inline latest_values select_from(const latest_values& orders, int64_t least = 0) {
  std::map<std::string, int64_t> totals;
  for (const auto& [key, order] : orders) {
    const auto colon = order.find(':');
    if (colon == std::string::npos) continue;
    if (const int64_t amount = std::stoll(order.substr(colon + 1)); amount >= least)
      totals[order.substr(0, colon)] += amount;
  }
  latest_values out;
  for (const auto& [customer, total] : totals)
    out[customer] = std::to_string(total);
  return out;
}

} // namespace pessoa::streams::test
