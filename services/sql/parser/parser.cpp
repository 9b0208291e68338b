#include "services/sql/parser/parser.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"
#include "schema/base/utf8.hpp"
#include "schema/topic_config.hpp"
#include "services/sql/parser/duckdb_command.hpp"
#include "services/sql/parser/statement_text.hpp"
#include "services/types/number_text.hpp"

#include <pg_query.h>
#include <pg_query/pg_query.pb-c.h>

#include <functional>
#include <map>
#include <memory>
#include <ranges>
#include <span>

namespace pessoa::sql {

namespace {

using pg_node = PgQuery__Node;
using pg_list = std::span<pg_node* const>;
using enum syntax::kind;

// The parser recurses for each term of a sum, and 5,000 of them overflow a stack of 8 MiB.
constexpr size_t tokens_max = 2000, statement_bytes_max = 256 << 10;
constexpr const char* example = "SELECT shop, sum(amount) FROM orders WHERE amount > 100 GROUP BY shop";

size_t position_of(int32_t location) { return static_cast<size_t>(std::max(0, location)); }

[[noreturn]] void refuse(int32_t location, std::string message, std::string remedy) {
  throw refusal{position_of(location), std::move(message), std::move(remedy)};
}

[[noreturn]] void refuse_for_duckdb(int32_t location, std::string message, std::string remedy = {}) {
  throw refusal{position_of(location), std::move(message), std::move(remedy), true};
}

std::string_view name_in(const pg_node* node) {
  return node->node_case == PG_QUERY__NODE__NODE_STRING ? node->string->sval : "";
}

// The grammar qualifies its own functions and types.
std::string dotted_name(pg_list names) {
  std::string out;
  for (const auto* each : names.subspan(names.size() == 2 && name_in(names[0]) == "pg_catalog" ? 1 : 0))
    out.append(out.empty() ? "" : ".").append(name_in(each));
  return out;
}

syntax make_operation(std::string name, std::vector<syntax> arguments, int32_t location) {
  return {operation, std::move(name), std::move(arguments), position_of(location)};
}

syntax negated_if(bool negates, syntax condition) {
  if (!negates) return condition;
  syntax out{operation, "not", {}, condition.position};
  out.arguments.push_back(std::move(condition));
  return out;
}

class expression_translator {
public:
  using subquery_translator = std::function<syntax(const PgQuery__SubLink&)>;

  expression_translator(const statement_text& text, subquery_translator translate_subquery)
      : text_(text), translate_subquery_(std::move(translate_subquery)) {}

  // `near` is the position for a node that has none.
  syntax translate(const pg_node* node, int32_t near) const {
    switch (node->node_case) {
    case PG_QUERY__NODE__NODE_A_CONST:
      return translate(*node->a_const);
    case PG_QUERY__NODE__NODE_COLUMN_REF:
    case PG_QUERY__NODE__NODE_A_INDIRECTION: {
      size_t cursor = position_of(near);
      return translate_column(node, cursor);
    }
    case PG_QUERY__NODE__NODE_A_EXPR:
      return translate(*node->a_expr);
    case PG_QUERY__NODE__NODE_BOOL_EXPR:
      return translate(*node->bool_expr);
    case PG_QUERY__NODE__NODE_NULL_TEST:
      return translate(*node->null_test);
    case PG_QUERY__NODE__NODE_BOOLEAN_TEST:
      return translate(*node->boolean_test);
    case PG_QUERY__NODE__NODE_CASE_EXPR:
      return translate(*node->case_expr);
    case PG_QUERY__NODE__NODE_COALESCE_EXPR:
      return translate(*node->coalesce_expr);
    case PG_QUERY__NODE__NODE_MIN_MAX_EXPR:
      return translate(*node->min_max_expr);
    case PG_QUERY__NODE__NODE_FUNC_CALL:
      return translate(*node->func_call);
    case PG_QUERY__NODE__NODE_TYPE_CAST:
      return translate(*node->type_cast);
    case PG_QUERY__NODE__NODE_SQLVALUE_FUNCTION:
      return translate(*node->sqlvalue_function);
    case PG_QUERY__NODE__NODE_SUB_LINK:
      return translate_subquery_(*node->sub_link);
    default:
      refuse_node(node, near);
    }
  }

  std::vector<syntax> translate_all(pg_list nodes, int32_t near) const {
    std::vector<syntax> out;
    for (const auto* each : nodes)
      if (each != nullptr) out.push_back(translate(each, near));
    return out;
  }

  order_item translate_order(const PgQuery__SortBy& item, int32_t near) const {
    if (item.sortby_dir == PG_QUERY__SORT_BY_DIR__SORTBY_USING)
      throw refusal{text_.find("using", position_of(near)), "ORDER BY USING is not supported",
                    "use ASC or DESC"};
    const bool descends = item.sortby_dir == PG_QUERY__SORT_BY_DIR__SORTBY_DESC;
    return {translate(item.node, near),
            {descends, item.sortby_nulls == PG_QUERY__SORT_BY_NULLS__SORTBY_NULLS_DEFAULT
                           ? descends
                           : item.sortby_nulls == PG_QUERY__SORT_BY_NULLS__SORTBY_NULLS_FIRST}};
  }

private:
  [[noreturn]] static void refuse_node(const pg_node* node, int32_t near) {
    switch (node->node_case) {
    case PG_QUERY__NODE__NODE_ROW_EXPR:
      refuse(node->row_expr->location, "rows in parentheses are not supported",
             "name the columns one by one");
    case PG_QUERY__NODE__NODE_GROUPING_SET:
      refuse(node->grouping_set->location, "grouping sets are not supported",
             "run a query for each grouping");
    case PG_QUERY__NODE__NODE_COLLATE_CLAUSE:
      refuse(node->collate_clause->location, "COLLATE is not supported",
             "leave it out: text sorts by its bytes");
    case PG_QUERY__NODE__NODE_PARAM_REF:
      refuse(node->param_ref->location, "parameters are not supported", "write the value itself");
    case PG_QUERY__NODE__NODE_NAMED_ARG_EXPR:
      refuse(node->named_arg_expr->location, "the only named argument is 'every' of hop",
             "write the value alone, or hop(at, '5 minutes', every => '1 minute')");
    default:
      refuse(near, "this kind of expression is not supported",
             "use columns, constants, operators, CASE, casts and functions, as in: " + std::string{example});
    }
  }

