// Checks a statement against the rules of the subset, and compiles it.
#pragma once

#include "pessoa/error.hpp"
#include "services/sql/planner/plan.hpp"

namespace pessoa::sql {

struct plan_options {
  std::set<std::string> compacted = {}; // those of the statement's topics that are
  types::time_zone zone = {};
  std::optional<int64_t> now_micros = {}; // of a query that ends; none: the query is continuous
  remedy_wording wording = remedy_wording::command;
  descriptions_by_topic descriptions = {};
  std::set<std::string> untyped_topics = {}; // the query computes as if they had no description
  std::vector<std::string> warnings = {};    // the plan's first
  std::optional<uint64_t> rows_max = {};     // of a query that ends, as a further LIMIT
  // Of a continuous query. None: empty text stays text, and only a view matches numbers in text by value.
  std::optional<field_samples> samples = {};
  bool is_view = false;            // of an INSERT, also if it could take one record at a time
  bool copies_stored_keys = false; // a view's result has the key of its row as that is encoded
};

// The plan of a source, still without fields.
source_plan plan_source(const source_syntax& topic, const plan_options& options);

// The first part of the statement that a query cannot have if it takes one record at a time.
struct tree_construct {
  size_t position;
  std::string name;
};
std::optional<tree_construct> find_tree_construct(const statement& of);
// Whether a continuous query with this statement needs a tree, whatever its topics are.
bool has_nested_form(const statement& of);

// Error: invalid_argument, with the position and a form that works.
client::result<std::shared_ptr<const plan>> make_plan(statement parsed, const plan_options& options);

} // namespace pessoa::sql
