// The continuous query over tables of a simulation, and a plain computation of the same results.
//
// Orders belong to shops. A result lists the rows that it was made of, so it shows every row that is missing, doubled or outdated.
#pragma once

#include "pessoa/streams/graph.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace pessoa::sim {

inline constexpr const char* order_topic = "orders";
inline constexpr const char* order_result_topic = "order-results";

// Rows and shops below these numbers are steady: such a row only gets greater amounts, and such a shop has no other rows.
inline constexpr int64_t steady_rows = 6, steady_shops = 3;

struct order_row {
  int64_t id = 0, shop = 0;
  int64_t amount = 0; // no two versions of any rows have the same
};
using order_table = std::map<int64_t, order_row>; // by id

struct table_query {
  // Each statement has another filter, and puts its number into its results.
  int64_t statement = 0;
  // Each release of the program has another filter too. No task is told of it, so only the sweep at an opening applies it.
  int64_t release = 0;
  friend bool operator==(const table_query&, const table_query&) = default;
};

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

// `on_read` sees each record of the orders that a task reads.
streams::detail::graph table_graph(const table_query& query,
                                   std::function<void(const client::received&)> on_read);
order_results expected_order_results(const table_query& query, const order_table& orders);

} // namespace pessoa::sim
