#include "services/sql/planner/binder.hpp"

#include "schema/base/joined.hpp"
#include "services/sql/planner/group_aliases.hpp"
#include "services/sql/planner/group_binder.hpp"
#include "services/sql/planner/group_scope.hpp"
#include "services/sql/planner/names.hpp"
#include "services/sql/planner/subscripts.hpp"

#include <algorithm>
#include <ranges>

namespace pessoa::sql {

namespace {

// Names of WITH and NOT IN multiply the queries that a statement spells.
constexpr size_t queries_max = 300;

std::optional<uint64_t> row_count_of(const std::optional<syntax>& node, const std::string& clause,
                                     const plan_options& options) {
  if (!node) return std::nullopt;
  const auto is_variable = [](const syntax& part) {
    return part.is_reference() || part.query || is_aggregate(part);
  };
  if (!contains(*node, is_variable)) {
    const expression_compiler constants{options.zone, options.now_micros,
                                        [](const syntax&) { return std::nullopt; }};
    const auto count = constants.compile_as(*node, type::bigint).evaluate({});
    if (is_null(count)) return std::nullopt;
    if (std::get<int64_t>(count) >= 0) return std::get<int64_t>(count);
  }
  throw refusal{node->position, clause + " takes a constant from 0 on", "write " + clause + " 10"};
}

bool is_untyped_constant(const syntax& node) {
  return node.of == syntax::kind::string || node.of == syntax::kind::null;
}

} // namespace

// The clauses of one SELECT, in the order in which they apply.
class binder::select_binder {
public:
  select_binder(binder& owner, const query_syntax& query, const name_scope* outer, use purpose)
      : binder_(owner), registry_(owner.registry_), query_(query), purpose_(purpose),
        scope_(query.sources, outer, &owner.registry_),
        rows_(owner.bind_sources(query.sources, scope_, outer)) {}

  bound_query run() {
    resolve();
    binder_.add_conditions(rows_, conjuncts_of(query_.where), scope_);
    if (is_grouped(query_))
      group();
    else
      for_each_result_clause([this](syntax& each) { binder_.join_subqueries(rows_, each, scope_); });
    for_each_result_clause([this](syntax& each) { take_ranks(each); });
    for_each_result_clause([this](syntax& each) { take_unnest(each); });
    compute_results();
    if (query_.is_distinct) keep_distinct();
    keep_first_rows();
    return {std::move(rows_), std::move(results_)};
  }

private:
  // A key of ORDER BY or DISTINCT ON.
  struct sort_key {
    syntax* value;
    std::optional<size_t> result; // that has the same expression, and is computed in its place
  };

  void resolve() {
    for (auto& item : std::exchange(query_.select, {}))
      if (item.value.of == syntax::kind::star) {
        expand(item.value);
      } else {
        query_.select.push_back(std::move(item));
        results_.emplace_back();
      }
    resolve_results(query_, purpose_ == use::statement && binder_.is_stored_,
                    [this](const std::string& name) { return scope_.knows(name); });
    for (size_t i = 0; i < results_.size(); ++i)
      if (auto& item = query_.select[i]; results_[i].is_star)
        item.value = results_[i].value;
      else
        results_[i].name = purpose_ == use::subquery && !item.alias->empty() ? *item.alias : *item.stored_as;
    for (auto& each : query_.sources)
      each.condition.reset();
    for_each_clause(query_, [this](syntax& clause) { scope_.resolve(clause); });
    resolve_group_aliases(query_, !binder_.out_.ends, [this](size_t source) {
      return scope_.may_have_members(source) ? &binder_.out_.sources[source].hidden_members : nullptr;
    });
    for (auto& each : query_.order_by)
      add_sort_key(each.value);
    for (auto& each : query_.distinct_on)
      add_sort_key(each);
  }

  // A star stays one until the results have their names.
  void expand(const syntax& star) {
    for (auto& each : scope_.expand(star)) {
      query_.select.push_back(each.is_star ? select_item{star} : select_item{each.value, each.name});
      results_.push_back(std::move(each));
    }
  }

  void add_sort_key(syntax& key) {
    const auto found =
        std::ranges::find_if(query_.select, [&key](const auto& item) { return are_same(item.value, key); });
    sort_keys_.push_back({&key, found != query_.select.end()
                                    ? std::optional<size_t>{found - query_.select.begin()}
                                    : std::nullopt});
    const auto is_in_star = [&key](const result_item& item) {
      return item.is_star && reads_only(key, {item.value.source});
    };
    if (query_.is_distinct && !sort_keys_.back().result && std::ranges::none_of(results_, is_in_star))
      throw refusal{key.position, "with DISTINCT, ORDER BY takes only items of the select list",
                    "select it too"};
  }

  template <class Visitor>
  void for_each_result_clause(const Visitor& visit) {
    for (auto& each : query_.select)
      visit(each.value);
    for (const auto& each : sort_keys_)
      if (!each.result) visit(*each.value);
  }

