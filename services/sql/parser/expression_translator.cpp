#include "schema/base/joined.hpp"
#include "services/sql/evaluator/json_paths.hpp"
#include "services/sql/parser/parse_tree.hpp"
#include "services/types/array_text.hpp"
#include "services/types/number_text.hpp"

#include <map>

namespace pessoa::sql::parse_tree {

namespace {

syntax make_operation(std::string name, std::vector<syntax> arguments, int32_t location) {
  return {operation, std::move(name), std::move(arguments), position_of(location)};
}

bool is_array(const syntax& node) { return node.of == call && node.name == "array"; }

syntax array_of_strings(const std::string& json, size_t position) {
  syntax out{call, "array", {}, position};
  for (const auto& each : elements_of(json))
    out.arguments.push_back(std::holds_alternative<json_tree>(each)
                                ? array_of_strings(to_text(each), position)
                                : syntax{is_null(each) ? null : string, to_text(each), {}, position});
  return out;
}

// '{a,b}' as ARRAY['a', 'b'].
syntax parse_array(const syntax& constant) {
  const auto json = types::array_as_json(constant.name);
  if (!json) throw refusal{constant.position, "this is no array", "write '{a,b}' or ARRAY['a', 'b']"};
  if (std::ranges::count(*json, ',') > std::ptrdiff_t{tokens_max})
    throw refusal{constant.position, joined("an array has at most ", tokens_max, " elements"),
                  "a long list of values can be a table that the query joins"};
  return array_of_strings(*json, constant.position);
}

void cast_elements(syntax& array, const syntax& model) {
  for (auto& each : array.arguments)
    if (is_array(each))
      cast_elements(each, model);
    else
      each = {cast, model.name, {each}, model.position};
}

class expression_translator {
public:
  explicit expression_translator(const expression_source& source) : text_(source.text), source_(source) {}

  syntax translate(const pg_node* node, int32_t near) const {
    switch (node->node_case) {
    case PG_QUERY__NODE__NODE_A_CONST:
      return translate(*node->a_const);
    case PG_QUERY__NODE__NODE_COLUMN_REF:
    case PG_QUERY__NODE__NODE_A_INDIRECTION: {
      if (!begins_with_column(node)) return translate_subscripts(*node->a_indirection, near);
      size_t cursor = position_of(near);
      return translate_column(node, cursor);
    }
    case PG_QUERY__NODE__NODE_A_EXPR:
      return translate(*node->a_expr);
    case PG_QUERY__NODE__NODE_A_ARRAY_EXPR:
      return translate(*node->a_array_expr);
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
      return source_.translate_subquery(*node->sub_link);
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

  static bool begins_with_column(const pg_node* node) {
    return node->node_case == PG_QUERY__NODE__NODE_A_INDIRECTION
               ? begins_with_column(node->a_indirection->arg)
               : node->node_case == PG_QUERY__NODE__NODE_COLUMN_REF;
  }

  syntax translate_subscripts(const PgQuery__AIndirection& node, int32_t near) const {
    auto list = translate(node.arg, near);
    member_path path;
    for (const auto* step : pg_list{node.indirection, node.n_indirection}) {
      if (step->node_case != PG_QUERY__NODE__NODE_A_INDICES)
        throw refusal{list.position, "only a column has members",
                      "write a path such as items[0].price, or (x)->'price'"};
      path.push_back({{}, index_of(*step->a_indices, list.position)});
    }
    return with_steps(std::move(list), path);
  }

  syntax translate_column(const pg_node* node, size_t& cursor) const {
    syntax out{column};
    pg_list steps;
    if (node->node_case == PG_QUERY__NODE__NODE_COLUMN_REF) {
      out.position = cursor = position_of(node->column_ref->location);
      steps = {node->column_ref->fields, node->column_ref->n_fields};
    } else {
      out = translate_column(node->a_indirection->arg, cursor);
      steps = {node->a_indirection->indirection, node->a_indirection->n_indirection};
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
    if (node.kind == PG_QUERY__A__EXPR__KIND__AEXPR_OP_ANY
        || node.kind == PG_QUERY__A__EXPR__KIND__AEXPR_OP_ALL)
      return quantify(node, name, std::move(arguments));
    if (name == "->" || name == "->>") replace_json_cast(arguments.front());
    const auto [own_name, negates] = name_operator(node, name);
    auto out = make_operation(own_name, std::move(arguments), node.location);
    if (node.kind == PG_QUERY__A__EXPR__KIND__AEXPR_NULLIF) out.of = call;
    return negated_if(negates, std::move(out));
  }

  syntax translate(const PgQuery__AArrayExpr& node) const {
    return {call, "array", translate_all({node.elements, node.n_elements}, node.location),
            position_of(node.location)};
  }

  // With a list that the statement spells out, = ANY is IN, which compares each element by its own type.
  static syntax quantify(const PgQuery__AExpr& node, const std::string& sign, std::vector<syntax> arguments) {
    if (!std::string_view{",=,<>,<,<=,>,>=,"}.contains("," + sign + ","))
      refuse(node.location,
             "ANY and ALL follow = <> < <= > or >=", "write x = ANY(list), or join the tests with OR");
    const bool is_any = node.kind == PG_QUERY__A__EXPR__KIND__AEXPR_OP_ANY;
    if (arguments[1].of == string) arguments[1] = parse_array(arguments[1]);
    if (sign != (is_any ? "=" : "<>") || !is_array(arguments[1])
        || std::ranges::any_of(arguments[1].arguments, is_array))
      return make_operation((is_any ? "any " : "all ") + sign, std::move(arguments), node.location);
    auto list = std::move(arguments[1].arguments);
    list.insert(list.begin(), std::move(arguments[0]));
    return negated_if(!is_any, make_operation("in", std::move(list), node.location));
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
    refuse(node.location, "SIMILAR TO, SYMMETRIC and OPERATOR are not supported",
           "write x ~ 'pattern' or x BETWEEN low AND high");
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
    if (const auto& operand = out.arguments.front();
        type.n_array_bounds > 0 && type.n_typmods == 0 && (operand.of == string || is_array(operand))) {
      auto array = operand.of == string ? parse_array(operand) : operand;
      cast_elements(array, out);
      return array;
    }
    if (type.setof != 0 || type.pct_type != 0 || type.n_array_bounds > 0)
      refuse(type.location,
             "only '{a,b}' and ARRAY[...] can be cast to an array, of a type without a precision",
             "leave the cast out, or cast one element, as in items[0]::numeric");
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
  const expression_source& source_;
};

} // namespace

syntax expression_source::translate(const pg_node* node, int32_t near) const {
  return expression_translator{*this}.translate(node, near);
}

std::vector<syntax> expression_source::translate_all(pg_list nodes, int32_t near) const {
  return expression_translator{*this}.translate_all(nodes, near);
}

order_item expression_source::translate_order(const PgQuery__SortBy& item, int32_t near) const {
  return expression_translator{*this}.translate_order(item, near);
}

} // namespace pessoa::sql::parse_tree
