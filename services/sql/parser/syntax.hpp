// A statement as the parser hands it on: only the forms of our subset. Positions count bytes of the statement's text.
#pragma once

#include "schema/remedies.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace pessoa::sql {

// Of a query that takes one record at a time.
inline constexpr size_t sources_max = 8;

// Thrown for a statement outside the subset. The parser and the planner turn it into an error.
struct refusal {
  size_t position = 0;
  std::string message, remedy;
  bool suits_duckdb = false;                     // the error also shows how to run the statement there
  std::optional<remedy_code> worded_remedy = {}; // the planner words it as `remedy`
};

// A member of an object, or an element of an array.
struct path_step {
  static constexpr int32_t any_index = INT32_MIN;
  std::string name;
  std::optional<int32_t> index = {};

  // Each element of an array; the latter also takes those of its inner arrays, as unnest does.
  static path_step any_element() { return {{}, any_index}; }
  static path_step any_leaf() { return {"leaf", any_index}; }
  friend bool operator==(const path_step&, const path_step&) = default;
};
using member_path = std::vector<path_step>;

struct sort_order {
  bool descends = false, nulls_first = false;
  friend bool operator==(const sort_order&, const sort_order&) = default;
};

struct query_syntax;

struct syntax {
  enum class kind : uint8_t {
    null,
    boolean,
    number,
    string,
    column,
    star,
    header,
    window_bound,
    operation,
    call,
    cast,
    subquery,
    computed // a column that an operator of the plan tree gives
  };
  kind of = kind::null;
  // The text of a constant, or the name of a header, bound, operator, function, type or computed column. Of a subquery:
  // "exists", "scalar", or the comparison that its arguments must satisfy with any of its rows.
  std::string name = {};
  // Of "case": conditions and results in turn, and the default. "case of" has its operand before them. Of a cast: the
  // operand, and a numeric's precision and scale.
  std::vector<syntax> arguments = {};
  size_t position = 0;
  member_path path = {};    // of a column; it begins with the qualifier, if any, until that is resolved
  bool is_distinct = false; // count(DISTINCT x)
  bool has_filter = false;  // the last argument is an aggregate's FILTER
  // Of a call with ORDER BY. Those keys follow its other arguments, and precede the FILTER.
  std::vector<sort_order> order = {};
  bool has_over = false; // its other arguments are the keys of PARTITION BY
  std::shared_ptr<const query_syntax> query = {};
  // -- once a column, star or header is resolved ---
  size_t source = 0;                    // of a computed column: itself, or the star whose member it is
  std::optional<size_t> column_id = {}; // in a plan tree
  std::string qualifier = {};           // tells the sources of a join apart, whatever their aliases
  std::string written_qualifier = {};   // its first name, as the statement has it
  bool is_guess = false;        // a column that the planner has added, and that its source need not have
  std::string group_alias = {}; // of a key of GROUP BY: the alias of the select list by which it was named

  [[nodiscard]] bool is_operation(std::string_view wanted) const {
    return of == kind::operation && name == wanted;
  }
  [[nodiscard]] bool reads_record() const {
    return of == kind::column || of == kind::star || of == kind::header;
  }
  [[nodiscard]] bool is_reference() const { return reads_record() || of == kind::computed; }
  // Without those of ORDER BY and FILTER.
  [[nodiscard]] size_t argument_count() const {
    return arguments.size() - order.size() - (has_filter ? 1 : 0);
  }
};

// The operations for x.name and x[1], where x is no column of a record. Their further arguments are the name, or the subscripts.
inline constexpr const char* member_operation = ".";
inline constexpr const char* element_operation = "element";
syntax with_steps(syntax value, const member_path& path);