  // The rows that a key unnests are those that are grouped.
  void unnest_keys() {
    for (auto& each : query_.group_by)
      if (!contains(each, has_query)) take_unnest(each);
    if (!unnested_) return;
    const auto [call, column] = *std::exchange(unnested_, std::nullopt);
    for_each_result_clause([&](syntax& each) {
      for_each_part(each, [&](syntax& part) {
        if (are_same(part, call)) part = column;
      });
    });
  }

  void group() {
    unnest_keys();
    const auto resolved = query_; // for messages
    group_binder groups{resolved, producers_of(rows_), registry_, binder_.out_};
    auto having = conjuncts_of(query_.having);
    pending_joins for_having, for_results;
    for (auto& each : having) {
      groups.rewrite(each);
      binder_.take_subqueries(each, scope_, true, for_having);
    }
    for_each_result_clause([&](syntax& each) {
      groups.rewrite(each);
      binder_.take_subqueries(each, scope_, false, for_results);
    });
    for (auto* joins : {&for_having, &for_results})
      for (auto& each : *joins)
        groups.rewrite(each.subquery);
    auto aggregate = groups.take_aggregate();
    for_each_expression(aggregate, [this](syntax& each) { binder_.join_subqueries(rows_, each, scope_); });
    aggregate.inputs.push_back(std::move(rows_));
    rows_ = std::move(aggregate);
    binder_.join_all(rows_, std::move(for_having));
    add_filter(rows_, std::move(having));
    binder_.join_all(rows_, std::move(for_results));
  }

  void take_ranks(syntax& node) {
    if (!node.has_over) {
      for (auto& each : node.arguments)
        take_ranks(each);
      return;
    }
    auto& top = wrap(rows_, logical_plan::kind::top);
    top.position = node.position;
    const auto keys = node.argument_count();
    for (size_t i = 0; i < node.arguments.size(); ++i)
      if (i < keys)
        top.columns.push_back(registry_.define(node.arguments[i], {}));
      else
        top.order.push_back({node.arguments[i], node.order[i - keys]});
    node =
        top.results.emplace_back(registry_.define(call_of(node.name, {}, node.position), node.name)).column;
  }

  void take_unnest(syntax& node) {
    for (auto& each : is_unnest(node) ? std::span<syntax>{} : node.arguments)
      take_unnest(each);
    if (!is_unnest(node)) return;
    if (unnested_ && !are_same(unnested_->first, node))
      throw refusal{node.position, "a select list has one unnest",
                    "write FROM orders o, unnest(o.a) AS a, unnest(o.b) AS b for all pairs"};
    if (!query_.distinct_on.empty())
      throw refusal{node.position, "a select list with DISTINCT ON has no unnest",
                    "put one of them into a subquery in FROM"};
    if (!unnested_) unnested_ = {node, binder_.add_unnest(rows_, node, to_text(node)).first};
    node = unnested_->second;
  }

  // They precede DISTINCT and LIMIT, so that a row that is skipped as bad counts for neither.
  void compute_results() {
    const auto own = producers_of(rows_);
    const bool needs_columns = query_.is_distinct || !query_.distinct_on.empty();
    column_definitions computed;
    for (size_t i = 0; i < results_.size(); ++i) {
      auto& value = results_[i].value = query_.select[i].value;
      const bool stays =
          purpose_ != use::statement
          && (value.is_reference() ? own.contains(value.source) || results_[i].is_star
                                   : purpose_ == use::branch && !needs_columns && is_untyped_constant(value));
      if (stays) continue;
      if (purpose_ == use::statement) value = operation_of(planned_operation::result, {value});
      value = computed.emplace_back(registry_.define(value, results_[i].name)).column;
    }
    if (!computed.empty()) wrap(rows_, logical_plan::kind::map).columns = std::move(computed);
    for (const auto& each : sort_keys_)
      if (each.result) *each.value = results_[*each.result].value;
  }

  void keep_distinct() {
    auto& keys = wrap(rows_, logical_plan::kind::aggregate).columns;
    rows_.is_distinct = true;
    for (auto& each : results_) {
      const auto& key =
          keys.emplace_back(registry_.define(each.value, each.is_star ? each.name + "*" : each.name));
      if (each.is_star) registry_.note_star(key);
      each.value = key.column;
    }
    for (const auto& each : sort_keys_) {
      if (!each.result)
        keys.emplace_back(registry_.define(*each.value, to_text(*each.value))).is_dependent = true;
      *each.value = each.result ? results_[*each.result].value : keys.back().column;
    }
  }

