#include "connect/command/expressions.hpp"

#include "tools/common/worker/record_query.hpp"

namespace pessoa::connect {

namespace {

using query_ptr = std::shared_ptr<cli::record_query>;

query_ptr prepare_expression(settings& given, const std::string& key) {
  if (!given.has(key)) return nullptr;
  const cli::expression wanted{"is no expression", given.text(key)};
  auto query = key == "where" ? cli::record_query::prepare({}, wanted)
                              : cli::record_query::prepare({wanted}, std::nullopt);
  if (!query) given.refuse(key, query.error().message + "; " + query.error().hint);
  return query ? *query : nullptr;
}

std::optional<std::string> computed(const query_ptr& query, const char* name, const client::received& record,
                                    std::optional<std::string_view> unchanged) {
  if (!query) return std::optional<std::string>{unchanged};
  query->evaluate(record);
  return cli::bytes_of(query->column(0), name);
}

} // namespace

record_transform read_expressions(settings& given) {
  const auto where = prepare_expression(given, "where"), key = prepare_expression(given, "key"),
             value = prepare_expression(given, "value");
  if (!where && !key && !value) return {};
  return [where, key, value](const client::received& record) -> result<std::optional<key_and_value>> {
    try {
      if (where && record.value && !where->evaluate(record)) return std::optional<key_and_value>{};
      return std::optional{
          key_and_value{computed(key, "key", record, record.key),
                        computed(record.value ? value : nullptr, "value", record, record.value)}};
    } catch (const std::runtime_error& e) {
      return {ec::invalid_record, std::string{"an expression fails: "} + e.what()};
    }
  };
}

// SQLite refuses the expression if it names a column that two tables have.
bool reads_value(const std::string& expression) {
  const cli::expression probe{"key",
                              "SELECT (" + expression + "\n) FROM (SELECT 1 AS value), (SELECT 2 AS value)"};
  return !cli::record_query::prepare({probe}, std::nullopt);
}

} // namespace pessoa::connect