  static syntax translate(const PgQuery__AConst& node) {
    const auto at = position_of(node.location);
    if (node.isnull != 0) return {null, {}, {}, at};
    switch (node.val_case) {
    case PG_QUERY__A__CONST__VAL_IVAL:
      return {number, std::to_string(node.ival->ival), {}, at};
    case PG_QUERY__A__CONST__VAL_FVAL:
      return {number, node.fval->fval, {}, at};
    case PG_QUERY__A__CONST__VAL_BOOLVAL:
      return {boolean, node.boolval->boolval != 0 ? "true" : "false", {}, at};
    case PG_QUERY__A__CONST__VAL_SVAL:
      return {string, node.sval->sval, {}, at};
    default:
      refuse(node.location, "bit strings are not supported", "write a number, or text in single quotes");
    }
  }

  syntax translate_column(const pg_node* node, size_t& cursor) const {
    syntax out{column};
    pg_list steps;
    if (node->node_case == PG_QUERY__NODE__NODE_COLUMN_REF) {
      out.position = cursor = position_of(node->column_ref->location);
      steps = {node->column_ref->fields, node->column_ref->n_fields};
    } else if (node->node_case == PG_QUERY__NODE__NODE_A_INDIRECTION) {
      out = translate_column(node->a_indirection->arg, cursor);
      steps = {node->a_indirection->indirection, node->a_indirection->n_indirection};
    } else {
      throw refusal{cursor, "only a column has members and elements", "write a path such as items[0].price"};
    }
    for (const auto* step : steps) {
      if (out.of == star) throw refusal{out.position, "* ends a path", "write * or o.*"};
      if (step->node_case == PG_QUERY__NODE__NODE_A_STAR)
        out.of = star;
      else if (step->node_case == PG_QUERY__NODE__NODE_A_INDICES)
        out.path.push_back({{}, index_of(*step->a_indices, out.position)});
      else
        out.path.push_back({text_.spelling(name_in(step), cursor)});
    }
    return out;
  }

  static int32_t index_of(const PgQuery__AIndices& node, size_t position) {
    const bool is_constant = node.is_slice == 0 && node.uidx->node_case == PG_QUERY__NODE__NODE_A_CONST
                             && node.uidx->a_const->val_case == PG_QUERY__A__CONST__VAL_IVAL;
    if (!is_constant || node.uidx->a_const->ival->ival < 0)
      throw refusal{position, "an index is a whole number from 0 on",
                    "write items[0] for an element, and a.b or a.\"b c\" for a member"};
    return node.uidx->a_const->ival->ival;
  }

  syntax translate(const PgQuery__AExpr& node) const {
    auto name = dotted_name({node.name, node.n_name});
    auto arguments = translate_all({&node.lexpr, 1}, node.location);
    const bool is_list = node.rexpr->node_case == PG_QUERY__NODE__NODE_LIST;
    for (auto* each :
         is_list ? pg_list{node.rexpr->list->items, node.rexpr->list->n_items} : pg_list{&node.rexpr, 1})
      arguments.push_back(translate(each, node.location));
    if (name == "->" || name == "->>") replace_json_cast(arguments.front());
    const auto [own_name, negates] = name_operator(node, name);
    auto out = make_operation(own_name, std::move(arguments), node.location);
    if (node.kind == PG_QUERY__A__EXPR__KIND__AEXPR_NULLIF) out.of = call;
    return negated_if(negates, std::move(out));
  }

  // The arrows read any text as JSON, so they need no such type.
  static void replace_json_cast(syntax& operand) {
    if (operand.of != cast || (operand.name != "json" && operand.name != "jsonb")) return;
    operand.name = "text";
    if (operand.arguments.front().is_operation("->")) operand = syntax{operand.arguments.front()};
  }

  static std::pair<std::string, bool> name_operator(const PgQuery__AExpr& node, const std::string& name) {
    switch (node.kind) {
    case PG_QUERY__A__EXPR__KIND__AEXPR_OP:
      if (name.find_first_not_of("+-*/<>=~!@#%^&|`?") != std::string::npos) break;
      return name == "!~" || name == "!~*" ? std::pair{name.substr(1), true} : std::pair{name, false};
    case PG_QUERY__A__EXPR__KIND__AEXPR_DISTINCT:
    case PG_QUERY__A__EXPR__KIND__AEXPR_NOT_DISTINCT:
      return {"is distinct from", node.kind == PG_QUERY__A__EXPR__KIND__AEXPR_NOT_DISTINCT};
    case PG_QUERY__A__EXPR__KIND__AEXPR_NULLIF:
      return {"nullif", false};
    case PG_QUERY__A__EXPR__KIND__AEXPR_IN:
      return {"in", name == "<>"};
    case PG_QUERY__A__EXPR__KIND__AEXPR_LIKE:
      return {"like", name.starts_with('!')};
    case PG_QUERY__A__EXPR__KIND__AEXPR_ILIKE:
      return {"ilike", name.starts_with('!')};
    case PG_QUERY__A__EXPR__KIND__AEXPR_BETWEEN:
    case PG_QUERY__A__EXPR__KIND__AEXPR_NOT_BETWEEN:
      return {"between", node.kind == PG_QUERY__A__EXPR__KIND__AEXPR_NOT_BETWEEN};
    default:
      break;
    }
    refuse(node.location, "ANY, ALL, SIMILAR TO, SYMMETRIC and OPERATOR are not supported",
           "write x IN (1, 2), x ~ 'pattern' or x BETWEEN low AND high");
  }

