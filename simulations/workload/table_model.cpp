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

using streams::detail::contribution;
using streams::detail::stored_row;

// Null: the filter or the join leaves the row out.
std::optional<int64_t> group_of(const table_query& query, const order_row& row, const region_table& regions) {
  if (row.id >= steady_rows && (row.amount + query.statement) % 7 == 0) return std::nullopt;
  if (query.kind == table_query::shape::totals_by_shop) return row.shop;
  const auto found = regions.find(row.shop);
  return found == regions.end() ? std::nullopt : std::optional{found->second};
}

void add_order(order_result& to, const order_row& row) {
  if (!to.amounts.emplace(row.id, row.amount).second) ++to.mismatches;
}

void subtract_order(order_result& from, const order_row& row) {
  const auto removed = from.amounts.extract(row.id);
  if (!removed || removed.mapped() != row.amount) ++from.mismatches;
}

void write_totals(streams::topology& app, const table_query& query, const region_table& regions) {
  app.read_table<int64_t, order_row>("rows", order_topic)
      .group_by("groups", [query, &regions](const order_row& row) { return group_of(query, row, regions); })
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

// As SQL builds a join without aggregates.
void write_joined_rows(streams::topology& app, const table_query& query, const region_table& regions) {
  auto read = [](const client::received& record, std::string& columns) {
    if (record.value) columns += encode_order(streams::codec<order_row>::decode(*record.value));
    return record.value.has_value();
  };
  auto contribute = [query, &regions](const stored_row& stored, contribution& out) {
    const auto row = streams::codec<order_row>::decode(stored.columns);
    if (const auto group = group_of(query, row, regions))
      out.items.push_back({"", encode_order_result({query.statement, *group, {{row.id, row.amount}}})});
  };
  const auto rows = app.read_rows(order_topic, {.name = "rows", .read = read, .contribute = contribute});
  streams::stream<streams::unkeyed, std::optional<std::string>>{rows}.write(order_result_topic);
}

void report_lookups(streams::detail::row_node& rows, const region_copy& regions) {
  rows.joins = regions.changes;
  rows.contribute = [inner = std::move(rows.contribute)](const stored_row& stored, contribution& out) {
    inner(stored, out);
    out.lookups.push_back(shop_digest(streams::codec<order_row>::decode(stored.columns).shop));
  };
}

} // namespace

std::string to_string(const table_query& query) {
  constexpr const char* names[] = {"totals by shop", "totals by region", "rows with their region"};
  return joined(names[static_cast<size_t>(query.kind)], ", statement ", query.statement);
}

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

uint64_t shop_digest(int64_t shop) { return streams::detail::join_digest(0, std::to_string(shop)); }

streams::detail::graph table_graph(const table_query& query, const region_copy& regions,
                                   std::function<void(const client::received&)> on_read) {
  streams::topology app{"tables"};
  app.tag(streams::statement_tag, to_string(query));
  if (query.kind == table_query::shape::rows_with_region)
    write_joined_rows(app, query, regions.rows);
  else
    write_totals(app, query, regions.rows);
  auto graph = app.internals();
  for (auto& node : graph.nodes) {
    auto* rows = std::get_if<streams::detail::row_node>(&node.kind);
    if (rows == nullptr) continue;
    if (query.kind != table_query::shape::totals_by_shop) report_lookups(*rows, regions);
    rows->read = [inner = std::move(rows->read), on_read](const client::received& record,
                                                          std::string& columns) {
      on_read(record);
      return inner(record, columns);
    };
  }
  return graph;
}

order_results expected_order_results(const table_query& query, const order_table& orders,
                                     const region_table& regions) {
  order_results out;
  for (const auto& [id, row] : orders) {
    const auto group = group_of(query, row, regions);
    if (!group) continue;
    auto& result = out[std::to_string(query.kind == table_query::shape::rows_with_region ? id : *group)];
    result.statement = query.statement;
    result.group = *group;
    result.amounts[id] = row.amount;
  }
  return out;
}

} // namespace pessoa::sim
