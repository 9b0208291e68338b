// Translates the tree of PostgreSQL's parser into syntax.hpp. Only for the sources of this folder. Throws refusal.
#pragma once

#include "services/sql/parser/statement_text.hpp"
#include "services/types/time_zone.hpp"

#include <pg_query/pg_query.pb-c.h>

#include <algorithm>
#include <functional>
#include <span>

namespace pessoa::sql::parse_tree {

using pg_node = PgQuery__Node;
using pg_list = std::span<pg_node* const>;
using enum syntax::kind;

// The parser recurses for each term of a sum, and 5,000 of them overflow a stack of 8 MiB.
inline constexpr size_t tokens_max = 2000;
inline constexpr const char* example =
    "SELECT shop, sum(amount) FROM orders WHERE amount > 100 GROUP BY shop";

inline size_t position_of(int32_t location) { return static_cast<size_t>(std::max(0, location)); }

[[noreturn]] inline void refuse(int32_t location, std::string message, std::string remedy) {
  throw refusal{position_of(location), std::move(message), std::move(remedy)};
}

[[noreturn]] inline void refuse_for_duckdb(int32_t location, std::string message, std::string remedy = {}) {
  throw refusal{position_of(location), std::move(message), std::move(remedy), true};
}

inline std::string_view name_in(const pg_node* node) {
  return node->node_case == PG_QUERY__NODE__NODE_STRING ? node->string->sval : "";
}

// The grammar qualifies its own functions and types.
inline std::string dotted_name(pg_list names) {
  std::string out;
  for (const auto* each : names.subspan(names.size() == 2 && name_in(names[0]) == "pg_catalog" ? 1 : 0))
    out.append(out.empty() ? "" : ".").append(name_in(each));
  return out;
}

inline syntax negated_if(bool negates, syntax condition) {
  if (!negates) return condition;
  syntax out{operation, "not", {}, condition.position};
  out.arguments.push_back(std::move(condition));
  return out;
}

// `near` is the position for a node that has none.
struct expression_source {
  const statement_text& text;
  std::function<syntax(const PgQuery__SubLink&)> translate_subquery;

  [[nodiscard]] syntax translate(const pg_node* node, int32_t near) const;
  [[nodiscard]] std::vector<syntax> translate_all(pg_list nodes, int32_t near) const;
  [[nodiscard]] order_item translate_order(const PgQuery__SortBy& item, int32_t near) const;
};

// `zone` goes into the command that hands the statement to DuckDB.
void translate_statement(const PgQuery__ParseResult& tree, const statement_text& text,
                         const types::time_zone& zone, statement& out);

} // namespace pessoa::sql::parse_tree
