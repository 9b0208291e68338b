// Comparisons, logic, patterns, and the expressions that choose among their arguments.
#include "services/sql/evaluator/operators.hpp"

#include "services/sql/evaluator/array_cells.hpp"
#include "services/sql/evaluator/composites.hpp"
#include "services/sql/evaluator/described_members.hpp"
#include "services/sql/evaluator/integer_division.hpp"
#include "services/sql/evaluator/json_values.hpp"
#include "services/sql/evaluator/member_links.hpp"
#include "services/sql/evaluator/mixed_types.hpp"
#include "services/sql/evaluator/patterns.hpp"
#include "services/sql/evaluator/text_functions.hpp"
#include "services/sql/values/comparison.hpp"
#include "services/types/time_text.hpp"

#include <algorithm>
#include <ranges>

namespace pessoa::sql {

namespace {

// None if only a cast can bring them together.
std::optional<type> common_type(type a, type b) {
  if (a > b) std::swap(a, b);
  if (a == type::member && b == type::bigint) return type::numeric;
  if ((a == type::member && b == type::date) || (a == type::date && b == type::timestamp))
    return type::timestamp;
  if (a == b || !is_typed(a) || (is_number(a) && is_number(b))) return b;
  return std::nullopt;
}

// A constant that is neither a number nor a time, such as '1,000' or '2026/01/05', may have been meant as one.
void check_orders_as_text(const value& member, const std::string& constant) {
  const auto* text = text_in(member);
  if (text == nullptr || constant.empty()) return;
  const bool has_letters = std::ranges::any_of(constant, [](unsigned char c) { return c >= 'A'; });
  const bool is_time = types::parse_calendar_time(*text).has_value();
  if (is_time || std::holds_alternative<json_number>(member) || (!has_letters && types::split_number(*text)))
    throw data_error{describe(member) + (is_time ? " is a time, and " : " is a number, and ")
                     + describe(constant) + " is not; write one like it, or cast the member to text"};
}

// The relation that a comparison, or its negation, requires of its left operand.
enum class relation : uint8_t { equal, below, above };

// The right operand of a comparison, with the way in which a left one is compared to it.
class comparand {
public:
  comparand(const expression& left, const expression& right, relation tested, size_t position,
            const expression_compiler& compiler)
      : orders_(tested != relation::equal), to_type_{left, comparison_type(left, right, orders_, position),
                                                     compiler.zone()},
        converts_left_(is_typed(to_type_.to) && left.of != to_type_.to),
        typed_(typed_comparison::find(left, right, orders_, compiler.zone())),
        composites_(is_typed(to_type_.to) ? std::nullopt : composite_comparison::find(left, right, compiler)),
        has_constant_(left.is_constant || right.is_constant), right_(coerce(right, compiler)) {
    left.note_conversion(to_type_.to);
    is_literal_left_ = left.of == type::literal;
    if (is_literal_left_) literal_left_ = coerce(left, compiler).evaluate;
    if (typed_) {
      right_cell_ = right.evaluate;
      return;
    }
    if (to_type_.to == type::member && !orders_) note_equality(left);
    if (!is_typed(to_type_.to) && orders_) note_ordering(left, tested);
  }

  // None: NULL.
  std::optional<int> operator()(const value& left, const row& in) const {
    if (const auto order = typed_ ? (*typed_)(left, right_cell_(in)) : std::nullopt) return order;
    if (has_null_cell(left, in)) return std::nullopt;
    return converts_left_ ? compare_to(converted(left), right_.evaluate(in))
                          : compare_to(left, right_.evaluate(in));
  }
  [[nodiscard]] bool is_distinct_from(const value& left, const row& in) const {
    if (const auto order = typed_ ? (*typed_)(left, right_cell_(in)) : std::nullopt) return order != 0;
    if (has_null_cell(left, in)) return is_null(left) != is_null(right_cell_(in));
    const auto a = converted(left), b = right_.evaluate(in);
    return is_null(a) || is_null(b) ? is_null(a) != is_null(b) : compare_to(a, b) != 0;
  }
  [[nodiscard]] type compared_as() const { return to_type_.to; }

private:
  // Beside a described time, only a misfit needs the constant as a moment. Converting it earlier would report the zone's use.
  [[nodiscard]] expression coerce(expression operand, const expression_compiler& compiler) const {
    if (typed_ && to_type_.to == type::timestamp) operand.is_constant = false;
    return compiler.coerce(std::move(operand), to_type_.to);
  }

