#include "services/sql/planner/row_scope.hpp"

#include "services/sql/evaluator/json_paths.hpp"
#include "services/sql/evaluator/json_values.hpp"
#include "services/sql/evaluator/member_links.hpp"
#include "services/sql/evaluator/operators.hpp"
#include "services/sql/planner/described_fields.hpp"
#include "services/sql/planner/names.hpp"
#include "services/sql/values/cell_type.hpp"
#include "services/sql/values/comparison.hpp"

#include <algorithm>

namespace pessoa::sql {

namespace {

const std::map<std::string, field::origin>& origins_by_name() {
  using origin = field::origin;
  static const std::map<std::string, origin> parts{{"_key", origin::key},
                                                   {"_value", origin::value},
                                                   {"_time", origin::time},
                                                   {"_topic", origin::topic},
                                                   {"_partition", origin::partition},
                                                   {"_offset", origin::offset},
                                                   {stored_key_name, origin::stored_key}};
  return parts;
}

std::shared_ptr<const types::data_type> shared_type_of(const source_plan& source, const field& member) {
  const auto* type = source.type_of(member);
  return type != nullptr ? std::shared_ptr<const types::data_type>{source.description, type} : nullptr;
}

type type_of(field::origin from) {
  if (from == field::origin::time) return type::timestamp;
  if (from == field::origin::topic) return type::text;
  return from == field::origin::partition || from == field::origin::offset ? type::bigint : type::member;
}

void add_conjuncts(const syntax& condition, std::vector<syntax>& out) {
  if (!condition.is_operation("and")) return out.push_back(condition);
  for (const auto& each : condition.arguments)
    add_conjuncts(each, out);
}

const syntax& without_casts(const syntax& node) {
  return node.of == syntax::kind::cast ? without_casts(node.arguments.front()) : node;
}

bool is_empty_constant(const syntax& node) {
  return without_casts(node).of == syntax::kind::string && without_casts(node).name.empty();
}

// The operands that the node compares with each other.
std::vector<const syntax*> compared_operands(const syntax& node) {
  static const std::set<std::string> comparisons{
      "=", "<>", "<", "<=", ">", ">=", "in", "between", "is distinct from", "like", "ilike", "nullif"};
  std::vector<const syntax*> out;
  for (size_t i = 0; i < node.arguments.size(); ++i)
    if (comparisons.contains(node.name) || (node.is_operation("case of") && chooses_case(node, i)))
      out.push_back(&node.arguments[i]);
  return out;
}

bool is_text_test(const syntax& node) {
  return !compared_operands(node).empty() || node.is_operation("~") || node.is_operation("~*");
}

// The innermost comparisons and patterns are the node itself, or the tests of a CASE with an operand.
std::vector<syntax> plain_tests_of(const syntax& node) {
  std::vector<syntax> out;
  const auto is_plain = [](const syntax& each) { return !contains(each, is_text_test); };
  if (node.is_operation("case of")) {
    for (size_t i = 1; i + 1 < node.arguments.size(); i += 2)
      if (is_plain(node.arguments[0]) && is_plain(node.arguments[i]))
        out.push_back({syntax::kind::operation, "=", {node.arguments[0], node.arguments[i]}, node.position});
  } else if (is_text_test(node) && std::ranges::all_of(node.arguments, is_plain)) {
    out.push_back(node.name == "nullif" ? syntax{syntax::kind::operation, "=", node.arguments, node.position}
                                        : node);
  }
  return out;
}

bool is_null_test(const syntax& node) {
  return node.is_operation("is null") || node.is_operation("is unknown")
         || (node.is_operation("is distinct from")
             && std::ranges::count(node.arguments, syntax::kind::null, &syntax::of) > 0);
}

// An arrow reads its own value, so only the findings that the reader checks carry over, and none that change a cell.
void add_comparisons(member_use& to, const member_use& from) {
  to.is_ordered = to.is_ordered || from.is_ordered;
  to.uses_type = to.uses_type || from.uses_type;
  to.uses_order = to.uses_order || from.uses_order;
  to.is_sorted = to.is_sorted || from.is_sorted;
  for (const auto texts : {&member_use::bounds, &member_use::range_starts, &member_use::range_ends})
    (to.*texts).insert((from.*texts).begin(), (from.*texts).end());
}

} // namespace

field field_of(const syntax& node) {
  using origin = field::origin;
  const auto& metadata = origins_by_name();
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

std::optional<syntax> column_behind_arrows(const syntax& node) {
  if ((!node.is_operation("->") && !node.is_operation("->>")) || node.arguments.size() != 2)
    return std::nullopt;
  const auto& key = node.arguments[1];
  const auto& holder = node.arguments[0];
  auto out = holder.of == syntax::kind::column ? holder
             : holder.is_operation("->")       ? column_behind_arrows(holder)
                                               : std::nullopt;
  constexpr size_t index_digits_max = 9;
  const bool is_index = key.of == syntax::kind::number && key.name.size() <= index_digits_max
                        && key.name.find_first_not_of("0123456789") == std::string::npos;
  if (!out || (key.of != syntax::kind::string && !is_index)) return std::nullopt;
  out->path.push_back(is_index ? path_step{{}, std::stoi(key.name)} : path_step{key.name});
  out->is_guess = out->is_guess || is_index; // an array may be shorter
  return out;
}

bool takes_part(const syntax& node) {
  if (node.is_operation(member_operation) || node.is_operation(element_operation)) return true;
  return (node.is_operation("->") || node.is_operation("->>")) && node.arguments.size() == 2
         && !column_behind_arrows(node)
         && contains(node.arguments.front(), std::mem_fn(&syntax::is_reference));
}

bool is_record_part(const std::string& name) { return origins_by_name().contains(name); }

row_scope::row_scope(std::vector<const syntax*> clauses, const plan_options& options, plan& out,
                     expression_compiler::resolver resolve_first)
    : clauses_(std::move(clauses)), uses_(out.sources.size()), sources_(out.sources),
      resolve_first_(std::move(resolve_first)),
      compiler_(options.zone, options.now_micros, [this](const syntax& node) { return resolve(node); }) {
  std::map<std::pair<size_t, std::string>, const syntax*> columns;
  for_each_node([&columns, &out](const syntax& node) {
    if (node.of == syntax::kind::column && !node.written_qualifier.empty())
      out.sources[node.source].qualifiers.insert(node.written_qualifier);
    if (node.reads_record()) columns.emplace(std::pair{node.source, to_text(node)}, &node);
  });
  for (const auto& [text, node] : columns) {
    auto wanted = field_of(*node);
    const auto known = out.sources[node->source].slot_of(wanted);
    slots_[text] = known ? *known : add_field(node->source, std::move(wanted));
  }
  for_each_node([&](const syntax& node) {
    if (node.reads_record() && !node.is_guess)
      out.sources[node.source].fields[slot_of(node)].is_guess = false;
  });
  for_each_node([&](const syntax& node) {
    if (const auto named = column_behind_arrows(node)) watch_name(*named, out.tree != nullptr);
  });
  for_each_node([&](const syntax& node) {
    if (!is_null_test(node)) return;
    contains(node, [&](const syntax& tested) {
      if (const auto named = column_behind_arrows(tested)) {
        auto& source = out.sources[named->source];
        source.fields[source.slot_of(field_of(*named)).value()].is_tested_for_null = true;
      }
      return false;
    });
  });
  if (!out.tree) note_null_tests();
}

void row_scope::for_each_node(const std::function<void(const syntax&)>& visit) const {
  for (const auto* each : clauses_)
    for_each_part(*each, visit);
}

std::pair<size_t, size_t> row_scope::place_of(const syntax& node) const {
  return node.column_id ? std::pair{size_t{0}, *node.column_id}
                        : std::pair{place_in_row(node.source), slot_of(node)};
}

// No expression reads this field. It makes the reader check the name and the order, as it checks those of columns.
void row_scope::watch_name(const syntax& column, bool has_tree) {
  auto watched = field_of(column);
  // A name behind an index may be absent only because the array is shorter, so it fails only beside a similar one.
  watched.has_alternative = has_tree && column.is_guess && !column.path.back().index;
  watched.is_guess = column.is_guess && !watched.has_alternative;
  const auto known = sources_[column.source].slot_of(watched);
  const auto slot = known ? *known : add_field(column.source, std::move(watched));
  slots_.emplace(std::pair{column.source, to_text(column)}, slot);
  arrow_use({column.source, slot});
  if (!known) watched_slots_.emplace(column.source, slot);
}

bool row_scope::is_ingredient(const syntax& node) const {
  return node.of == syntax::kind::column || node.of == syntax::kind::computed
         || (resolve_first_ && takes_part(node));
}

std::vector<field_place> row_scope::fields_behind(const syntax& node) const {
  if (node.of == syntax::kind::column) return {{node.source, slot_of(node)}};
  auto part = node;
  if (part.is_operation("->>")) part.name = "->";
  std::vector<field_place> out;
  for (const auto& each : compiler_.compile(part).members)
    if (const auto at = place_of(*each)) out.push_back(*at);
  return out;
}

void row_scope::visit_ingredients(const syntax& node, const std::function<void(field_place)>& visit) const {
  if (is_ingredient(node)) {
    std::ranges::for_each(fields_behind(node), visit);
    return;
  }
  for (size_t i = 0; i < node.argument_count(); ++i)
    if (!chooses_case(node, i)) visit_ingredients(node.arguments[i], visit);
}

const syntax* row_scope::only_ingredient(const syntax& node, const syntax* found, bool& reads_more) const {
  if (is_ingredient(node)) {
    reads_more = reads_more || (found != nullptr && !are_same(node, *found));
    return &node;
  }
  reads_more =
      reads_more || is_aggregate(node) || node.of == syntax::kind::window_bound || node.is_reference();
  for (const auto& each : node.arguments)
    found = only_ingredient(each, found, reads_more);
  return found;
}

expression row_scope::compile_probe(const syntax& condition, const syntax& member) const {
  const auto read = compiler_.compile(member);
  const expression_compiler probe{compiler_.zone(), compiler_.now_micros(), [&](const syntax& node) {
                                    if (!are_same(node, member))
                                      return column_behind_arrows(node) ? std::nullopt : resolve(node);
                                    return std::optional{
                                        make_column(read.of, 0, 0, read.label, {}, read.described)};
                                  }};
  return probe.compile(condition);
}

// No list of forms would have them all: length(x) = 0, x ~ '^$', x NOT LIKE '_%' and so on. So the condition is tried.
const syntax* row_scope::member_searched_for_empty_text(const syntax& condition) const {
  bool reads_more = false;
  const auto* member = only_ingredient(condition, nullptr, reads_more);
  const auto is_read_as_text = [this](field_place at) {
    const auto& read = sources_[at.first].fields[at.second];
    return (read.is_member() || read.holder) && uses_[at.first][at.second]->is_read_as_text;
  };
  if (reads_more || member == nullptr || std::ranges::none_of(fields_behind(*member), is_read_as_text))
    return nullptr;
  try {
    const auto test = compile_probe(condition, *member);
    values columns(1);
    const row in{columns.data()};
    const auto answer_for = [&](value cell) -> std::optional<bool> {
      columns.front() = std::move(cell);
      try {
        if (const auto answer = test.evaluate(in); !is_null(answer)) return std::get<bool>(answer);
      } catch (const data_error&) {
        return std::nullopt; // as with NULL, such a row is not found
      }
      return std::nullopt;
    };
    const auto of_empty = answer_for(std::string{});
    if (!of_empty || answer_for({}) == of_empty) return nullptr;
    for (const char* other : {"0", "7", "-1.5", "12345678901234567890.25", "2026-01-05T10:00:05Z", "true"})
      if (answer_for(std::string{other}) == of_empty) return nullptr;
    return member;
  } catch (const refusal&) {
    return nullptr; // it stands in a branch that constants rule out
  }
}

void row_scope::note_null_tests() {
  const auto field_at = [this](field_place at) -> field& { return sources_[at.first].fields[at.second]; };
  for_each_node([&](const syntax& node) {
    if (is_null_test(node))
      visit_ingredients(node, [&](field_place at) { field_at(at).is_tested_for_null = true; });
    if (node.of == syntax::kind::call && node.name == "coalesce")
      visit_ingredients(node, [&](field_place at) { field_at(at).has_alternative = true; });
  });
}

void row_scope::decide_members(plan& out) const {
  auto keeps_text = watched_slots_;
  for_each_node([&](const syntax& node) {
    const auto operands = compared_operands(node);
    if (std::ranges::any_of(operands, [](const syntax* each) { return is_empty_constant(*each); }))
      for (const auto* each : operands)
        visit_ingredients(*each, [&](field_place at) {
          keeps_text.insert(at);
          uses_[at.first][at.second]->constants.emplace();
        });
    for (const auto& test : plain_tests_of(node))
      if (const auto* member = member_searched_for_empty_text(test))
        keeps_text.insert_range(fields_behind(*member));
  });
  for (size_t source = 0; source < out.sources.size(); ++source)
    for (size_t slot = 0; slot < uses_[source].size(); ++slot) {
      auto& each = out.sources[source].fields[slot];
      auto& use = *uses_[source][slot];
      const auto* type = out.sources[source].type_of(each);
      if (type != nullptr && holds_text(*type))
        use.uses_type = use.uses_type || use.is_converted; // its empty text would be NULL otherwise
      else if ((each.is_member() || each.holder) && !keeps_text.contains({source, slot}))
        each.empty_is = use.is_converted ? empty_text::null
                        : type != nullptr && type->kind == types::data_kind::other
                            ? empty_text::text
                            : empty_text::by_other_values;
      use.is_never_empty = each.empty_is == empty_text::null;
      each.use = use;
      if (const auto found = arrow_uses_.find({source, slot}); found != arrow_uses_.end())
        add_comparisons(each.use, *found->second);
    }
  decide_parts(out);
}

std::vector<linked_members> row_scope::links() const {
  std::vector<linked_members> out;
  for (size_t source = 0; source < uses_.size(); ++source)
    for (size_t slot = 0; slot < uses_[source].size(); ++slot) {
      if (!uses_[source][slot]->is_matched) continue;
      const auto root = root_of(uses_[source][slot]);
      auto found = std::ranges::find(out, root, &linked_members::root);
      if (found == out.end()) found = out.insert(found, linked_members{root, {}});
      found->places.emplace_back(source, slot);
    }
  return out;
}

expression row_scope::column(const syntax& node) const {
  const auto& source = sources_[node.source];
  const auto& read = source.fields[slot_of(node)];
  const auto [index, slot] = place_of(node);
  if (read.from == field::origin::topic)
    compiler_.operations()[position_of_name(node)] = {to_text(node), typed_operation::meaning::names_topic};
  return make_column(type_of(read.from), index, slot, to_text(node), {uses_[node.source][slot_of(node)]},
                     shared_type_of(source, read));
}

// A sink would keep the earlier value of an absent member.
expression row_scope::padded_star(const syntax& node) const {
  auto out = column(node);
  const auto& description = sources_[node.source].description;
  if (!description) return out;
  named_values nulls;
  for (const auto& each : description->columns)
    nulls.emplace_back(each.name, value{});
  out.evaluate = [read = std::move(out.evaluate),
                  unmatched = value{json_tree{object_of(nulls)}}](const row& in) {
    auto object = read(in);
    if (is_null(object)) object = unmatched;
    return object;
  };
  return out;
}

expression row_scope::arrow(const syntax& node, const syntax& named) const {
  auto out = compile_arrow(node, {compiler_.compile(node.arguments[0]), compiler_.compile(node.arguments[1])},
                           compiler_);
  const auto slot = slot_of(named);
  out.members = {arrow_uses_.at({named.source, slot})};
  if (out.of == type::text) return with_parts_of({out}, out);
  out.described = shared_type_of(sources_[named.source], sources_[named.source].fields[slot]);
  return out;
}

std::optional<expression> row_scope::resolve(const syntax& node) const {
  if (auto taken = resolve_first_ ? resolve_first_(node) : std::nullopt) return taken;
  if (is_aggregate(node))
    throw refusal{node.position, "an aggregate cannot stand here",
                  "use it in the select list, HAVING or ORDER BY, and not inside another"};
  if (node.of == syntax::kind::star)
    throw refusal{node.position, "* stands on its own in the select list", "name a column, or write _value"};
  if (const auto named =
          node.is_operation("->") || resolve_first_ ? column_behind_arrows(node) : std::nullopt)
    return arrow(node, *named);
  return node.reads_record() ? std::optional{column(node)} : std::nullopt;
}

std::vector<syntax> conjuncts_of(const std::optional<syntax>& condition) {
  std::vector<syntax> out;
  if (condition) add_conjuncts(*condition, out);
  return out;
}

bool is_value_member(const syntax& node) {
  if (node.of != syntax::kind::column) return false;
  const auto read = field_of(node);
  return read.from == field::origin::member && !read.path.front().index;
}

void find_only_keys(const std::vector<syntax>& conditions, plan& out) {
  for (const auto& condition : conditions)
    for (size_t side = 0; side < 2 && condition.is_operation("="); ++side) {
      const auto &column = condition.arguments[side], &constant = condition.arguments[1 - side];
      if (column.of != syntax::kind::column || constant.of != syntax::kind::string) continue;
      auto& source = out.sources[column.source];
      const auto& key = source.fields[source.slot_of(field_of(column)).value()];
      // Numbers that are matched with others are equal in several spellings.
      const bool has_one_spelling = !(key.use.is_matched && normal_number(constant.name));
      if (key.from == field::origin::key && key.described == nullptr && has_one_spelling)
        source.only_key = constant.name;
    }
}

} // namespace pessoa::sql