  syntax translate(const PgQuery__BoolExpr& node) const {
    const auto* name = node.boolop == PG_QUERY__BOOL_EXPR_TYPE__AND_EXPR  ? "and"
                       : node.boolop == PG_QUERY__BOOL_EXPR_TYPE__OR_EXPR ? "or"
                                                                          : "not";
    return make_operation(name, translate_all({node.args, node.n_args}, node.location), node.location);
  }

  syntax translate(const PgQuery__NullTest& node) const {
    return negated_if(node.nulltesttype == PG_QUERY__NULL_TEST_TYPE__IS_NOT_NULL,
                      make_operation("is null", translate_all({&node.arg, 1}, node.location), node.location));
  }

  syntax translate(const PgQuery__BooleanTest& node) const {
    // Each test is followed by its negation.
    constexpr const char* names[] = {"is true", "is false", "is unknown"};
    const auto index = static_cast<size_t>(node.booltesttype - PG_QUERY__BOOL_TEST_TYPE__IS_TRUE);
    return negated_if(
        index % 2 == 1,
        make_operation(names[index / 2], translate_all({&node.arg, 1}, node.location), node.location));
  }

  syntax translate(const PgQuery__CaseExpr& node) const {
    auto arguments = translate_all({&node.arg, 1}, node.location);
    for (const auto* each : pg_list{node.args, node.n_args})
      for (const auto* part : {each->case_when->expr, each->case_when->result})
        arguments.push_back(translate(part, each->case_when->location));
    arguments.push_back(node.defresult != nullptr ? translate(node.defresult, node.location) : syntax{});
    return make_operation(node.arg != nullptr ? "case of" : "case", std::move(arguments), node.location);
  }

  syntax translate(const PgQuery__CoalesceExpr& node) const {
    return {call, "coalesce", translate_all({node.args, node.n_args}, node.location),
            position_of(node.location)};
  }

  syntax translate(const PgQuery__MinMaxExpr& node) const {
    return {call, node.op == PG_QUERY__MIN_MAX_OP__IS_GREATEST ? "greatest" : "least",
            translate_all({node.args, node.n_args}, node.location), position_of(node.location)};
  }

  syntax translate(const PgQuery__FuncCall& node) const {
    const pg_list names{node.funcname, node.n_funcname};
    syntax out{call, dotted_name(names), {}, position_of(node.location)};
    if (node.over != nullptr) return with_over(std::move(out), node);
    if (node.agg_within_group != 0 || node.func_variadic != 0)
      refuse_for_duckdb(node.location, "WITHIN GROUP and VARIADIC are not supported",
                        "aggregate with count, sum, avg, min or max");
    if (out.name == "count" ? (node.agg_star != 0) == (node.n_args > 0) : node.agg_star != 0)
      refuse(node.location, "only count(*) takes a star, and it needs one or a value",
             "write count(*) or sum(amount)");
    for (auto* each : pg_list{node.args, node.n_args}) {
      const bool is_advance = each->node_case == PG_QUERY__NODE__NODE_NAMED_ARG_EXPR && out.name == "hop"
                              && out.arguments.size() == 2
                              && std::string_view{each->named_arg_expr->name} == "every";
      // Other systems give the size and the advance in either order.
      if (out.name == "hop" && out.arguments.size() == 2 && !is_advance)
        refuse(node.location, "the advance of hop needs its name",
               "write hop(at, '5 minutes', every => '1 minute')");
      out.arguments.push_back(translate(is_advance ? each->named_arg_expr->arg : each, node.location));
    }
    add_order(out, {node.agg_order, node.n_agg_order});
    out.is_distinct = node.agg_distinct != 0;
    out.has_filter = node.agg_filter != nullptr;
    if (out.has_filter) out.arguments.push_back(translate(node.agg_filter, node.location));
    return name_in(names.back()) == "header" ? as_header(out, names.first(names.size() - 1)) : out;
  }

  void add_order(syntax& called, pg_list items) const {
    for (const auto* each : items) {
      auto [key, order] = translate_order(*each->sort_by, static_cast<int32_t>(called.position));
      called.arguments.push_back(std::move(key));
      called.order.push_back(order);
    }
  }

  // A frame does not affect the ranking functions.
  syntax with_over(syntax called, const PgQuery__FuncCall& node) const {
    const auto& over = *node.over;
    if (called.name != "row_number" && called.name != "rank" && called.name != "dense_rank")
      refuse_for_duckdb(node.location, "OVER is supported only for row_number, rank and dense_rank",
                        "aggregate with GROUP BY, also by tumble(at, '1 minute'), or in a subquery");
    if (node.n_args > 0 || node.agg_star != 0 || node.agg_filter != nullptr || *over.name != '\0'
        || *over.refname != '\0')
      refuse(node.location, called.name + " takes no arguments, and no named window",
             "write " + called.name + "() OVER (PARTITION BY shop ORDER BY amount DESC)");
    called.has_over = true;
    called.arguments = translate_all({over.partition_clause, over.n_partition_clause}, node.location);
    add_order(called, {over.order_clause, over.n_order_clause});
    return called;
  }