  [[nodiscard]] bool has_null_cell(const value& left, const row& in) const {
    return typed_ && has_constant_ && (is_null(left) || is_null(right_cell_(in)));
  }

  void note_equality(const expression& left) const {
    if (is_literal_left_ || right_.of == type::literal) {
      const auto constant = to_text((is_literal_left_ ? left : right_).evaluate({}));
      const bool is_code = types::split_number(constant) && !normal_number(constant);
      for (const auto& each : (is_literal_left_ ? right_ : left).members) {
        each->constants.insert(constant);
        if (is_code) each->codes.insert(constant);
      }
    } else if (left.of == right_.of) {
      link_members(left, right_);
    }
  }

  void note_ordering(const expression& left, relation tested) const {
    if (to_type_.to != type::literal) {
      left.note_ordering();
      right_.note_ordering();
      return;
    }
    const auto bound = to_text((is_literal_left_ ? left : right_).evaluate({}));
    for (const auto& each : (is_literal_left_ ? right_ : left).members) {
      each->is_ordered = true;
      each->bounds.insert(bound);
      ((tested == relation::below) != is_literal_left_ ? each->range_starts : each->range_ends).insert(bound);
    }
  }

  [[nodiscard]] value converted(const value& left) const {
    return is_literal_left_ && converts_left_ ? literal_left_({}) : to_type_(left);
  }

  [[nodiscard]] std::optional<int> compare_to(const value& a, const value& b) const {
    if (is_null(a) || is_null(b)) return std::nullopt;
    if (is_typed(to_type_.to)) return compare(a, b);
    if (const auto order = composites_ ? (*composites_)(a, b) : std::nullopt) return order;
    if (to_type_.to == type::literal) {
      check_orders_as_text(is_literal_left_ ? b : a, std::get<std::string>(is_literal_left_ ? a : b));
      return to_text(a).compare(to_text(b));
    }
    if (orders_) return compare_members(a, b, to_type_.zone);
    // Quotes ask for that very text, as in version = '1.10'.
    if ((is_literal_left_ || right_.of == type::literal)
        && std::holds_alternative<respelt_text>(is_literal_left_ ? b : a))
      return *text_in(a) == *text_in(b) ? 0 : 1;
    return are_equal_members(a, b) ? 0 : 1;
  }

  bool orders_;
  converter to_type_;
  bool converts_left_, is_literal_left_ = false;
  std::optional<typed_comparison> typed_;       // the other rules then apply only to misfits
  std::function<value(const row&)> right_cell_; // unconverted, for that
  std::optional<composite_comparison> composites_;
  bool has_constant_;
  expression right_;
  std::function<value(const row&)> literal_left_;
};

// One of = <> < <= > >=.
struct comparison_sign {
  explicit comparison_sign(std::string_view text)
      : below(text.contains('<')), equal(text.contains('=')), above(text.contains('>')) {}
  [[nodiscard]] relation tested() const {
    return below == above ? relation::equal : below != equal ? relation::below : relation::above;
  }
  [[nodiscard]] bool holds(int order) const { return order < 0 ? below : order > 0 ? above : equal; }

