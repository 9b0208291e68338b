// The tree of a query while it is planned. Its expressions are resolved, and not yet compiled.
#pragma once

#include "services/sql/planner/column_registry.hpp"

#include <functional>
#include <set>

namespace pessoa::sql {

struct logical_plan {
  enum class kind : uint8_t {
    scan,
    one_row,    // without columns
    outer_rows, // the distinct values that a subquery reads from the left input of its join
    filter,
    clock_filter,
    map, // adds columns
    unnest,
    union_all,
    join,
    aggregate,
    top
  };
  kind of = kind::one_row;
  size_t position = 0;
  std::vector<logical_plan> inputs = {};
  std::vector<syntax> conditions = {}; // of a scan, a filter or a join; all must hold
  // Those that it gives. Of an aggregate or a top: the keys of its groups, which a top does not pass on.
  column_definitions columns = {};
  // Of an aggregate: its aggregates. Of a top: its rank. Of unnest: the element's position. Of a mark join: the mark.
  // Of a union: the place of the branch's record.
  column_definitions results = {};
  column_definitions window = {}; // of an aggregate: the start and the end

  size_t source = 0; // of a scan
  join_kind join =
      join_kind::inner; // never right or cross; of unnest: left if it keeps rows without elements
  std::optional<size_t> subquery = {};           // ties a join to its outer_rows
  std::optional<size_t> needs_key_at = {};       // of a join that the statement spells: its position
  bool follows_comma = false, may_cross = false; // as an input of an inner join
  bool is_distinct = false;                      // of an aggregate that stands for DISTINCT
  // -- of a top ---
  std::vector<order_item> order = {};
  uint64_t offset = 0;
  std::optional<uint64_t> rank_max = {}; // counts the offset too

  std::vector<size_t> needed = {}; // the columns that are read above it, once the tree is pruned

  [[nodiscard]] bool is_join(join_kind wanted) const { return of == kind::join && join == wanted; }
  [[nodiscard]] bool is_keyless_aggregate() const {
    return of == kind::aggregate && columns.empty() && window.empty();
  }
};

// Puts an operator on top of `input`.
logical_plan& wrap(logical_plan& input, logical_plan::kind of);
void add_filter(logical_plan& input, std::vector<syntax> conditions);
logical_plan make_join(logical_plan left, logical_plan right, join_kind kind, std::vector<syntax> conditions);

// Calls `visit` with each expression of this one operator. Those in `compared_with` are never evaluated, and are left out.
template <class Node, class Visitor>
void for_each_expression(Node& node, const Visitor& visit) {
  for (auto& each : node.conditions)
    visit(each);
  for (auto* definitions : {&node.columns, &node.results, &node.window})
    for (auto& each : *definitions)
      visit(each.value);
  for (auto& each : node.order)
    visit(each.value);
}

// Inputs first.
template <class Node, class Visitor>
void for_each_operator(Node& node, const Visitor& visit) {
  for (auto& each : node.inputs)
    for_each_operator(each, visit);
  visit(node);
}

// Columns by syntax::source, so that one number stands for all columns of a scan, and for all members of a star.
using producers = std::set<size_t>;

// Of the columns that the operator passes on.
producers producers_of(const logical_plan& node);
// Of the columns that an expression reads.
producers producers_of(const syntax& expression);
// Of the columns that a subquery reads from enclosing queries.
producers free_producers_of(const logical_plan& subquery);

bool reads_any(const syntax& expression, const producers& among);
bool reads_only(const syntax& expression, const producers& among);

// If the condition equates something of `first` with something of `second`: the index of the former operand.
std::optional<size_t> find_key_operand(const syntax& condition, const producers& first,
                                       const producers& second);

// Operations that only the planner writes.
namespace planned_operation {
inline constexpr const char* identical =
    "is identical to"; // the same value in the same spelling, or NULL twice
inline constexpr const char* only_value =
    "only value";                                   // of a scalar subquery: its value, and its number of rows
inline constexpr const char* result = "result";     // of the statement, which must be fit for JSON
inline constexpr const char* branches = "branches"; // of a union
inline constexpr const char* object = "key object"; // the names are in its path
} // namespace planned_operation

syntax operation_of(std::string name, std::vector<syntax> arguments);
syntax call_of(std::string name, std::vector<syntax> arguments, size_t position);

} // namespace pessoa::sql