  syntax as_header(const syntax& called, pg_list qualifiers) const {
    if (called.arguments.size() != 1 || called.arguments[0].of != string || called.is_distinct
        || called.has_filter)
      throw refusal{called.position, "header takes a name in single quotes", "write header('trace-id')"};
    syntax out{header, called.arguments[0].name, {}, called.position};
    auto cursor = called.position;
    for (const auto* each : qualifiers)
      out.path.push_back({text_.spelling(name_in(each), cursor)});
    return out;
  }

  syntax translate(const PgQuery__TypeCast& node) const {
    const auto& type = *node.type_name;
    syntax out{cast, dotted_name({type.names, type.n_names}), translate_all({&node.arg, 1}, type.location),
               position_of(type.location)};
    if (type.setof != 0 || type.pct_type != 0 || type.n_array_bounds > 0)
      refuse(type.location, "array types are not supported", "cast one element, as in items[0]::numeric");
    if (type.n_typmods > 0 && out.name == "interval") {
      append_unit(out.arguments.front(), type);
      return out;
    }
    for (const auto* each : pg_list{type.typmods, type.n_typmods})
      out.arguments.push_back(translate(each, type.location));
    return out;
  }

  // INTERVAL '10' SECOND. The parser gives the unit as a bit. PostgreSQL cuts off the fractions of larger units.
  void append_unit(syntax& amount, const PgQuery__TypeName& type) const {
    static const std::map<std::string, std::string> units{{"2", "month"},     {"4", "year"},
                                                          {"8", "day"},       {"1024", "hour"},
                                                          {"2048", "minute"}, {"4096", "second"}};
    const auto unit = units.find(translate(type.typmods[0], type.location).name);
    const auto digits = types::split_number(amount.name);
    if (type.n_typmods > 1 || unit == units.end() || amount.of != string || !digits
        || (!digits->fraction.empty() && unit->second != "second"))
      refuse(type.location, "a unit after the quotes needs one whole number in them",
             "write interval '90' minute, or interval '1 hour 30 minutes'");
    amount.name += " " + unit->second;
  }

  syntax translate(const PgQuery__SQLValueFunction& node) const {
    if (node.op == PG_QUERY__SQLVALUE_FUNCTION_OP__SVFOP_CURRENT_TIMESTAMP)
      return {call, "now", {}, position_of(node.location)};
    if (node.op == PG_QUERY__SQLVALUE_FUNCTION_OP__SVFOP_CURRENT_DATE)
      return {call, "current_date", {}, position_of(node.location)};
    const auto word = text_.token_at(position_of(node.location));
    refuse(node.location, joined(word, " is a keyword of SQL"),
           node.op < PG_QUERY__SQLVALUE_FUNCTION_OP__SVFOP_CURRENT_ROLE
               ? "write now() or current_date"
               : joined("as a name it needs double quotes: \"", word, '"'));
  }

  const statement_text& text_;
  subquery_translator translate_subquery_;
};

class statement_translator {
public:
  statement_translator(const statement_text& text, statement& out)
      : text_(text), expressions_(text, [this](const PgQuery__SubLink& node) { return translate(node); }),
        out_(out) {}

  void translate(const PgQuery__ParseResult& tree, const types::time_zone& zone) {
    if (tree.n_stmts == 0) refuse(0, "the statement is empty", joined("write one such as: ", example));
    if (tree.n_stmts > 1)
      refuse(tree.stmts[1]->stmt_location, "there is more than one statement", "run them one at a time");
    const auto* node = tree.stmts[0]->stmt;
    if (node->node_case == PG_QUERY__NODE__NODE_INSERT_STMT) return translate(*node->insert_stmt);
    if (node->node_case == PG_QUERY__NODE__NODE_SELECT_STMT) {
      if (out_.hidden_bytes == 0) out_.duckdb_command = make_duckdb_command(text_, zone);
      return translate(*node->select_stmt, out_);
    }
    refuse(0, "only SELECT and INSERT INTO ... SELECT are supported",
           joined("topics need no declaration: list them with 'pessoa topic list', and write: ", example));
  }

private:
  // A name of WITH.
  struct definition {
    std::string name;
    source_syntax source;
  };

  void refuse_if(bool is_present, const char* keyword, const char* clause, const std::string& remedy,
                 bool suits_duckdb = false) const {
    if (is_present)
      throw refusal{text_.find(keyword), joined(clause, " is not supported"), remedy, suits_duckdb};
  }