  bool below, equal, above;
};

// Beside JSON that the statement has made, the order of an object's members does not count.
void fit_json_operands(expressions& operands, const expression_compiler& compiler) {
  if (!fit_json_constants(operands, compiler)) return;
  for (auto& each : operands)
    if (may_be_json_tree(each)) each = cast_to_json(std::move(each), true, compiler);
}

expression compile_comparison(const syntax& node, expressions arguments,
                              const expression_compiler& compiler) {
  const comparison_sign sign{node.name};
  fit_json_operands(arguments, compiler);
  comparand right{arguments[0], arguments[1], sign.tested(), node.position, compiler};
  return {type::boolean,
          [left = std::move(arguments[0].evaluate), right = std::move(right), sign](const row& in) {
            const auto order = right(left(in), in);
            return order ? value{sign.holds(*order)} : value{};
          }};
}

// x = ANY(list), and the other comparisons with ANY or ALL.
expression compile_quantified(const syntax& node, expressions arguments,
                              const expression_compiler& compiler) {
  auto& list = arguments[1];
  if (is_typed(list.of) && list.of != type::text)
    throw refusal{list.position, "ANY and ALL take a list, and this is " + name_of(list.of),
                  "write x = ANY(tags), or x = ANY(ARRAY[1, 2])"};
  const comparison_sign sign{node.name};
  const auto described = element_type_of(list);
  // Each element is a row of its own.
  comparand element{arguments[0], make_column(type::member, 0, 0, list.label, {}, described), sign.tested(),
                    node.position, compiler};
  return {type::boolean, [left = std::move(arguments[0].evaluate), read = std::move(list.evaluate),
                          element = std::move(element), described, sign,
                          decisive = node.name.starts_with("any")](const row& in) {
            const auto tested = left(in), all = read(in);
            if (is_null(all) || is_empty_text(all)) return value{};
            value out = !decisive;
            for (const auto& each : list_elements(all, described.get())) {
              const auto order = element(tested, {&each});
              if (order && sign.holds(*order) == decisive) return value{decisive};
              if (!order) out = {};
            }
            return out;
          }};
}

expression compile_distinct(const syntax& node, expressions arguments, const expression_compiler& compiler) {
  fit_json_operands(arguments, compiler);
  comparand right{arguments[0], arguments[1], relation::equal, node.position, compiler};
  return {type::boolean, [left = std::move(arguments[0].evaluate), right = std::move(right)](const row& in) {
            return value{right.is_distinct_from(left(in), in)};
          }};
}

expression compile_in(const syntax& node, expressions arguments, const expression_compiler& compiler) {
  fit_json_operands(arguments, compiler);
  std::vector<comparand> list;
  for (size_t i = 1; i < arguments.size(); ++i)
    list.emplace_back(arguments[0], arguments[i], relation::equal, node.position, compiler);
  return {type::boolean, [left = std::move(arguments[0].evaluate), list = std::move(list)](const row& in) {
            const auto wanted = left(in);
            value out = false;
            for (const auto& each : list) {
              const auto order = each(wanted, in);
              if (order == 0) return value{true};
              if (!order) out = {};
            }
            return out;
          }};
}

expression compile_between(const syntax& node, expressions arguments, const expression_compiler& compiler) {
  std::vector<comparand> bounds;
  bounds.emplace_back(arguments[0], arguments[1], relation::below, node.position, compiler);
  bounds.emplace_back(arguments[0], arguments[2], relation::above, node.position, compiler);
  return {type::boolean,
          [left = std::move(arguments[0].evaluate), bounds = std::move(bounds)](const row& in) {
            const auto tested = left(in);
            const auto to_low = bounds[0](tested, in);
            if (to_low && *to_low < 0) return value{false};
            const auto to_high = bounds[1](tested, in);
            if (to_high && *to_high > 0) return value{false};
            return to_low && to_high ? value{true} : value{};
          }};
}

expression compile_logic(const syntax& node, expressions arguments, const expression_compiler& compiler) {
  for (auto& each : arguments)
    each = compiler.coerce(std::move(each), type::boolean);
  if (node.name == "not")
    return make_strict(type::boolean, std::move(arguments),
                       [](auto& given) { return !std::get<bool>(given[0]); });
  return {type::boolean, [arguments = std::move(arguments), decisive = node.name == "or"](const row& in) {
            value out = !decisive;
            for (const auto& each : arguments) {
              auto one = each.evaluate(in);
              if (is_null(one))
                out = {};
              else if (std::get<bool>(one) == decisive)
                return one;
            }
            return out;
          }};
}

expression compile_test(const syntax& node, expressions arguments, const expression_compiler& compiler) {
  auto tested =
      compiler.coerce(std::move(arguments[0]), node.name == "is null" ? type::member : type::boolean);
  const auto wanted = node.name == "is true" ? value{true} : node.name == "is false" ? value{false} : value{};
  return {type::boolean, [read = std::move(tested.evaluate), wanted](const row& in) {
            return value{compare(read(in), wanted) == 0};
          }};
}

// '{a,b}' beside an array.
expression read_array_constant(const expression& literal, const expression& array) {
  try {
    return make_constant(type::member, read_array(literal.evaluate({}), *element_type_of(array)));
  } catch (const data_error& e) {
    throw refusal{literal.position, e.what(),
                  "write ARRAY['a'] to append an element, or cast the array with ::text"};
  }
}

expression compile_concatenation(const syntax& node, expressions arguments,
                                 const expression_compiler& compiler) {
  if (std::ranges::any_of(arguments, is_array)) {
    for (auto& each : arguments)
      if (each.of == type::literal)
        each = read_array_constant(each, arguments[is_array(arguments[0]) ? 0 : 1]);
    return compile_array_concatenation(node, arguments, compiler);
  }
  if (auto bytes = compile_bytes_concatenation(arguments, compiler)) return std::move(*bytes);
  if (std::ranges::any_of(arguments, is_json_tree)) fit_json_constants(arguments, compiler);
  if (auto json = compile_json_concatenation(node, arguments, compiler)) return std::move(*json);
  for (auto& each : arguments) {
    each.note_conversion(type::text);
    each = without_padding(compiler.spell_time(std::move(each)));
  }
  return make_strict(type::text, std::move(arguments), [](auto& given) {
    if (std::holds_alternative<json_tree>(given[0]) && std::holds_alternative<json_tree>(given[1]))
      throw data_error{"|| has JSON on both sides; write a::jsonb || b to merge them, or a::text || b to "
                       "join their texts"};
    auto out = to_text(given[0]) + to_text(given[1]);
    check_text_size(out.size());
    return out;
  });
}

expression compile_match(const syntax& node, expressions arguments, const expression_compiler& compiler) {
  // As in PostgreSQL, a pattern sees the padding.
  if (!is_bytes(arguments[0])) arguments[0].described = nullptr;
  for (auto& each : arguments)
    each = compiler.coerce(std::move(each), type::text);
  if (node.name.starts_with('~')) {
    const regular_expression pattern{constant_text(arguments[1], "a regular expression"), node.name == "~*",
                                     arguments[1].position};
    return make_strict(type::boolean, std::move(arguments),
                       [pattern](auto& given) { return pattern.occurs_in(std::get<std::string>(given[0])); });
  }
  return make_strict(type::boolean, std::move(arguments), [ignores_case = node.name == "ilike"](auto& given) {
    const auto &text = std::get<std::string>(given[0]), &pattern = std::get<std::string>(given[1]);
    return ignores_case ? is_like(to_lower(text), to_lower(pattern)) : is_like(text, pattern);
  });
}

// A constant that stands in for a member, as in coalesce(price, '0.00'), must form one key with that member's equal values.
expression respelt_constant(const expression& literal, const expression_compiler& compiler) {
  const auto text = to_text(literal.evaluate({}));
  const auto use = std::make_shared<member_use>();
  if (normal_number(text)) use->stand_ins.insert(text);
  auto evaluate = [text, zone = compiler.zone(), ends = compiler.now_micros().has_value(),
                   use](const row&) -> value {
    // Of continuous queries, only those that match spellings have this decided.
    if (!use->is_matched || (!ends && !root_of(use)->has_numbers)) return text;
    return respell_match(text, use, zone);
  };
  return {.of = type::member, .evaluate = evaluate, .members = {use}};
}

// Converts the alternatives to one type, and returns that.
type unify(expressions& alternatives, const expression_compiler& compiler) {
  const auto has = [&](type wanted) {
    return std::ranges::any_of(alternatives, [wanted](const expression& each) { return each.of == wanted; });
  };
  if (has(type::date))
    for (auto& each : alternatives)
      each = with_time_type(std::move(each), compiler);
  if (has(type::date) && has(type::member) && !has(type::timestamp))
    throw refusal{alternatives.front().position, "a field beside a date needs a type",
                  "cast it, as in x::date or x::timestamptz"};
  type common = type::null;
  for (const auto& each : alternatives) {
    const auto next = common_type(common, each.of);
    if (!next)
      throw refusal{each.position,
                    "this is " + name_of(each.of) + ", and an earlier result is " + name_of(common),
                    "cast the results to one type, such as text"};
    common = *next;
  }
  if (common == type::literal) common = type::text;
  for (auto& each : alternatives)
    each = common == type::member && each.of == type::literal ? respelt_constant(each, compiler)
                                                              : compiler.coerce(std::move(each), common);
  return common;
}

// As in greatest(x, '8'), which compares as x > '8' does.
bool are_members_and_numbers(const expressions& operands) {
  const auto has = [&](type wanted) { return std::ranges::count(operands, wanted, &expression::of) > 0; };
  return has(type::member) && has(type::literal) && std::ranges::all_of(operands, [](const expression& each) {
           return each.of == type::literal ? normal_number(to_text(each.evaluate({}))).has_value()
                                           : !is_typed(each.of);
         });
}

expression compile_case(const syntax& node, expressions arguments, const expression_compiler& compiler) {
  const bool has_operand = node.name == "case of";
  auto operand = has_operand ? std::move(arguments[0]) : make_constant(type::boolean, true);
  std::vector<comparand> tests;
  expressions results;
  for (size_t i = has_operand ? 1 : 0; i + 1 < arguments.size(); i += 2) {
    const auto position = arguments[i].position;
    tests.emplace_back(operand,
                       compiler.coerce(std::move(arguments[i]), has_operand ? type::member : type::boolean),
                       relation::equal, position, compiler);
    results.push_back(std::move(arguments[i + 1]));
  }
  // As in PostgreSQL, the type of ELSE counts as the first.
  results.insert(results.begin(), std::move(arguments.back()));
  fit_mixed_types(results, compiler);
  std::ranges::rotate(results, results.begin() + 1);
  auto out = choice_among(results, compiler);
  out.evaluate = [read = std::move(operand.evaluate), tests = std::move(tests),
                  results = std::move(results)](const row& in) {
    const auto tested = read(in);
    size_t chosen = 0;
    while (chosen < tests.size() && tests[chosen](tested, in) != 0)
      ++chosen;
    return results[chosen].evaluate(in);
  };
  return out;
}

// A key is found by its bytes, as a lookup finds it, even if it looks like a time.
void fit_key_constants(const syntax& node, expressions& operands, const expression_compiler& compiler) {
  const auto is_key = [](const syntax& each) {
    return each.of == syntax::kind::column && each.path.size() == 1 && each.path.front().name == "_key";
  };
  if (node.name != "=" && node.name != "<>" && node.name != "in" && node.name != "is distinct from") return;
  if (std::ranges::none_of(node.arguments | std::views::take(node.name == "in" ? 1 : 2), is_key)) return;
  for (auto& each : operands)
    if (each.of == type::literal && types::parse_calendar_time(to_text(each.evaluate({})))) {
      each.of = type::text;
      compiler.operations()[node.position] = {to_text(node), typed_operation::meaning::compares_key_bytes};
    }
}

} // namespace

expression choice_among(expressions& alternatives, const expression_compiler& compiler, bool ordered) {
  fit_mixed_types(alternatives, compiler);
  fit_time_constants(alternatives, compiler.zone());
  const bool has_json = fit_json_constants(alternatives, compiler);
  if (!ordered) fit_json_alternatives(alternatives, compiler);
  expression out{.described = common_description(alternatives, ordered),
                 .integer_bits = integer_bits_of(alternatives)};
  out.of = unify(alternatives, compiler);
  if (has_json && out.of == type::member) out.described = json_type();
  for (const auto& each : alternatives) {
    out.members.append_range(each.members);
    // Its parts are not those of the others.
    if (each.of == type::member && each.members.empty())
      out.members.push_back(std::make_shared<member_use>());
  }
  return out;
}

type comparison_type(const expression& a, const expression& b, bool orders, size_t position) {
  const auto common = common_type(a.of, b.of);
  if (!common)
    throw refusal{position, name_of(a.of) + " cannot be compared with " + name_of(b.of),
                  "cast one side, as in x::numeric; members compute as numbers, so subtract times as "
                  "a::timestamptz - b::timestamptz"};
  if (*common != type::member) return is_typed(*common) ? *common : type::text;
  if (a.of != type::literal && b.of != type::literal) return type::member;
  const auto literal = to_text((a.of == type::literal ? a : b).evaluate({}));
  if (types::parse_calendar_time(literal)) return type::timestamp;
  return !orders ? type::member : types::split_number(literal) ? type::numeric : type::literal;
}

expression make_strict(type result, expressions arguments, std::function<value(strict_arguments&)> apply) {
  return {result, [arguments = std::move(arguments), apply = std::move(apply)](const row& in) {
            strict_arguments given;
            bool has_null = false;
            for (size_t i = 0; i < arguments.size(); ++i)
              has_null = is_null(given[i] = arguments[i].evaluate(in)) || has_null;
            return has_null ? value{} : apply(given);
          }};
}

std::string constant_text(const expression& argument, const std::string& what) {
  if (!argument.is_constant)
    throw refusal{argument.position, what + " must be a constant", "write it in single quotes"};
  return to_text(argument.evaluate({}));
}

expression compile_coalesce(const syntax&, expressions arguments, const expression_compiler& compiler) {
  auto out = choice_among(arguments, compiler);
  out.evaluate = [arguments = std::move(arguments)](const row& in) {
    for (const auto& each : arguments)
      if (auto one = each.evaluate(in); !is_null(one)) return one;
    return value{};
  };
  return out;
}

expression compile_extreme(const syntax& node, expressions arguments, const expression_compiler& compiler) {
  // Such a constant is a number in the result, unless a field beside it has text, which may be a code such as 01234.
  bool has_numbers = are_members_and_numbers(arguments);
  std::vector<bool> is_literal;
  for (const auto& each : arguments)
    is_literal.push_back(each.of == type::literal);
  auto out = choice_among(arguments, compiler, true);
  const auto by_type = order_of(out, compiler.zone());
  has_numbers = has_numbers && (!by_type || family_of(out) == type_family::number);
  out.evaluate = [arguments = std::move(arguments), has_type = is_typed(out.of), has_numbers, is_literal,
                  by_type, composites = composite_comparison::find(out, out, compiler),
                  sign = node.name == "greatest" ? 1 : -1, zone = compiler.zone()](const row& in) {
    value best;
    bool gives_number = has_numbers;
    for (size_t i = 0; i < arguments.size(); ++i) {
      auto one = arguments[i].evaluate(in);
      if (is_null(one)) continue;
      gives_number = gives_number && (is_literal[i] || std::holds_alternative<json_number>(one));
      const auto key = by_type ? by_type->read(one) : std::nullopt,
                 best_key = key ? by_type->read(best) : std::nullopt;
      const auto by_value = composites ? (*composites)(one, best) : std::nullopt;
      const auto order = is_null(best) ? sign
                         : by_value    ? by_value
                         : best_key    ? compare(*key, *best_key)
                         : has_type    ? compare(one, best)
                                       : compare_members(one, best, zone);
      if (order ? sign * *order > 0 : is_empty_text(best)) best = std::move(one);
    }
    return gives_number ? value{json_number{to_text(best)}} : best;
  };
  return out;
}

expression compile_using(const syntax&, expressions arguments, const expression_compiler& compiler) {
  auto out = choice_among(arguments, compiler);
  if (std::ranges::all_of(arguments, [](const expression& each) {
        return each.members.size() == 1 && each.members.front()->choice == nullptr;
      }))
    for (const auto& each : arguments) {
      each.members.front()->choice = arguments.front().members.front().get();
      each.members.front()->is_in_using = true;
    }
  out.evaluate = [arguments = std::move(arguments),
                  composites = composite_comparison::find(out, out, compiler),
                  by_type = typed_comparison::find(out, out, false, compiler.zone())](const row& in) {
    value found;
    for (const auto& each : arguments) {
      auto one = each.evaluate(in);
      if (is_null(found))
        found = std::move(one);
      else if (!is_null(one) && !(by_type && (*by_type)(found, one) == 0)
               && !(composites && (*composites)(found, one) == 0) && !are_equal_members(found, one))
        throw data_error{"USING is ambiguous: " + each.label
                         + " differs from that member of an earlier topic, so join with ON"};
    }
    return found;
  };
  return out;
}

expression compile_nullif(const syntax& node, expressions arguments, const expression_compiler& compiler) {
  fit_json_constants(arguments, compiler);
  comparand right{arguments[0], arguments[1], relation::equal, node.position, compiler};
  const auto of = arguments[0].of == type::member || arguments[0].of == type::date ? arguments[0].of
                                                                                   : right.compared_as();
  const auto integer_bits = integer_bits_of(arguments[0]);
  auto left = compiler.coerce(std::move(arguments[0]), of);
  return {.of = of,
          .evaluate =
              [read = std::move(left.evaluate), right = std::move(right)](const row& in) {
                auto first = read(in);
                return right(first, in) == 0 ? value{} : first;
              },
          .label = left.label,
          .members = left.members,
          .described = left.described,
          .integer_bits = integer_bits};
}

expression compile_operation(const syntax& node, expressions arguments, const expression_compiler& compiler) {
  using compile_function = expression (*)(const syntax&, expressions, const expression_compiler&);
  static constexpr std::pair<std::string_view, compile_function> operators[] = {
      {",=,<>,<,<=,>,>=,", compile_comparison},
      {",+,-,*,/,%,", compile_arithmetic},
      {",and,or,not,", compile_logic},
      {",is null,is true,is false,is unknown,", compile_test},
      {",is distinct from,", compile_distinct},
      {",in,", compile_in},
      {",between,", compile_between},
      {",like,ilike,~,~*,", compile_match},
      {",||,", compile_concatenation},
      {",->,->>,", compile_arrow},
      {",case,case of,", compile_case},
      {",using,", compile_using},
      {",[],", compile_subscripts}};
  fit_key_constants(node, arguments, compiler);
  if (node.name.starts_with("any ") || node.name.starts_with("all "))
    return compile_quantified(node, std::move(arguments), compiler);
  const bool is_symbol = node.name.front() < 'a' || node.name.front() > 'z';
  if (arguments.size() > 1 || !is_symbol || node.name == "+" || node.name == "-")
    for (const auto& [names, compile] : operators)
      if (names.find("," + node.name + ",") != std::string_view::npos)
        return compile(node, std::move(arguments), compiler);
  throw refusal{node.position, "the operator " + node.name + " is not supported",
                node.name.starts_with("->") || node.name.starts_with("#>")
                    ? "write customer->'address'->>'city', or customer.address.city"
                : node.name.starts_with('`') ? "names have double quotes, as in \"my-topic\""
                                             : "use + - * / % || = <> < <= > >= or ~"};
}

} // namespace pessoa::sql
