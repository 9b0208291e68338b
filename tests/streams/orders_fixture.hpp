// Orders that look up their customer's land, on the untyped nodes that SQL uses. An order is "CUSTOMER:AMOUNT".
#pragma once

#include "pessoa/streams.hpp"
#include "pessoa/streams/join_changes.hpp"

#include <map>
#include <memory>
#include <optional>
#include <string>

namespace pessoa::streams::test {

// A joined table. An order of a customer in the land "?" is bad.
struct customers {
  std::map<std::string, std::string> lands;
  bool answers_rounds = true;
  std::shared_ptr<detail::join_changes> changes = std::make_shared<detail::join_changes>([this] {
    if (answers_rounds) run_round();
  });

  void run_round() const {
    changes->begin_round();
    changes->end_round();
  }
  void move(const std::string& customer, const std::string& land) {
    lands[customer] = land;
    changes->key_changed(detail::join_digest(1, customer));
  }
};

// With groups, an item is the amount under its land. Without, it is "LAND:AMOUNT". Amounts below `least` are left out.
inline detail::row_node joined_orders(const customers& table, bool has_groups, int64_t least = 0) {
  auto read = [](const client::received& record, std::string& columns) {
    if (record.value && record.value->find(':') == std::string_view::npos)
      throw std::invalid_argument{"it has no amount"};
    columns += record.value.value_or("");
    return record.value.has_value();
  };
  auto contribute = [&table, has_groups, least](const detail::stored_row& row, detail::contribution& out) {
    const std::string customer{row.columns.substr(0, row.columns.find(':'))};
    const std::string amount{row.columns.substr(customer.size() + 1)};
    out.lookups.push_back(detail::join_digest(1, customer));
    const auto land = table.lands.find(customer);
    if (land == table.lands.end() || std::stoll(amount) < least) return;
    if (land->second == "?") out.bad = "its land is unknown";
    if (has_groups)
      out.items.push_back({land->second, amount});
    else
      out.items.push_back({{}, land->second + ":" + amount});
  };
  return {"rows", read, contribute, table.changes};
}

// The result is "SUM/LEAST", with the least amount from the group's entries. A sum of 13 cannot be computed.
inline detail::group_node sum_and_least(const std::string& key_prefix = {}) {
  auto by = [](int64_t sign) {
    return [sign](void* sum, std::string_view item, detail::group_entries& entries) {
      *static_cast<int64_t*>(sum) += sign * codec<int64_t>::decode(item);
      const auto key = std::string(9 - item.size(), ' ') + std::string{item};
      const auto count = codec<int64_t>::decode(entries.get(key).value_or("0")) + sign;
      count == 0 ? entries.erase(key) : entries.put(key, std::to_string(count));
    };
  };
  auto node = detail::make_group("totals", int64_t{0}, by(1), by(-1));
  node.result = [key_prefix](void* state, detail::group_entries& entries, detail::group_result& out) {
    const auto sum = detail::as<int64_t>(state);
    const auto least = entries.first({}, {});
    if (sum == 13) out.withdrawn = out.key + " is unlucky";
    out.key.insert(0, key_prefix);
    out.value = detail::make_box(std::optional<std::string>{
        std::to_string(sum) + "/" + (least ? std::to_string(std::stoll(std::string{least->key})) : "none")});
  };
  node.tombstone = [] { return detail::make_box(std::optional<std::string>{}); };
  return node;
}

inline topology over_orders(detail::row_node rows, std::optional<detail::group_node> groups) {
  topology app{"app"};
  auto last = app.read_rows("orders", std::move(rows));
  if (groups) last = detail::group_rows(last, "groups").then(std::move(*groups));
  stream<unkeyed, std::optional<std::string>>{last}.write("out");
  return app;
}

inline topology totals_by_land(const customers& table) {
  return over_orders(joined_orders(table, true), sum_and_least());
}
inline topology orders_with_land(const customers& table) {
  return over_orders(joined_orders(table, false), std::nullopt);
}

using latest_values = std::map<std::string, std::string>;

inline void apply_records(latest_values& table, const std::vector<client::record>& records) {
  for (const auto& each : records)
    if (each.value)
      table[*each.key] = *each.value;
    else
      table.erase(*each.key);
}

// The result of totals_by_land() or orders_with_land(), computed plainly.
inline latest_values select_from(const latest_values& orders, const customers& table, bool has_groups) {
  latest_values out;
  std::map<std::string, std::pair<int64_t, int64_t>> totals;
  for (const auto& [key, order] : orders) {
    const auto colon = order.find(':');
    const auto land = table.lands.find(order.substr(0, colon));
    if (colon == std::string::npos || land == table.lands.end() || land->second == "?") continue;
    const int64_t amount = std::stoll(order.substr(colon + 1));
    auto& [sum, least] = totals.try_emplace(land->second, 0, amount).first->second;
    sum += amount;
    least = std::min(least, amount);
    if (!has_groups) out[key] = land->second + order.substr(colon);
  }
  for (const auto& [land, total] : totals)
    if (has_groups && total.first != 13)
      out[land] = std::to_string(total.first) + "/" + std::to_string(total.second);
  return out;
}

} // namespace pessoa::streams::test
