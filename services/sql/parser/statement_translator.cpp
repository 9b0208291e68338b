#include "schema/base/joined.hpp"
#include "schema/topic_config.hpp"
#include "services/sql/parser/duckdb_command.hpp"
#include "services/sql/parser/parse_tree.hpp"

#include <map>
#include <ranges>

namespace pessoa::sql::parse_tree {

namespace {

class statement_translator {
public:
  statement_translator(const statement_text& text, statement& out)
      : text_(text), expressions_{text, [this](const PgQuery__SubLink& node) { return translate(node); }},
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
  expression_source expressions_;
  statement& out_;
  std::vector<definition> definitions_; // the innermost last
  size_t depth_ = 0;                    // of subqueries in expressions
};

} // namespace

void translate_statement(const PgQuery__ParseResult& tree, const statement_text& text,
                         const types::time_zone& zone, statement& out) {
  statement_translator{text, out}.translate(tree, zone);
}

} // namespace pessoa::sql::parse_tree