  void translate(const PgQuery__InsertStmt& node) {
    define(node.with_clause);
    refuse_if(node.on_conflict_clause != nullptr, "conflict", "ON CONFLICT", "leave it out");
    refuse_if(node.n_returning_list > 0, "returning", "RETURNING", "leave it out, and read the topic");
    refuse_if(node.override != PG_QUERY__OVERRIDING_KIND__OVERRIDING_NOT_SET, "overriding", "OVERRIDING",
              "leave it out");
    refuse_if(node.relation->alias != nullptr, "as", "an alias of the target", "leave it out");
    refuse_if(node.select_stmt == nullptr, "values", "VALUES", "write records with 'pessoa produce'");
    out_.target = topic_of(*node.relation);
    translate(*node.select_stmt->select_stmt, out_);
    for (size_t i = 0; i < node.n_cols; ++i) {
      const auto& column = *node.cols[i]->res_target;
      if (column.n_indirection > 0 || node.n_cols != out_.select.size() || out_.select[i].value.of == star)
        refuse(column.location, "the list of columns does not fit the select list",
               "give one plain name for each value, or name them with AS");
      auto cursor = position_of(column.location);
      out_.select[i].stored_as = text_.spelling(column.name, cursor);
    }
  }

  void refuse_other_clauses(const PgQuery__SelectStmt& node) const {
    refuse_if(node.op != PG_QUERY__SET_OPERATION__SETOP_NONE
                  && node.op != PG_QUERY__SET_OPERATION__SETOP_UNION,
              node.op == PG_QUERY__SET_OPERATION__SETOP_EXCEPT ? "except" : "intersect",
              "INTERSECT or EXCEPT", "use IN, EXISTS or NOT EXISTS", true);
    refuse_if(node.n_values_lists > 0, "values", "VALUES", "write records with 'pessoa produce'");
    refuse_if(node.into_clause != nullptr, "into", "SELECT INTO", "write INSERT INTO topic SELECT ...");
    refuse_if(node.group_distinct != 0, "group", "GROUP BY DISTINCT", "leave out DISTINCT");
    refuse_if(node.n_window_clause > 0, "window", "WINDOW", "write the window out behind each OVER", true);
    refuse_if(node.limit_option == PG_QUERY__LIMIT_OPTION__LIMIT_OPTION_WITH_TIES, "ties", "WITH TIES",
              "use LIMIT");
    refuse_if(node.n_locking_clause > 0, "for", "locking", "leave out FOR UPDATE or FOR SHARE");
  }

  void define(const PgQuery__WithClause* clause) {
    if (clause == nullptr) return;
    refuse_if(clause->recursive != 0, "recursive", "WITH RECURSIVE",
              "join the table with itself once for each level", true);
    const auto first = std::ssize(definitions_);
    for (const auto* each : pg_list{clause->ctes, clause->n_ctes}) {
      const auto& defined = *each->common_table_expr;
      if (defined.ctequery->node_case != PG_QUERY__NODE__NODE_SELECT_STMT)
        refuse(defined.location, "WITH takes only SELECT", "write WITH name AS (SELECT ...)");
      if (std::ranges::contains(definitions_ | std::views::drop(first), defined.ctename, &definition::name))
        refuse(defined.location, joined("WITH defines ", defined.ctename, " twice"), "choose another name");
      auto source = source_of(*defined.ctequery->select_stmt);
      source.alias = defined.ctename;
      source.column_names = spell_names({defined.aliascolnames, defined.n_aliascolnames},
                                        text_.find("(", position_of(defined.location)));
      definitions_.push_back({defined.ctename, std::move(source)});
    }
  }

  std::shared_ptr<const query_syntax> query_of(const PgQuery__SelectStmt& node) {
    auto out = std::make_shared<query_syntax>();
    translate(node, *out);
    return out;
  }

  void translate(const PgQuery__SelectStmt& node, query_syntax& out) {
    refuse_other_clauses(node);
    const auto outer_definitions = definitions_.size();
    define(node.with_clause);
    if (node.op == PG_QUERY__SET_OPERATION__SETOP_UNION)
      translate_union(node, out);
    else
      translate_select(node, out);
    for (const auto* each : pg_list{node.sort_clause, node.n_sort_clause})
      out.order_by.push_back(expressions_.translate_order(
          *each->sort_by, static_cast<int32_t>(text_.find("order", out.position))));
    out.limit = translate_clause(node.limit_count, "limit", out.position);
    out.offset = translate_clause(node.limit_offset, "offset", out.position);
    definitions_.resize(outer_definitions);
  }

  // As SELECT [DISTINCT] * FROM (a UNION ALL b).
  void translate_union(const PgQuery__SelectStmt& node, query_syntax& out) {
    auto all = std::make_shared<query_syntax>();
    add_branch(*node.larg, node.all != 0, *all);
    add_branch(*node.rarg, node.all != 0, *all);
    out.position = all->position = all->branches.front()->position;
    out.is_distinct = node.all == 0;
    out.select.push_back({{.of = star, .position = out.position}});
    out.sources.push_back({.alias = "", .position = out.position, .query = all, .visible_depth = depth_});
  }

  void add_branch(const PgQuery__SelectStmt& node, bool keeps_duplicates, query_syntax& out) {
    const bool is_bare_union = node.op == PG_QUERY__SET_OPERATION__SETOP_UNION && node.with_clause == nullptr
                               && node.n_sort_clause == 0 && node.limit_count == nullptr
                               && node.limit_offset == nullptr && node.n_locking_clause == 0;
    if (!is_bare_union || (keeps_duplicates && node.all == 0)) return out.branches.push_back(query_of(node));
    add_branch(*node.larg, keeps_duplicates, out);
    add_branch(*node.rarg, keeps_duplicates, out);
  }

