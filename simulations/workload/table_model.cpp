#include "simulations/workload/table_model.hpp"

#include "pessoa/streams/topology.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/json_io.hpp"
#include "services/streams/core/statement_tag.hpp"

#include <nlohmann/json.hpp>

#include <optional>
#include <utility>
#include <variant>

namespace pessoa::sim {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(order_row, id, shop, amount)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(order_result, statement, group, amounts, mismatches)

namespace {

// Null: the filter leaves the row out.
std::optional<int64_t> group_of(const table_query& query, const order_row& row) {
  if (row.id >= steady_rows && (row.amount + query.statement + query.release) % 7 == 0) return std::nullopt;
  return row.shop;
}

void add_order(order_result& to, const order_row& row) {
  if (!to.amounts.emplace(row.id, row.amount).second) ++to.mismatches;
}

void subtract_order(order_result& from, const order_row& row) {
  const auto removed = from.amounts.extract(row.id);
  if (!removed || removed.mapped() != row.amount) ++from.mismatches;
}

void write_totals(streams::topology& app, const table_query& query) {
  app.read_table<int64_t, order_row>("rows", order_topic)
      .group_by("groups", [query](const order_row& row) { return group_of(query, row); })
      .aggregate("totals", order_result{}, add_order, subtract_order)
      .updates()
      .map([query](int64_t group, std::optional<order_result> total) {
        if (total) {
          total->statement = query.statement;
          total->group = group;
        }
        return total;
      })
      .write(order_result_topic);
}

} // namespace

std::string encode_order(const order_row& row) { return streams::codec<order_row>::encode(row); }

std::optional<int64_t> amount_of(std::optional<std::string_view> value) {
  if (!value || !json_io::is_valid(*value)) return std::nullopt;
  return streams::codec<order_row>::decode(*value).amount;
}

std::string encode_order_result(const order_result& result) {
  return streams::codec<order_result>::encode(result);
}

order_result decode_order_result(std::string_view bytes) {
  return streams::codec<order_result>::decode(bytes);
}

streams::detail::graph table_graph(const table_query& query,
                                   std::function<void(const client::received&)> on_read) {
  streams::topology app{"tables"};
  app.tag(streams::statement_tag, joined("statement ", query.statement));
  write_totals(app, query);
  auto graph = app.internals();
  for (auto& node : graph.nodes) {
    auto* rows = std::get_if<streams::detail::row_node>(&node.kind);
    if (rows == nullptr) continue;
    rows->read = [inner = std::move(rows->read), on_read](const client::received& record,
                                                          std::string& columns) {
      on_read(record);
      return inner(record, columns);
    };
  }
  return graph;
}

order_results expected_order_results(const table_query& query, const order_table& orders) {
  order_results out;
  for (const auto& [id, row] : orders) {
    const auto group = group_of(query, row);
    if (!group) continue;
    auto& result = out[std::to_string(*group)];
    result.statement = query.statement;
    result.group = *group;
    result.amounts[id] = row.amount;
  }
  return out;
}

} // namespace pessoa::sim
