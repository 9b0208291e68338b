#include "services/sql/planner/tree_expressions.hpp"

#include "schema/base/crypto.hpp"
#include "schema/base/text.hpp"
#include "services/sql/evaluator/described_members.hpp"
#include "services/sql/evaluator/json_paths.hpp"
#include "services/sql/evaluator/json_values.hpp"
#include "services/sql/evaluator/mixed_types.hpp"
#include "services/sql/evaluator/operators.hpp"
#include "services/sql/execution/result_row.hpp"
#include "services/sql/values/value_codec.hpp"

#include <algorithm>
#include <ranges>

namespace pessoa::sql {

namespace {

// A record's key may be any bytes, and JSON has only text.
value spell_binary(value part) {
  const auto* text = text_in(part);
  return text == nullptr || is_utf8(*text) ? part : value{"\\x" + to_hex(*text)};
}

[[noreturn]] void refuse_clock(size_t position) {
  throw refusal{
      position,
      "in a continuous query, now() and current_date stand only on one side of a comparison that AND joins "
      "to the rest of WHERE",
      "write WHERE at > now() - interval '24 hours'; or use the record's _time"};
}

// None unless the key is a constant name or index.
std::optional<path_step> constant_step(const expression& key) {
  const auto constant = key.is_constant ? key.evaluate({}) : value{};
  if (const auto* index = std::get_if<int64_t>(&constant))
    return path_step{{}, static_cast<int32_t>(std::clamp<int64_t>(*index, -INT32_MAX, INT32_MAX))};
  const auto* name = std::get_if<std::string>(&constant);
  return name != nullptr ? std::optional{path_step{*name}} : std::nullopt;
}

} // namespace

tree_expressions::tree_expressions(const std::vector<const syntax*>& clauses, const plan_options& options,
                                   plan& out)
    : is_view_(!out.ends), sources_(out.sources),
      rows_(clauses, options, out, [this](const syntax& node) { return resolve(node); }) {
  for (const auto* clause : clauses)
    for_each_part(*clause, [this](const syntax& node) {
      if (node.reads_record()) slots_.emplace(node.column_id.value(), rows_.slot_of(node));
    });
}

void tree_expressions::define(const column_definition& column, const expression& value) {
  auto reader = make_column(value.of, 0, column.id(), value.label.empty() ? column.column.name : value.label,
                            value.members, value.described);
  reader.integer_bits = value.integer_bits;
  if (value.wall_clock)
    reader.wall_clock = make_strict(type::timestamp, {reader}, [zone = compiler().zone()](auto& given) {
                          const auto micros = std::get<time_value>(given[0]).micros;
                          return micros < types::time_micros_min || micros > types::time_micros_max
                                     ? given[0]
                                     : time_value{micros + zone.offset_at(micros)};
                        }).evaluate;
  define_as(column, std::move(reader));
}

void tree_expressions::define_as(const column_definition& column, expression reader) {
  if (reader.of == type::literal) reader.of = type::text;
  // Each level of coalesce(x, x) would double them.
  std::set<const member_use*> seen;
  std::erase_if(reader.members, [&seen](const auto& each) { return !seen.insert(each.get()).second; });
  readers_.insert_or_assign(column.id(), std::move(reader));
}

expression tree_expressions::compile_any(const syntax& node) const {
  if (node.of != syntax::kind::star) return compiler().compile(node);
  auto out = rows_.padded_star(node);
  if (const auto& source = sources_[node.source]; source.uses_description)
    out.described = std::make_shared<const types::data_type>(
        types::data_type{.kind = types::data_kind::record, .parts = source.description->columns});
  return out;
}

expression tree_expressions::compile_column(const column_definition& column) const {
  if (!column.value.is_operation(planned_operation::result)) return compile_any(column.value);
  auto out = compile_any(column.value.arguments.front());
  out.evaluate = [read = std::move(out.evaluate),
                  name = column.value.arguments.front().of == syntax::kind::star
                             ? out.label
                             : column.column.name](const row& in) {
    auto result = read(in);
    check_utf8(result, name);
    return result;
  };
  return out;
}

std::optional<expression> tree_expressions::resolve(const syntax& node) {
  if (node.of == syntax::kind::computed) return readers_.at(*node.column_id);
  if (node.has_over || is_unnest(node))
    throw refusal{node.position, node.name + " cannot stand here",
                  "put it into the select list of a subquery, and use that subquery's column"};
  if (is_view_ && reads_clock(node)) return compile_clock(node);
  if (node.is_operation(element_operation)) return compile_element(node);
  if (node.of == syntax::kind::call && node.name == "array") return compile_array(node);
  if (takes_part(node))
    return compile_part(node, compiler().compile(node.arguments.front()),
                        compiler().compile(node.arguments.back()));
  return node.of == syntax::kind::operation ? compile_planned(node) : std::nullopt;
}

// Arrays count from 1, and those of JSON from 0.
expression tree_expressions::compile_element(const syntax& node) {
  auto arguments = compile_arguments(node);
  auto out = arguments.front();
  if (is_array(out)) {
    auto element = compile_subscripts(node, std::move(arguments), compiler());
    rows_.trace_part(element, out.members, path_step::any_leaf(), true);
    return element;
  }
  for (const auto& subscript : arguments | std::views::drop(1))
    out = compile_part(node, out, subscript);
  return out;
}

// Only here can it be a column or be unnested, which needs the type of its elements.
expression tree_expressions::compile_array(const syntax& node) const {
  auto arguments = compile_arguments(node);
  if (std::ranges::none_of(arguments, is_array)) fit_mixed_types(arguments, compiler());
  auto typed = arguments;
  const auto choice = std::ranges::any_of(arguments, is_array) || arguments.empty()
                          ? expression{}
                          : choice_among(typed, compiler());
  auto element = element_description(choice);
  if (!arguments.empty() && is_array(arguments.front())) element = element_type_of(arguments.front());
  auto out = compile_json_function(node, std::move(arguments), compiler());
  out.described = array_type_of(element.get());
  return out;
}

expressions tree_expressions::compile_arguments(const syntax& node) const {
  expressions out;
  for (const auto& each : node.arguments)
    out.push_back(compile_any(each));
  return out;
}

// A part of a described column keeps its type.
expression tree_expressions::compile_part(const syntax& node, const expression& holder,
                                          const expression& key) {
  const bool is_arrow = node.name.starts_with("->");
  auto out =
      compile_arrow(is_arrow ? node : syntax{syntax::kind::operation, "->", node.arguments, node.position},
                    {holder, key}, compiler());
  const auto step = constant_step(key);
  if (!step) return out;
  if (const auto* part =
          holder.described && out.of == type::member ? find_part(*holder.described, *step) : nullptr)
    out.described = {holder.described, &part->type};
  rows_.trace_part(out, holder.members, *step, !is_arrow);
  return out.of == type::text ? with_parts_of({out}, out) : out;
}

std::optional<expression> tree_expressions::compile_planned(const syntax& node) const {
  if (node.name != planned_operation::only_value && node.name != planned_operation::identical
      && node.name != planned_operation::object)
    return std::nullopt;
  const auto arguments = compile_arguments(node);
  if (node.name == planned_operation::only_value) {
    auto out = arguments.front();
    out.evaluate = [arguments](const row& in) {
      if (std::get<int64_t>(arguments.back().evaluate(in)) > 1)
        throw data_error{"a subquery that stands for one value has more than one row"};
      return arguments.front().evaluate(in);
    };
    return out;
  }
  if (node.name == planned_operation::identical)
    return expression{type::boolean, [arguments](const row& in) {
                        std::string first, second;
                        append_value(first, arguments.front().evaluate(in));
                        append_value(second, arguments.back().evaluate(in));
                        return value{first == second};
                      }};
  return expression{type::member, [arguments, names = node.path](const row& in) {
                      named_values members;
                      for (size_t i = 0; i < arguments.size(); ++i)
                        members.emplace_back(names[i].name, spell_binary(arguments[i].evaluate(in)));
                      return value{json_tree{object_of(members)}};
                    }};
}

expression tree_expressions::compile_clock(const syntax& node) const {
  if (!is_in_clock_filter_ || !node.arguments.empty()) refuse_clock(node.position);
  const auto now = make_column(type::timestamp, 0, clock_column);
  if (node.name == "now") return now;
  return make_strict(type::date, {now},
                     [zone = compiler().zone()](auto& given) { return convert(given[0], type::date, zone); });
}

clock_filter_plan tree_expressions::compile_clock_filter(const syntax& condition) {
  constexpr std::string_view comparisons[] = {"<", "<=", "=", "<>", ">=", ">"};
  size_t position = condition.position;
  contains(condition,
           [&position](const syntax& part) { return reads_clock(part) && (position = part.position, true); });
  if (condition.of != syntax::kind::operation || !std::ranges::contains(comparisons, condition.name))
    refuse_clock(position);
  const size_t timed = contains(condition.arguments.front(), reads_clock) ? 0 : 1;
  if (!producers_of(condition.arguments[timed]).empty()) refuse_clock(position);
  auto tested = compiler().compile(condition.arguments[1 - timed]);
  is_in_clock_filter_ = true;
  auto bound = compiler().compile(condition.arguments[timed]);
  is_in_clock_filter_ = false;
  const auto compared_as = comparison_type(tested, bound, true, condition.position);
  if (!is_typed(compared_as)) refuse_clock(position);
  auto converted = compiler().coerce(tested, compared_as);
  // A described column can have times that do not convert, such as infinity.
  if (family_of(tested) == type_family::calendar && compared_as == type::timestamp)
    converted.evaluate = [read = tested.evaluate, convert = std::move(converted.evaluate),
                          cells = cell_type{tested.described, compiler().zone(), true}](const row& in) {
      auto time = cells.read(read(in));
      return time ? std::move(*time) : convert(in);
    };
  const bool below = condition.name.contains('<'), above = condition.name.contains('>');
  return {std::move(converted), compiler().coerce(std::move(bound), compared_as), timed == 1 ? below : above,
          condition.name.contains('='), timed == 1 ? above : below};
}

expression tree_expressions::compile_elements(const column_definition& column, const expression& list,
                                              bool flattens,
                                              std::shared_ptr<const types::data_type> described) {
  auto out = make_column(type::member, 0, column.id(), {}, {}, std::move(described));
  rows_.trace_part(out, list.members, flattens ? path_step::any_leaf() : path_step::any_element(), true,
                   column.column.name);
  out.label = column.column.name;
  return out;
}

void tree_expressions::finish(plan& out) {
  rows_.note_null_tests();
  rows_.decide_members(out);
  out.links = rows_.links();
  out.operations = compiler().operations();
}

} // namespace pessoa::sql
