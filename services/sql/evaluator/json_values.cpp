#include "services/sql/evaluator/json_values.hpp"

#include "services/sql/evaluator/array_cells.hpp"
#include "services/sql/evaluator/described_members.hpp"
#include "services/sql/evaluator/json_paths.hpp"
#include "services/sql/evaluator/operators.hpp"
#include "services/sql/evaluator/text_functions.hpp"
#include "services/types/array_text.hpp"

#include <algorithm>

namespace pessoa::sql {

namespace {

const std::string* tree_in(const value& of, char opening) {
  const auto* tree = std::get_if<json_tree>(&of);
  return tree != nullptr && tree->text.starts_with(opening) ? &tree->text : nullptr;
}

value make_tree(std::string text) {
  check_text_size(text.size());
  return json_tree{std::move(text)};
}

expression marked_as_json(expression of) {
  of.of = type::member;
  of.described = json_type();
  return of;
}

// An empty use stands for values that are not those of a field without a type.
member_uses untyped_members(const expression& of) {
  if (of.members.empty() || (of.described && of.described->kind != types::data_kind::json))
    return {std::make_shared<member_use>()};
  return of.members;
}

// None unless the text is one JSON value.
std::optional<value> try_json(const std::string& text) {
  try {
    auto all = elements_of('[' + text + ']');
    if (all.size() == 1) return std::move(all.front());
  } catch (const data_error&) {
    return std::nullopt;
  }
  return std::nullopt;
}

value parse_json(const std::string& text) {
  if (text.empty()) return {};
  auto parsed = try_json(text);
  if (!parsed) throw data_error{describe(text) + " is not JSON"};
  return std::move(*parsed);
}

value as_jsonb(value of);

value make_sorted_object(named_values members) {
  members = in_jsonb_order(std::move(members));
  for (auto& each : members)
    each.second = as_jsonb(std::move(each.second));
  return make_tree(object_of(members));
}

// The one spelling that PostgreSQL's jsonb has for it.
value as_jsonb(value of) {
  if (const auto* object = tree_in(of, '{')) return make_sorted_object(members_of(*object));
  if (const auto* array = tree_in(of, '[')) {
    auto elements = elements_of(*array);
    for (auto& each : elements)
      each = as_jsonb(std::move(each));
    return make_tree(array_of(elements));
  }
  const auto* number = std::get_if<json_number>(&of);
  if (number == nullptr || number->text.find_first_of("eE") == std::string::npos) return of;
  return json_number{to_text(convert(of, type::numeric, {}))};
}

// A value as the member that its JSON would give.
value as_member(value of) {
  if (std::holds_alternative<bool>(of) || text_in(of) != nullptr) return as_spelt(std::move(of));
  const bool is_numeric = std::holds_alternative<int64_t>(of) || std::holds_alternative<decimal>(of);
  auto text = to_text(of);
  return is_numeric && types::split_number(text) ? value{json_number{std::move(text)}}
                                                 : value{std::move(text)};
}

value spell_cell(value cell, const types::data_type& described, const types::time_zone& zone);

value spell_elements(const std::string& array, const types::data_type& element,
                     const types::time_zone& zone) {
  auto elements = elements_of(array);
  for (auto& each : elements)
    if (const auto* inner = tree_in(each, '['); inner != nullptr && element.kind != types::data_kind::list)
      each = spell_elements(*inner, element, zone);
    else
      each = spell_cell(std::move(each), element, zone);
  return make_tree(array_of(elements));
}

// The PostgreSQL source writes decimals as strings, and a space before the time of day.
value spell_cell(value cell, const types::data_type& described, const types::time_zone& zone) {
  cell = as_spelt(std::move(cell));
  if (const auto element = array_element_type(described))
    return spell_elements(read_array(cell, *element).text, *element, zone);
  if (const auto* array = tree_in(cell, '['); array != nullptr && described.kind == types::data_kind::list)
    return spell_elements(*array, described.parts.at(0).type, zone);
  auto* text = std::get_if<std::string>(&cell);
  if (text == nullptr || !fits(cell, described)) return cell;
  if (family_of(described) == type_family::number && types::split_number(*text))
    return json_number{std::move(*text)};
  if (described.kind != types::data_kind::timestamp) return cell;
  if (const auto time = described.has_zone ? types::parse_calendar_time(*text) : std::nullopt)
    return format_in_zone(time->micros, zone);
  if (const auto space = text->find(' '); space < text->find(':')) (*text)[space] = 'T';
  return cell;
}

expression compile_builder(const syntax& node, expressions arguments, const expression_compiler& compiler) {
  const bool is_object = node.name.ends_with("object");
  if (is_object && arguments.size() % 2 != 0)
    throw refusal{node.position, node.name + " takes a value for each name",
                  "write " + node.name + "('id', id, 'name', name)"};
  member_uses built;
  for (size_t i = is_object ? 1 : 0; i < arguments.size(); i += is_object ? 2 : 1)
    if (!is_object)
      note_part(built, path_step::any_element(), arguments[i]);
    else if (arguments[i - 1].is_constant)
      note_part(built, {to_text(arguments[i - 1].evaluate({}))}, arguments[i]);
  for (auto& each : arguments)
    each = to_json(std::move(each), compiler);
  auto evaluate = [arguments = std::move(arguments), is_object,
                   sorts = node.name.starts_with("jsonb")](const row& in) {
    std::string out(1, is_object ? '{' : '[');
    for (size_t i = 0; i < arguments.size(); ++i) {
      const auto part = arguments[i].evaluate(in);
      const bool is_name = is_object && i % 2 == 0;
      if (is_name && (is_null(part) || std::holds_alternative<json_tree>(part)))
        throw data_error{describe(part) + " cannot be a name in a JSON object"};
      if (i > 0) out += is_object && !is_name ? ':' : ',';
      append_json(out, is_name ? value{to_text(part)} : part);
      check_text_size(out.size());
    }
    auto tree = make_tree(std::move(out += is_object ? '}' : ']'));
    return sorts ? as_jsonb(std::move(tree)) : tree;
  };
  return marked_as_json({.of = type::member, .evaluate = std::move(evaluate), .members = std::move(built)});
}

// Objects merge. Anything else is an array, or its one element.
value concatenate_json(const value& a, const value& b) {
  if (tree_in(a, '{') != nullptr && tree_in(b, '{') != nullptr) {
    auto members = members_of(*text_in(a));
    members.append_range(members_of(*text_in(b)));
    return make_sorted_object(std::move(members));
  }
  values elements;
  for (const auto* each : {&a, &b})
    elements.append_range(tree_in(*each, '[') != nullptr ? elements_of(*text_in(*each)) : values{*each});
  return as_jsonb(make_tree(array_of(elements)));
}

bool is_tree_constant(const expression& of) {
  if (of.of != type::literal) return false;
  const auto text = to_text(of.evaluate({}));
  return begins_json_tree(text) && try_json(text);
}

// `what` is a position, a name, or a list of names.
value remove_from(const value& tree, const value& what) {
  if (!std::holds_alternative<json_tree>(tree))
    throw data_error{describe(tree) + " is neither an object nor an array, so - removes nothing from it"};
  const bool is_position = std::holds_alternative<json_number>(what);
  std::set<std::string> names;
  for (const auto& each : tree_in(what, '[') != nullptr ? list_elements(what, nullptr) : values{what})
    if (!is_null(each) && !is_position) names.insert(to_text(each));
  if (const auto* object = tree_in(tree, '{')) {
    if (is_position) throw data_error{"- removes the members of an object by name, not by " + describe(what)};
    auto members = members_of(*object);
    std::erase_if(members, [&names](const auto& each) { return names.contains(each.first); });
    return make_sorted_object(std::move(members));
  }
  auto elements = elements_of(*text_in(tree));
  std::erase_if(elements, [&names](const value& each) {
    return std::holds_alternative<std::string>(each) && names.contains(*text_in(each));
  });
  if (is_position) {
    auto index = std::get<int64_t>(convert(what, type::bigint, {}));
    if (index < 0) index += std::ssize(elements);
    if (index >= 0 && index < std::ssize(elements)) elements.erase(elements.begin() + index);
  }
  return as_jsonb(make_tree(array_of(elements)));
}

// '{a,b}' beside an array that has arrived as a list.
void fit_array_constants(expressions& operands) {
  const auto list = std::ranges::find_if(operands, [](const expression& each) {
    return is_json_tree(each) && each.described->kind == types::data_kind::list
           && array_element_type(*each.described);
  });
  if (list == operands.end()) return;
  const auto described = list->described;
  for (auto& each : operands) {
    if (each.of != type::literal || !types::array_as_json(to_text(each.evaluate({})))) continue;
    each.evaluate =
        make_constant(type::member, read_array(each.evaluate({}), described->parts.at(0).type)).evaluate;
    each.of = type::member;
    each.described = described;
  }
}

void add_leaves(const std::string& array, values& out) {
  for (auto& each : elements_of(array))
    if (const auto* inner = tree_in(each, '['))
      add_leaves(*inner, out);
    else
      out.push_back(std::move(each));
}

} // namespace

std::shared_ptr<const types::data_type> json_type() {
  static const auto type = std::make_shared<const types::data_type>(types::data_type{.name = "json"});
  return type;
}

bool is_json(const expression& of) {
  return of.of == type::member && of.described && *of.described == *json_type();
}

bool is_array(const expression& of) {
  return of.of == type::member && of.described && array_element_type(*of.described);
}

std::shared_ptr<const types::data_type> array_type_of(const types::data_type* element) {
  return std::make_shared<const types::data_type>(
      types::data_type{.kind = types::data_kind::list,
                       .name = "[]",
                       .parts = {{"", element != nullptr ? *element : types::data_type{}}}});
}

bool is_json_tree(const expression& of) {
  using enum types::data_kind;
  return of.of == type::member && of.described
         && (of.described->kind == list || of.described->kind == map || of.described->kind == record
             || array_element_type(*of.described));
}

bool may_be_json_tree(const expression& of) {
  return of.of == type::member
         && (!of.described || of.described->kind == types::data_kind::json || is_json_tree(of));
}

expression with_parts_of(const expressions& operands, expression out) {
  out.members = {std::make_shared<member_use>()};
  for (const auto& each : operands)
    out.members.front()->copied.append_range(untyped_members(each));
  return out;
}

void note_part(member_uses& built, path_step step, const expression& part) {
  if (built.empty()) built.push_back(std::make_shared<member_use>());
  built.front()->parts.emplace_back(std::move(step), untyped_members(part));
}

expression to_json(expression of, const expression_compiler& compiler) {
  const auto described = of.of == type::member ? of.described : nullptr;
  if (described && described->kind != types::data_kind::json)
    for (const auto& each : of.members)
      each->uses_type = true;
  auto out =
      make_strict(type::member, {compiler.spell_time(of)}, [described, zone = compiler.zone()](auto& given) {
        return described ? spell_cell(std::move(given[0]), *described, zone) : as_member(std::move(given[0]));
      });
  return with_parts_of({std::move(of)}, marked_as_json(std::move(out)));
}

expression cast_to_json(expression of, bool sorts, const expression_compiler& compiler) {
  if (is_typed(of.of) && of.of != type::text)
    throw refusal{of.position, name_of(of.of) + " cannot be cast to JSON", "write to_json(x)"};
  // Text must be JSON. A field's string may be, as in a cell of CSV.
  const bool is_text = of.of != type::member || family_of(of) == type_family::text,
             may_be_text = !is_json(of);
  auto cast = marked_as_json(make_strict(type::member, {to_json(of, compiler)}, [=](auto& given) {
    auto out = std::move(given[0]);
    if (const auto* text = std::get_if<std::string>(&out)) {
      if (is_text)
        out = parse_json(*text);
      else if (auto parsed = may_be_text && begins_json_tree(*text) ? try_json(*text) : std::nullopt)
        out = std::move(*parsed);
    }
    return sorts ? as_jsonb(std::move(out)) : out;
  }));
  return with_parts_of({std::move(of)}, std::move(cast));
}

bool fit_json_constants(expressions& operands, const expression_compiler& compiler) {
  if (std::ranges::none_of(operands, is_json)) {
    fit_array_constants(operands);
    return false;
  }
  for (auto& each : operands)
    if (each.of == type::literal) {
      const auto text = to_text(each.evaluate({}));
      // A string that -> gives has no quotes, so a word stands for itself.
      if (begins_json_tree(text))
        each = compiler.compile({syntax::kind::cast, "jsonb", {{syntax::kind::string, text}}, each.position});
    }
  return true;
}

void fit_json_alternatives(expressions& alternatives, const expression_compiler& compiler) {
  if (std::ranges::none_of(alternatives, may_be_json_tree)) return;
  for (auto& each : alternatives)
    if (const auto text = each.of == type::literal ? to_text(each.evaluate({})) : "";
        begins_json_tree(text) && try_json(text))
      each = compiler.compile({syntax::kind::cast, "json", {{syntax::kind::string, text}}, each.position});
}

expression compile_json_function(const syntax& node, expressions arguments,
                                 const expression_compiler& compiler) {
  if (!node.name.starts_with("to_")) return compile_builder(node, std::move(arguments), compiler);
  if (arguments.size() != 1)
    throw refusal{node.position, node.name + " takes one argument", "write " + node.name + "(x)"};
  auto out = to_json(std::move(arguments[0]), compiler);
  return node.name == "to_jsonb" ? cast_to_json(std::move(out), true, compiler) : out;
}

// As in PostgreSQL, the other side is an array or an element, and a NULL array is empty.
expression compile_array_concatenation(const syntax& node, const expressions& arguments,
                                       const expression_compiler& compiler) {
  compiler.operations()[node.position] = {to_text(node), typed_operation::meaning::merges_json};
  const auto element = element_type_of(arguments[is_array(arguments[0]) ? 0 : 1]);
  std::vector<std::pair<expression, bool>> operands; // and whether each is an element
  for (const auto& each : arguments)
    operands.emplace_back(to_json(each, compiler), is_typed(each.of) || family_of(each) != type_family::none);
  expression out{type::member, [operands](const row& in) {
                   values elements;
                   bool has_part = false;
                   for (const auto& [operand, is_element] : operands) {
                     const auto part = operand.evaluate(in);
                     if (is_null(part) && !is_element) continue;
                     has_part = true;
                     elements.append_range(tree_in(part, '[') != nullptr ? elements_of(*text_in(part))
                                                                         : values{part});
                   }
                   return has_part ? make_tree(array_of(elements)) : value{};
                 }};
  out.described = array_type_of(element.get());
  return with_parts_of(arguments, std::move(out));
}

std::optional<expression> compile_json_concatenation(const syntax& node, const expressions& arguments,
                                                     const expression_compiler& compiler) {
  const auto &left = arguments[0], &right = arguments[1];
  const bool is_certain = is_json(left) || is_json(right);
  const auto suits = [is_certain](const expression& of) {
    if (of.of != type::literal) return may_be_json_tree(of) || of.of == type::null;
    return is_certain ? try_json(to_text(of.evaluate({}))).has_value() : is_tree_constant(of);
  };
  if (!suits(left) || !suits(right) || (left.of != type::member && right.of != type::member))
    return std::nullopt;
  if (!is_certain && !std::ranges::any_of(arguments, is_tree_constant)
      && !std::ranges::all_of(arguments, is_json_tree))
    return std::nullopt;
  if (!is_certain)
    compiler.operations()[node.position] = {to_text(node), typed_operation::meaning::merges_json};
  expressions operands;
  for (const auto& each : arguments)
    operands.push_back(is_certain ? cast_to_json(each, false, compiler) : to_json(each, compiler));
  const std::array is_literal{left.of == type::literal, right.of == type::literal};
  auto out = marked_as_json(make_strict(type::member, std::move(operands), [=](auto& given) -> value {
    if (is_certain) return concatenate_json(given[0], given[1]);
    const auto is_tree = [&](size_t i) {
      return is_literal[i] || std::holds_alternative<json_tree>(given[i]);
    };
    if (is_tree(0) && is_tree(1))
      return concatenate_json(parse_json(to_text(given[0])), parse_json(to_text(given[1])));
    // The field has turned out to be text, as in name || '[]'.
    check_text_size(to_text(given[0]).size() + to_text(given[1]).size());
    return to_text(given[0]) + to_text(given[1]);
  }));
  return with_parts_of(arguments, std::move(out));
}

expression compile_removal(expressions arguments, const expression_compiler& compiler) {
  if (is_typed(arguments[1].of) && arguments[1].of != type::text && !is_number(arguments[1].of))
    throw refusal{arguments[1].position, "- removes a name, a list of names or a position from JSON",
                  "write doc - 'name', doc - ARRAY['a', 'b'] or items::jsonb - 0"};
  auto out = marked_as_json(make_strict(
      type::member, {cast_to_json(arguments[0], false, compiler), to_json(std::move(arguments[1]), compiler)},
      [](auto& given) { return remove_from(given[0], given[1]); }));
  return with_parts_of({std::move(arguments[0])}, std::move(out));
}

expression compile_subscripts(const syntax& node, expressions arguments,
                              const expression_compiler& compiler) {
  compiler.operations()[position_of_name(node.arguments.front())] = {to_text(node),
                                                                     typed_operation::meaning::takes_element};
  std::vector<int64_t> subscripts;
  for (size_t i = 1; i < arguments.size(); ++i)
    subscripts.push_back(std::get<int64_t>(arguments[i].evaluate({})));
  const auto element = element_type_of(arguments[0]);
  auto out = make_strict(type::member, {arguments[0]},
                         [=](auto& given) { return array_element(given[0], *element, subscripts); });
  out.label = arguments[0].label;
  out.described = element;
  return out;
}

values list_elements(const value& list, const types::data_type* element) {
  const auto* text = std::get_if<std::string>(&list);
  const auto parsed = text != nullptr && text->starts_with('[') ? try_json(*text) : std::nullopt;
  values out;
  add_leaves(read_array(parsed ? *parsed : list,
                        element != nullptr ? *element : types::data_type{types::data_kind::text})
                 .text,
             out);
  return out;
}

std::shared_ptr<const types::data_type> element_type_of(const expression& list) {
  auto out = list.of == type::member ? list.described : nullptr;
  if (auto element = out ? array_element_type(*out) : std::nullopt)
    return std::make_shared<const types::data_type>(std::move(*element));
  if (!out || out->kind != types::data_kind::list) return nullptr;
  while (out->kind == types::data_kind::list)
    out = {out, &out->parts.at(0).type};
  return out;
}

} // namespace pessoa::sql