  void translate_select(const PgQuery__SelectStmt& node, query_syntax& out) {
    for (const auto* each : pg_list{node.target_list, node.n_target_list}) {
      const auto& item = *each->res_target;
      if (out.select.empty()) out.position = position_of(item.location);
      auto& added = out.select.emplace_back(select_item{expressions_.translate(item.val, item.location)});
      if (*item.name != '\0') added.alias = text_.alias_spelling(item.name, position_of(item.location));
    }
    for (const auto* each : pg_list{node.distinct_clause, node.n_distinct_clause})
      if (each->node_case == PG_QUERY__NODE__NODE__NOT_SET)
        out.is_distinct = true;
      else
        out.distinct_on.push_back(*translate_clause(each, "distinct", 0));
    for (const auto* each : pg_list{node.from_clause, node.n_from_clause}) {
      const auto first = out.sources.size();
      add_sources(each, out.sources);
      out.sources[first].follows_comma = first > 0;
    }
    out.where = translate_clause(node.where_clause, "where", out.position);
    for (const auto* each : pg_list{node.group_clause, node.n_group_clause})
      out.group_by.push_back(*translate_clause(each, "group", out.position));
    out.having = translate_clause(node.having_clause, "having", out.position);
  }

  std::optional<syntax> translate_clause(const pg_node* node, const char* keyword, size_t from) const {
    if (node == nullptr) return std::nullopt;
    return expressions_.translate(node, static_cast<int32_t>(text_.find(keyword, from)));
  }

  syntax translate(const PgQuery__SubLink& node) {
    // x < ALL (...) holds unless x >= ANY (...) does.
    static const std::map<std::string, std::string> opposites{{"=", "<>"}, {"<>", "="}, {"<", ">="},
                                                              {">=", "<"}, {">", "<="}, {"<=", ">"}};
    syntax out{subquery, "scalar", {}, position_of(node.location)};
    const bool is_all = node.sub_link_type == PG_QUERY__SUB_LINK_TYPE__ALL_SUBLINK;
    if (node.sub_link_type == PG_QUERY__SUB_LINK_TYPE__EXISTS_SUBLINK) {
      out.name = "exists";
    } else if (is_all || node.sub_link_type == PG_QUERY__SUB_LINK_TYPE__ANY_SUBLINK) {
      out.name = node.n_oper_name == 0 ? "=" : dotted_name({node.oper_name, node.n_oper_name});
      const bool is_row = node.testexpr->node_case == PG_QUERY__NODE__NODE_ROW_EXPR;
      if (!opposites.contains(out.name) || (is_row && out.name != (is_all ? "<>" : "=")))
        refuse(node.location, "this comparison with a subquery is not supported",
               "write x > ALL (SELECT ...), (a, b) IN (SELECT ...), or use EXISTS");
      if (is_all) out.name = opposites.at(out.name);
      out.arguments = expressions_.translate_all(
          is_row ? pg_list{node.testexpr->row_expr->args, node.testexpr->row_expr->n_args}
                 : pg_list{&node.testexpr, 1},
          node.location);
    } else if (node.sub_link_type != PG_QUERY__SUB_LINK_TYPE__EXPR_SUBLINK) {
      refuse(node.location, "ARRAY of a subquery is not supported", "write (SELECT array_agg(x) FROM ...)");
    }
    ++depth_;
    out.query = query_of(*node.subselect->select_stmt);
    --depth_;
    return negated_if(is_all, std::move(out));
  }

  std::vector<std::string> spell_names(pg_list names, size_t cursor) const {
    std::vector<std::string> out;
    for (const auto* each : names)
      out.push_back(text_.spelling(name_in(each), cursor));
    return out;
  }

  static join_kind kind_of(const PgQuery__JoinExpr& join) {
    switch (join.jointype) {
    case PG_QUERY__JOIN_TYPE__JOIN_LEFT:
      return join_kind::left;
    case PG_QUERY__JOIN_TYPE__JOIN_RIGHT:
      return join_kind::right;
    case PG_QUERY__JOIN_TYPE__JOIN_FULL:
      return join_kind::full;
    default:
      return join.quals == nullptr && join.n_using_clause == 0 ? join_kind::cross : join_kind::inner;
    }
  }

  void add_sources(const pg_node* node, std::vector<source_syntax>& out) {
    if (node->node_case != PG_QUERY__NODE__NODE_JOIN_EXPR) return out.push_back(source_of(node));
    const auto& join = *node->join_expr;
    add_sources(join.larg, out);
    auto right = source_of(join.rarg);
    right.join = kind_of(join);
    if (join.is_natural != 0 || join.alias != nullptr || join.join_using_alias != nullptr)
      throw refusal{right.position, "a join needs ON or USING, and has no alias of its own",
                    "write FROM orders o JOIN customers c ON c.id = o.customer"};
    right.using_names =
        spell_names({join.using_clause, join.n_using_clause}, text_.find("using", right.position));
    if (join.quals != nullptr)
      right.condition = expressions_.translate(join.quals, static_cast<int32_t>(right.position));
    out.push_back(std::move(right));
  }

  source_syntax source_of(const pg_node* node) {
    switch (node->node_case) {
    case PG_QUERY__NODE__NODE_RANGE_VAR:
      return with_alias(source_of(*node->range_var), node->range_var->alias);
    case PG_QUERY__NODE__NODE_RANGE_FUNCTION:
      return with_alias(source_of(*node->range_function), node->range_function->alias);
    case PG_QUERY__NODE__NODE_RANGE_SUBSELECT:
      refuse_if(node->range_subselect->lateral != 0, "lateral", "a LATERAL subquery",
                "use a subquery in the select list, or join one with row_number() OVER (PARTITION BY ...)",
                true);
      return with_alias(source_of(*node->range_subselect->subquery->select_stmt),
                        node->range_subselect->alias);
    case PG_QUERY__NODE__NODE_JOIN_EXPR: {
      auto nested = std::make_shared<std::vector<source_syntax>>();
      add_sources(node, *nested);
      return {.position = nested->front().position, .nested = nested};
    }
    default:
      throw refusal{text_.find("from"), "FROM takes topics, subqueries and unnest", "write FROM orders",
                    true};
    }
  }