  void keep_first_rows() {
    const auto& options = binder_.options_;
    if (!query_.distinct_on.empty()) {
      check_distinct_on();
      auto& top = wrap(rows_, logical_plan::kind::top);
      for (const auto& each : query_.distinct_on)
        top.columns.push_back(registry_.define(each, {}));
      top.order = query_.order_by;
      top.rank_max = 1;
    }
    auto limit = row_count_of(query_.limit, "LIMIT", options);
    const auto offset = row_count_of(query_.offset, "OFFSET", options).value_or(0);
    if (purpose_ == use::statement && options.rows_max)
      limit = std::min(limit.value_or(UINT64_MAX), *options.rows_max);
    if (!limit && offset == 0 && (query_.order_by.empty() || !binder_.out_.ends)) return;
    auto& top = wrap(rows_, logical_plan::kind::top);
    top.position = query_.limit    ? query_.limit->position
                   : query_.offset ? query_.offset->position
                                   : query_.position;
    top.order = query_.order_by;
    top.offset = offset;
    if (limit) top.rank_max = *limit + offset;
  }

  // Otherwise the first row of a group would not be the one that the statement seems to ask for.
  void check_distinct_on() const {
    auto missing = query_.distinct_on;
    for (const auto& key : query_.order_by) {
      const auto is_key = [&key](const syntax& each) { return are_same(each, key.value); };
      if (!missing.empty() && std::ranges::none_of(query_.distinct_on, is_key))
        throw refusal{missing.front().position, "ORDER BY must begin with the keys of DISTINCT ON",
                      "write SELECT DISTINCT ON (customer) ... ORDER BY customer, at DESC"};
      std::erase_if(missing, is_key);
    }
  }

  binder& binder_;
  column_registry& registry_;
  query_syntax query_;
  use purpose_;
  name_scope scope_;
  logical_plan rows_;
  result_items results_; // one for each item of the select list
  std::vector<sort_key> sort_keys_;
  std::optional<std::pair<syntax, syntax>> unnested_; // the call in the select list, and its column
};

bound_query binder::bind_statement(const statement& query) {
  is_stored_ = query.target.has_value();
  auto out = bind(query, nullptr, use::statement);
  for_each_operator(out.rows, [this](logical_plan& node) {
    for (size_t i = 0, count = node.columns.size(); i < count; ++i)
      node.columns.append_range(registry_.members_of(node.columns[i].id()));
    for_each_expression(node, [this](syntax& each) { take_subscripts(each); });
    for (auto& each : node.columns)
      if (each.compared_with) take_subscripts(*each.compared_with);
  });
  return out;
}

void binder::take_subscripts(syntax& expression) {
  resolve_subscripts(expression, out_.sources);
  for_each_part(expression, [this](syntax& part) {
    if (part.reads_record()) registry_.number(part);
  });
}

bound_query binder::bind(const query_syntax& query, const name_scope* outer, use purpose) {
  if (++queries_ > queries_max)
    throw refusal{query.position,
                  joined("the statement has more than ", queries_max,
                         " queries, if a name of WITH counts wherever it is used"),
                  "let an INSERT write a part to a topic, and read that topic"};
  return query.branches.empty() ? select_binder{*this, query, outer, purpose}.run()
                                : bind_union(query, outer);
}

bool binder::expand_stars(result_items& results) {
  const auto is_closed = [](const result_item& each) {
    return !each.is_star || (each.description != nullptr && !each.description->is_open);
  };
  if (!std::ranges::all_of(results, is_closed)) return false;
  for (auto& item : std::exchange(results, {})) {
    if (!item.is_star) {
      results.push_back(std::move(item));
      continue;
    }
    for (const auto& each : item.description->columns)
      results.push_back({each.name, registry_.column_of(item.value, each.name)});
  }
  return true;
}

bound_query binder::bind_union(const query_syntax& query, const name_scope* outer) {
  bound_query out{{logical_plan::kind::union_all, query.position}, {}};
  std::vector<result_items> branches;
  for (const auto& each : query.branches) {
    auto [rows, results] = bind(*each, outer, use::branch);
    out.rows.inputs.push_back(std::move(rows));
    branches.push_back(std::move(results));
  }
  if (auto expanded = branches;
      std::ranges::all_of(expanded, [this](auto& each) { return expand_stars(each); }))
    branches = std::move(expanded);
  for (size_t i = 1; i < branches.size(); ++i)
    if (!std::ranges::equal(branches[i], branches.front(), {}, &result_item::is_star, &result_item::is_star))
      throw refusal{
          query.branches[i]->position, "the branches of this UNION have different columns",
          "give each the same number of results; a * over a topic without a description needs one in each"};
  for (const auto& [index, first] : std::views::enumerate(branches.front())) {
    std::vector<syntax> alternatives;
    for (const auto& each : branches)
      alternatives.push_back(each[static_cast<size_t>(index)].value);
    const auto& column = out.rows.columns.emplace_back(
        registry_.define(operation_of(planned_operation::branches, std::move(alternatives)), first.name));
    if (first.is_star) registry_.note_star(column);
    out.results.push_back({first.name, column.column, first.is_star});
  }
  out.rows.results.push_back(registry_.define({}, "record"));
  return out;
}

} // namespace pessoa::sql
