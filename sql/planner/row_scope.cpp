#include "sql/planner/row_scope.hpp"

#include "sql/planner/names.hpp"

#include <algorithm>

namespace pessoa::sql {

namespace {

field field_of(const syntax& node) {
  using origin = field::origin;
  static const std::map<std::string, origin> metadata{{"_key", origin::key},
                                                      {"_value", origin::value},
                                                      {"_time", origin::time},
                                                      {"_partition", origin::partition},
                                                      {"_offset", origin::offset}};
  if (node.of == syntax::kind::header) return {origin::header, {{node.name}}, to_text(node)};
  field out{origin::member, node.path, to_text(node)};
  const auto found = node.path.empty() ? metadata.end() : metadata.find(node.path.front().name);
  if (found == metadata.end()) return out;
  out.path.erase(out.path.begin());
  if (out.path.empty())
    out.from = found->second;
  else if (found->second == origin::key)
    out.from = origin::key_member;
  else if (found->second != origin::value)
    throw refusal{node.position, found->first + " has no members",
                  "write _value." + found->first + " for a member of that name"};
  return out;
}

type type_of(field::origin from) {
  if (from == field::origin::time) return type::timestamp;
  return from == field::origin::partition || from == field::origin::offset ? type::bigint : type::member;
}

void add_conjuncts(const syntax& condition, std::vector<syntax>& out) {
  if (!condition.is_operation("and")) return out.push_back(condition);
  for (const auto& each : condition.arguments)
    add_conjuncts(each, out);
}

} // namespace

row_scope::row_scope(const statement& resolved, const plan_options& options, plan& out)
    : compiler_(options.zone, options.now_micros, [this](const syntax& node) { return resolve(node); }) {
  std::map<std::string, const syntax*> columns;
  auto note = [&columns, &out](const syntax& node) {
    if (node.of == syntax::kind::column && !node.written_qualifier.empty())
      out.sources[node.source].qualifiers.insert(node.written_qualifier);
    if (node.reads_record()) columns.emplace(to_text(node), &node);
    return false;
  };
  for_each_clause(resolved, [&note](const syntax& clause) { contains(clause, note); });
  for (const auto& [text, node] : columns) {
    auto& fields = out.sources[node->source].fields;
    auto wanted = field_of(*node);
    const auto known = std::ranges::find_if(fields, [&wanted](const field& each) {
      return each.from == wanted.from && each.path == wanted.path;
    });
    slots_[text] = static_cast<size_t>(known - fields.begin());
    if (known == fields.end()) fields.push_back(std::move(wanted));
  }
}

expression row_scope::column(const syntax& node) const {
  const auto text = to_text(node);
  return make_column(type_of(field_of(node).from), node.source, slots_.at(text), text);
}

std::optional<expression> row_scope::resolve(const syntax& node) const {
  if (is_aggregate(node))
    throw refusal{node.position, "an aggregate cannot stand here",
                  "use it in the select list, HAVING or ORDER BY, and not inside another"};
  if (node.of == syntax::kind::star)
    throw refusal{node.position, "* stands on its own in the select list", "name a column, or write _value"};
  return node.reads_record() ? std::optional{column(node)} : std::nullopt;
}

std::vector<syntax> conjuncts_of(const std::optional<syntax>& condition) {
  std::vector<syntax> out;
  if (condition) add_conjuncts(*condition, out);
  return out;
}

} // namespace pessoa::sql