  source_syntax with_alias(source_syntax source, const PgQuery__Alias* alias) const {
    if (alias == nullptr) return source;
    if (alias->n_colnames > 0 && source.is_topic())
      throw refusal{source.position, "an alias cannot rename the columns of a topic",
                    "rename them in the select list with AS"};
    source.alias = alias->aliasname;
    auto names = spell_names({alias->colnames, alias->n_colnames},
                             text_.find_list_after(alias->aliasname, source.position));
    source.column_names.resize(std::max(source.column_names.size(), names.size()));
    std::ranges::move(names, source.column_names.begin());
    return source;
  }

  source_syntax source_of(const PgQuery__SelectStmt& node) {
    auto query = query_of(node);
    return {.position = query->position, .query = query, .visible_depth = depth_};
  }

  source_syntax source_of(const PgQuery__RangeVar& node) const {
    for (const auto& each : definitions_ | std::views::reverse)
      if (*node.schemaname == '\0' && each.name == node.relname) {
        auto out = each.source;
        out.position = position_of(node.location);
        return out;
      }
    return {.topic = topic_of(node), .position = position_of(node.location)};
  }

  source_syntax source_of(const PgQuery__RangeFunction& node) const {
    const auto called = *translate_clause(node.functions[0]->list->items[0], "from", 0);
    const auto* topic = called.arguments.size() == 1 ? called.arguments.data() : nullptr;
    const bool is_plain =
        node.is_rowsfrom == 0 && node.n_coldeflist == 0 && called.of == call && !called.is_distinct;
    if (is_plain && is_unnest(called))
      return {.alias = called.name,
              .position = called.position,
              .unnested = called,
              .has_ordinality = node.ordinality != 0};
    if (!is_plain || node.lateral != 0 || node.ordinality != 0
        || (called.name != "latest" && called.name != "changes") || topic == nullptr
        || (topic->of != string && topic->of != column))
      throw refusal{called.position,
                    "FROM takes a topic, latest(topic), changes(topic), unnest(list) or a subquery",
                    "write FROM changes(\"my-topic\"); windows stand in GROUP BY"};
    source_syntax out{.topic = topic->name, .position = called.position};
    for (const auto& step : topic->path)
      out.topic.append(out.topic.empty() ? "" : ".").append(step.index ? "[]" : step.name);
    out.read_as = called.name == "latest" ? source_syntax::reading::latest : source_syntax::reading::changes;
    check_topic(out.topic, out.position);
    return out;
  }

  std::string topic_of(const PgQuery__RangeVar& node) const {
    refuse_if(node.inh == 0, "only", "ONLY", "leave it out");
    std::string topic;
    auto cursor = position_of(node.location);
    for (const std::string_view part : {node.catalogname, node.schemaname, node.relname})
      if (!part.empty()) topic.append(topic.empty() ? "" : ".").append(text_.spelling(part, cursor));
    check_topic(topic, position_of(node.location));
    return topic;
  }

  static void check_topic(const std::string& topic, size_t position) {
    if (const auto checked = check_topic_name(topic); !checked)
      throw refusal{position, checked.error().message, "list the topics with 'pessoa topic list'"};
  }

