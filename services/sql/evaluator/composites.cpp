#include "services/sql/evaluator/composites.hpp"

#include "services/sql/evaluator/array_cells.hpp"
#include "services/sql/evaluator/described_members.hpp"
#include "services/sql/evaluator/json_paths.hpp"
#include "services/sql/evaluator/json_values.hpp"
#include "services/sql/values/cell_type.hpp"
#include "services/sql/values/comparison.hpp"

#include <algorithm>

namespace pessoa::sql {

namespace {

// Gives equal values the same JSON.
class normal_speller {
public:
  explicit normal_speller(const types::time_zone& zone) : zone_(zone) {}

  // None unless the cell is an object or an array.
  [[nodiscard]] std::optional<json_tree> composite(const value& cell, const types::data_type& type) const {
    const auto* text = text_in(cell);
    if (text == nullptr) return std::nullopt;
    const bool is_tree = std::holds_alternative<json_tree>(cell);
    if (const auto element = array_element_type(type);
        element && (is_tree ? text->starts_with('[') : text->ends_with('}'))) {
      auto list = array(read_array(cell, *element).text, *element);
      // Arrays with different bounds differ, and PostgreSQL writes bounds only if one is not 1.
      if (is_tree || !text->starts_with('[')) return list;
      return json_tree{object_of({{text->substr(0, text->find('=')), std::move(list)}})};
    }
    if (!is_tree) return std::nullopt;
    if (text->starts_with('{')) return object(*text, type);
    return array(*text, type.kind == types::data_kind::list ? type.parts.at(0).type : *json_type());
  }

private:
  [[nodiscard]] value part(const value& cell, const types::data_type& type) const {
    if (auto inner = composite(cell, type)) return std::move(*inner);
    if (family_of(type) == type_family::none) return normalized(cell);
    const auto key = cell_type{{std::shared_ptr<void>{}, &type}, zone_}.as_key(cell);
    const auto* respelt = std::get_if<respelt_text>(&key);
    const auto* text = respelt != nullptr ? &respelt->text->normal : std::get_if<std::string>(&key);
    if (text == nullptr) return normalized(key);
    return family_of(type) == type_family::number && normal_number(*text) ? value{json_number{*text}}
                                                                          : value{*text};
  }

  // The inner arrays of one with several dimensions have its type of elements.
  [[nodiscard]] json_tree array(const std::string& text, const types::data_type& element) const {
    auto elements = elements_of(text);
    for (auto& each : elements)
      if (const auto* inner = std::get_if<json_tree>(&each);
          inner != nullptr && inner->text.starts_with('[') && family_of(element) != type_family::none)
        each = array(inner->text, element);
      else
        each = part(each, element);
    return {array_of(elements)};
  }

  // A record that lacks a field has NULL there.
  [[nodiscard]] json_tree object(const std::string& text, const types::data_type& type) const {
    auto members = in_jsonb_order(members_of(text));
    if (type.kind == types::data_kind::record)
      std::erase_if(members, [](const auto& each) { return is_null(each.second); });
    for (auto& [name, cell] : members) {
      const auto* described = find_part(type, {name});
      cell = part(cell, described != nullptr ? described->type : *json_type());
    }
    return {object_of(members)};
  }

  const types::time_zone& zone_;
};

// Kinds come first, then the number of parts, and then those in turn.
void append_in_jsonb_order(std::string& out, const value& of) {
  const auto* tree = std::get_if<json_tree>(&of);
  if (is_null(of)) {
    out += '0';
  } else if (tree == nullptr) {
    const bool is_numeric = std::holds_alternative<json_number>(of);
    out += is_numeric ? '2' : std::holds_alternative<bool>(of) ? '3' : '1';
    append_sortable(out, is_numeric ? convert(of, type::numeric, {}) : of);
  } else if (tree->text.starts_with('[')) {
    const auto elements = elements_of(tree->text);
    append_ordered(out += '4', std::ssize(elements));
    for (const auto& each : elements)
      append_in_jsonb_order(out, each);
  } else {
    const auto members = in_jsonb_order(members_of(tree->text));
    append_ordered(out += '5', std::ssize(members));
    for (const auto& [name, member] : members) {
      append_sortable(out, name);
      append_in_jsonb_order(out, member);
    }
  }
}

std::shared_ptr<const types::data_type> type_of_composites(const expression& of, const expression& beside) {
  if (is_json_tree(of) || (of.described && of.of == type::member)) return of.described;
  return is_json_tree(beside) ? beside.described : json_type();
}

// None unless the string is an object or an array of that type.
std::optional<value> read_composite_constant(const value& constant, const types::data_type& type,
                                             const types::time_zone& zone) {
  try {
    if (auto array = normal_speller{zone}.composite(constant, type)) return array;
    if (!begins_json_tree(*text_in(constant))) return std::nullopt;
    return normal_speller{zone}.composite(part_of('[' + *text_in(constant) + ']', {{}, 0}, "a constant"),
                                          type);
  } catch (const data_error&) {
    return std::nullopt;
  }
}

} // namespace

std::optional<composite_comparison> composite_comparison::find(const expression& left,
                                                               const expression& right,
                                                               const expression_compiler& compiler) {
  if (left.of != type::member && right.of != type::member) return std::nullopt;
  const auto operand_of = [&compiler](const expression& own,
                                      const expression& other) -> std::optional<operand> {
    operand out{type_of_composites(own, other)};
    if (own.of == type::literal)
      out.constant = read_composite_constant(own.evaluate({}), *out.type, compiler.zone());
    return out.constant || may_be_json_tree(own) ? std::optional{out} : std::nullopt;
  };
  auto first = operand_of(left, right), second = operand_of(right, left);
  if (!first || !second) return std::nullopt;
  return composite_comparison{std::move(*first), std::move(*second), compiler.zone()};
}

std::optional<int> composite_comparison::operator()(const value& left, const value& right) const {
  const auto read = [this](const operand& by, const value& cell) -> std::optional<json_tree> {
    return by.constant ? std::get<json_tree>(*by.constant) : normal_speller{zone_}.composite(cell, *by.type);
  };
  const auto first = read(left_, left), second = first ? read(right_, right) : std::nullopt;
  if (!second) return std::nullopt;
  return first->text == second->text
             ? 0
             : compare(sort_key_by_value(*first, zone_), sort_key_by_value(*second, zone_));
}

void composite_comparison::make_keys(expression& left, expression& right) const {
  for (const auto& [key, by] : {std::pair{&left, &left_}, std::pair{&right, &right_}})
    key->evaluate = [read = std::move(key->evaluate), by = *by, zone = zone_](const row& in) -> value {
      if (by.constant) return *by.constant;
      auto cell = read(in);
      if (auto normal = normal_speller{zone}.composite(cell, *by.type)) cell = std::move(*normal);
      return cell;
    };
}

expression with_composite_keys(expression of, const expression_compiler& compiler) {
  if (!may_be_json_tree(of)) return of;
  of.evaluate = [read = std::move(of.evaluate), type = of.described ? of.described : json_type(),
                 zone = compiler.zone()](const row& in) {
    auto cell = read(in);
    if (auto normal = normal_speller{zone}.composite(cell, *type))
      cell = make_respelt(to_text(cell), std::move(normal->text), std::holds_alternative<json_tree>(cell));
    return cell;
  };
  return of;
}

value sort_key_by_value(const value& member, const types::time_zone& zone) {
  if (!std::holds_alternative<json_tree>(member)) return sort_key(member, zone);
  json_tree out;
  append_in_jsonb_order(out.text, member);
  return out;
}

} // namespace pessoa::sql