// Of a resolved column: where its name begins, behind an alias.
inline size_t position_of_name(const syntax& column) {
  return column.position + (column.written_qualifier.empty() ? 0 : column.written_qualifier.size() + 1);
}
inline bool has_query(const syntax& node) { return node.query != nullptr; }
// Whether it is now() or current_date.
bool reads_clock(const syntax& node);
// Whether it is a call that gives a row for each element of an array.
bool is_unnest(const syntax& node);
// Whether that argument is the operand or a condition of a CASE, and so none of its results.
bool chooses_case(const syntax& node, size_t argument);

// A normal form: resolved expressions with the same text mean the same.
std::string to_text(const syntax& of);
std::string to_text(const member_path& path);

enum class join_kind : uint8_t {
  inner,
  left,
  right,
  full,
  cross,
  mark // only in plans: each left row once, with whether it has a match
};

// A topic, unless it has a query, an array or a nested join.
struct source_syntax {
  enum class reading : uint8_t { by_topic, latest, changes };
  std::string topic;
  std::optional<std::string> alias = {}; // folded to lower case, unless it was quoted
  reading read_as = reading::by_topic;
  join_kind join = join_kind::inner;
  std::optional<syntax> condition = {}; // of ON
  size_t position = 0;
  bool follows_comma = false;
  std::vector<std::string> using_names = {};
  std::shared_ptr<const query_syntax> query = {}; // also for a name of WITH
  size_t visible_depth = 0;            // the number of enclosing queries whose columns that can read
  std::optional<syntax> unnested = {}; // the call
  bool has_ordinality = false;
  std::vector<std::string> column_names = {};
  std::shared_ptr<const std::vector<source_syntax>> nested = {};

  [[nodiscard]] bool is_topic() const { return !query && !unnested && !nested; }
  [[nodiscard]] bool is_left_join() const { return join == join_kind::left; }
};

struct select_item {
  syntax value;
  std::optional<std::string> alias = {};
  std::optional<std::string> stored_as = {}; // by the column list of an INSERT
};

struct order_item {
  syntax value;
  sort_order order = {};
};

// A SELECT. One with branches is their UNION ALL, and has no other part.
struct query_syntax {
  size_t position = 0;
  bool is_distinct = false;
  std::vector<syntax> distinct_on = {};
  std::vector<select_item> select = {};
  std::vector<source_syntax> sources = {};
  std::optional<syntax> where = {}, having = {}, limit = {}, offset = {};
  std::vector<syntax> group_by = {};
  std::vector<order_item> order_by = {};
  std::vector<std::shared_ptr<const query_syntax>> branches = {};
};

struct statement : query_syntax {
  std::string text;
  size_t hidden_bytes = 0;           // at the front of the text, which the user has not written
  std::optional<std::string> target; // of an INSERT
  std::string duckdb_command = {};   // empty unless it is a SELECT
};

// Calls `visit` with each expression that is part of no other, but for those of LIMIT, OFFSET and nested queries.
template <class Query, class Visitor>
void for_each_clause(Query& of, const Visitor& visit) {
  for (auto& each : of.select)
    visit(each.value);
  for (auto& each : of.sources)
    if (each.condition) visit(*each.condition);
  if (of.where) visit(*of.where);
  for (auto& each : of.group_by)
    visit(each);
  if (of.having) visit(*of.having);
  for (auto& each : of.order_by)
    visit(each.value);
  for (auto& each : of.distinct_on)
    visit(each);
}

// Whether the node or one below it satisfies the predicate.
template <class Predicate>
bool contains(const syntax& node, const Predicate& is_wanted) {
  bool found = is_wanted(node);
  for (size_t i = 0; i < node.arguments.size() && !found; ++i)
    found = contains(node.arguments[i], is_wanted);
  return found;
}

// Calls `visit` with the node and all its parts.
template <class Syntax, class Visitor>
void for_each_part(Syntax& node, const Visitor& visit) {
  visit(node);
  for (auto& each : node.arguments)
    for_each_part(each, visit);
}

// Those that it reads anywhere, once each, in the order of the text.
std::vector<std::string> topics_of(const query_syntax& query);

} // namespace pessoa::sql
