// The continuous query over tables of a simulation, and a plain computation of the same results.
//
// Orders belong to shops, and a joined table gives most shops a region. A result lists the rows that it was made of, so it shows
// every row that is missing, doubled or outdated.
#pragma once

#include "pessoa/streams/graph.hpp"
#include "pessoa/streams/join_changes.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace pessoa::sim {

inline constexpr const char* order_topic = "orders";
inline constexpr const char* order_result_topic = "order-results";

// Rows and shops below these numbers are steady: such a row only gets greater amounts, and such a shop keeps its region.
inline constexpr int64_t steady_rows = 6, steady_shops = 3;

struct order_row {
  int64_t id = 0, shop = 0;
  int64_t amount = 0; // no two versions of any rows have the same
};
using order_table = std::map<int64_t, order_row>; // by id
using region_table = std::map<int64_t, int64_t>;  // by shop

struct table_query {
  enum class shape : uint8_t { totals_by_shop, totals_by_region, rows_with_region };
  shape kind = shape::totals_by_shop;
  // Each statement has another filter, and puts its number into its results.
  int64_t statement = 0;
};
std::string to_string(const table_query& query);

struct order_result {
  int64_t statement = 0;
  int64_t group = 0;
  std::map<int64_t, int64_t> amounts; // by row
  int64_t mismatches = 0; // subtractions of what the group lacked, and additions of rows that it had
  friend bool operator==(const order_result&, const order_result&) = default;
};
using order_results = std::map<std::string, order_result>; // by the key of their records

std::string encode_order(const order_row& row);
// Null for a tombstone, and for a value that is no order.
std::optional<int64_t> amount_of(std::optional<std::string_view> value);
std::string encode_order_result(const order_result& result);
order_result decode_order_result(std::string_view bytes);

// One worker's copy of the joined table.
struct region_copy {
  region_table rows;
  std::shared_ptr<streams::detail::join_changes> changes = std::make_shared<streams::detail::join_changes>();
};
uint64_t shop_digest(int64_t shop);

// `on_read` sees each record of the orders that a task reads. `regions` outlives the graph.
streams::detail::graph table_graph(const table_query& query, const region_copy& regions,
                                   std::function<void(const client::received&)> on_read);
order_results expected_order_results(const table_query& query, const order_table& orders,
                                     const region_table& regions);

} // namespace pessoa::sim
