// Evaluates one expression over one value.
#pragma once

#include "services/expressions/record_query.hpp"

#include <catch2/catch.hpp>

#include <cmath>

namespace pessoa::cli::testing {

inline std::shared_ptr<expressions::record_query> prepared(const std::string& text,
                                                           expressions::expression_use use) {
  const expressions::expression given{"--flag", text, use};
  auto query = use == expressions::expression_use::condition
                   ? expressions::record_query::prepare({}, given)
                   : expressions::record_query::prepare({given}, std::nullopt);
  INFO(text);
  if (!query) FAIL(query.error().message);
  return *query;
}

inline client::received record_with(std::string_view value) {
  return {.topic = "orders", .timestamp_ms = 1000, .key = R"({"id":"7","caf\u00e9":1})", .value = value};
}

// As SQL would write it, with the mark j before JSON.
inline std::string literal_of(const expressions::sql_value& value) {
  if (const auto* text = std::get_if<expressions::sql_text>(&value))
    return (text->is_json ? "j'" : "'") + std::string{text->bytes} + "'";
  if (const auto* real = std::get_if<double>(&value)) {
    const auto digits = std::isfinite(*real) ? *expressions::bytes_of(value, "") : std::to_string(*real);
    return digits.find_first_not_of("-0123456789") == digits.npos ? digits + ".0" : digits;
  }
  return expressions::bytes_of(value, "").value_or("NULL");
}

// A literal; "passes" or "fails" for a condition; "bad: " and the reason for a bad record.
inline std::string result_of(expressions::record_query& query, expressions::expression_use use,
                             std::string_view value) {
  try {
    const bool holds = query.evaluate(record_with(value));
    return use != expressions::expression_use::condition ? literal_of(query.column(0))
           : holds                                       ? "passes"
                                                         : "fails";
  } catch (const std::runtime_error& e) {
    return std::string{"bad: "} + e.what();
  }
}

} // namespace pessoa::cli::testing