  const statement_text& text_;
  expression_translator expressions_;
  statement& out_;
  std::vector<definition> definitions_; // the innermost last
  size_t depth_ = 0;                    // of subqueries in expressions
};

// -- calling the library ---

template <class Result, void (*Free)(Result)>
struct owned_result {
  explicit owned_result(Result given) : held(given) {}
  owned_result(const owned_result&) = delete;
  owned_result& operator=(const owned_result&) = delete;
  ~owned_result() { Free(held); }
  Result held;
};

template <class Message>
auto unpack(const ProtobufCMessageDescriptor& descriptor, const PgQueryProtobuf& packed) {
  auto release = [](Message* message) { protobuf_c_message_free_unpacked(&message->base, nullptr); };
  std::unique_ptr<Message, decltype(release)> out{
      reinterpret_cast<Message*>(protobuf_c_message_unpack(&descriptor, nullptr, packed.len,
                                                           reinterpret_cast<const uint8_t*>(packed.data))),
      release};
  if (!out) refuse(0, "the parser's result cannot be read", "simplify the statement");
  return out;
}

// The library counts characters from 1.
[[noreturn]] void refuse_syntax(const PgQueryError& error, std::string_view whole,
                                const statement_text& text) {
  constexpr size_t message_characters_max = 200;
  const auto position = first_characters(whole, position_of(error.cursorpos - 1)).size();
  const std::string_view message{error.message};
  throw refusal{
      position,
      std::string{first_characters(message.substr(0, message.find_first_of("\r\n")), message_characters_max)},
      text.suggest_form(position)};
}

// Word processors and web pages put these in the place of ASCII. PostgreSQL's scanner takes all but the last for letters,
// so that a constant or a whole comparison would become the name of a member, which is NULL.
void refuse_lookalikes(const statement_text::token& token) {
  struct lookalikes {
    std::vector<std::string_view> characters;
    const char *kind, *remedy;
  };
  for (const auto& [characters, kind, remedy] :
       {lookalikes{{"\u00a0", "\u2002", "\u2003", "\u2007", "\u2009", "\u200b", "\u202f", "\u3000", "\ufeff"},
                   "a special space, such as a no-break space",
                   "replace it with an ordinary space"},
        lookalikes{{"–", "—", "−", "×", "≤", "≥", "≠"},
                   "no operator",
                   "write - * <= >= or <>; a name that has it needs double quotes"},
        lookalikes{{"‘", "’", "“", "”", "„", "«", "»", "´", "`"},
                   "no quotation mark of SQL",
                   "write text in straight single quotes, and names in straight double quotes: \"my-name\" = "
                   "'text'"}})
    for (const auto character : characters)
      if (const auto at = token.text.find(character); at != std::string_view::npos)
        throw refusal{token.position + at, joined("'", character, "' is ", kind), remedy};
}

statement_text scan(const std::string& text) {
  if (text.size() > statement_bytes_max)
    refuse(0, joined("the statement has more than ", statement_bytes_max, " bytes"), "shorten it");
  if (!is_utf8(text) || text.find('\0') != std::string::npos)
    refuse(0, "the statement is not text in UTF-8", "save it as UTF-8");
  const owned_result<PgQueryScanResult, pg_query_free_scan_result> scanned{pg_query_scan(text.c_str())};
  if (scanned.held.error != nullptr) refuse_syntax(*scanned.held.error, text, {text, {}});
  const auto list = unpack<PgQuery__ScanResult>(pg_query__scan_result__descriptor, scanned.held.pbuf);
  std::vector<statement_text::token> tokens;
  for (const auto* each : std::span{list->tokens, list->n_tokens}) {
    if (each->token == PG_QUERY__TOKEN__SQL_COMMENT || each->token == PG_QUERY__TOKEN__C_COMMENT) continue;
    if (tokens.size() == tokens_max)
      refuse(each->start, joined("the statement has more than ", tokens_max, " tokens"),
             "shorten it; a long list of values can be a table that the query joins");
    const auto begin = std::min(position_of(each->start), text.size());
    tokens.push_back({begin, std::string_view{text}.substr(begin, position_of(each->end - each->start)),
                      each->keyword_kind >= PG_QUERY__KEYWORD_KIND__TYPE_FUNC_NAME_KEYWORD});
    if (each->token == PG_QUERY__TOKEN__Op
        || (each->token == PG_QUERY__TOKEN__IDENT && !tokens.back().text.starts_with('"')))
      refuse_lookalikes(tokens.back());
  }
  return {text, std::move(tokens)};
}

void parse_into(statement& out, const types::time_zone& zone) {
  const auto text = scan(out.text);
  const owned_result<PgQueryProtobufParseResult, pg_query_free_protobuf_parse_result> parsed{
      pg_query_parse_protobuf(out.text.c_str())};
  if (parsed.held.error != nullptr) refuse_syntax(*parsed.held.error, out.text, text);
  statement_translator{text, out}.translate(
      *unpack<PgQuery__ParseResult>(pg_query__parse_result__descriptor, parsed.held.parse_tree), zone);
}

} // namespace

std::string join_tokens(const std::string& text) {
  const auto scanned = scan(text);
  std::string out;
  for (const auto& each : scanned.tokens())
    if (each.text != ";") out.append(each.text) += ' ';
  return out;
}

client::result<statement> parse_statement(std::string text, const types::time_zone& zone) {
  statement out{{}, std::move(text)};
  try {
    parse_into(out, zone);
    if (out.select.empty()) refuse(0, "the select list is empty", "write SELECT * FROM topic");
  } catch (const refusal& why) {
    return explain(why, out);
  }
  return out;
}

client::result<statement> parse_condition(std::string text, const std::string& topic) {
  constexpr std::string_view prefix = "SELECT WHERE ";
  statement out{{}, joined(prefix, text), prefix.size()};
  try {
    parse_into(out, {});
    if (!out.select.empty() || !out.group_by.empty() || out.having || !out.order_by.empty() || out.limit
        || out.offset)
      refuse(0, "a condition has no further clauses", "write one such as: amount > 100 AND land = 'PT'");
  } catch (const refusal& why) {
    return explain(why, out);
  }
  out.sources.push_back({.topic = topic, .alias = "", .read_as = source_syntax::reading::changes});
  return out;
}

client::result<statement> parse_selection(const std::string& text) {
  constexpr std::string_view prefix = "SELECT ";
  statement out{{}, text};
  try {
    const auto scanned = scan(text);
    const auto first = scanned.tokens().empty() ? "" : lower_case(scanned.tokens().front().text);
    if (first != "select" && first != "insert" && first != "with")
      out = {{}, joined(prefix, text), prefix.size()};
    parse_into(out, {});
    if (out.select.empty()) refuse(0, "the select list is empty", "to keep whole records, begin with *");
  } catch (refusal& why) {
    if (std::exchange(why.suits_duckdb, false) && why.remedy.empty())
      why.remedy = "let continuous queries compute it, and read the topic of their results";
    return explain(why, out);
  }
  out.duckdb_command.clear();
  return out;
}

// Behind a dot, a keyword is a name.
std::string to_sql(const member_path& path) {
  constexpr size_t keyword_bytes_max = 63;
  auto text = to_text(path);
  if (path.empty() || path.front().index || text.starts_with('"')) return text;
  const auto& first = path.front().name;
  if (first.size() > keyword_bytes_max || !scan(first).tokens().front().is_reserved) return text;
  return joined('"', first, '"', text.substr(first.size()));
}

} // namespace pessoa::sql
