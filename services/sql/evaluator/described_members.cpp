#include "services/sql/evaluator/described_members.hpp"

#include "schema/base/joined.hpp"
#include "services/sql/evaluator/composites.hpp"
#include "services/sql/evaluator/integer_division.hpp"
#include "services/sql/evaluator/member_links.hpp"
#include "services/sql/evaluator/operators.hpp"
#include "services/sql/values/comparison.hpp"
#include "services/sql/values/data_error.hpp"
#include "services/types/number_text.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace pessoa::sql {

namespace {

using type_pointer = std::shared_ptr<const types::data_type>;

type_pointer make_type(types::data_type type) {
  return std::make_shared<const types::data_type>(std::move(type));
}

void note_type_use(const expression& of, bool orders) {
  for (const auto& each : of.members) {
    each->uses_type = true;
    each->uses_order = each->uses_order || orders;
  }
}

bool is_label(const expression& literal, const types::data_type& type) {
  return fits(literal.evaluate({}), type);
}

void check_label(const expression& literal, const expression& column) {
  constexpr size_t listed_labels_max = 20;
  const auto& labels = column.described->labels;
  if (is_label(literal, *column.described)) return;
  std::string list;
  for (size_t i = 0; i < std::min(labels.size(), listed_labels_max); ++i)
    list += (i > 0 ? ", " : "") + describe(labels[i]);
  if (labels.size() > listed_labels_max) list += joined(" and ", labels.size() - listed_labels_max, " more");
  throw refusal{literal.position,
                joined(describe(literal.evaluate({})), " is no label of ",
                       column.label.empty() ? "this enum" : column.label, ", which has ",
                       labels.empty() ? "none" : list),
                "write one of its labels; or cast the column with ::text to compare text"};
}

// In the other cases, the rules for fields without a description report such a constant, or compare it rightly as text.
void check_unread_constant(const expression& literal, const expression& column, bool orders) {
  const auto family = family_of(column);
  const auto text = to_text(literal.evaluate({}));
  const bool is_word =
      text.find_first_not_of(" +-0123456789") == text.find_first_not_of(' ') && !text.empty();
  const char* example = family == type_family::number && !orders     ? "-1234.5"
                        : family == type_family::calendar && is_word ? "'2026-01-05', or current_date"
                        : family == type_family::clock               ? "'21:30:00'"
                        : family == type_family::interval            ? "'1 day 02:00:00'"
                                                                     : nullptr;
  if (example != nullptr)
    throw refusal{literal.position,
                  joined(describe(literal.evaluate({})), " is no value of ",
                         column.label.empty() ? "the column" : column.label, ", which has the type ",
                         types::name_of(column.described->kind)),
                  joined("write one such as ", example, "; or cast the column with ::text to compare text")};
}

// Amounts of money compare as their text.
void check_money_constant(const expression& column, const expression& other) {
  if (column.of == type::member && column.described && column.described->name == "money" && other.is_constant
      && !is_null(other.evaluate({})) && types::split_number(to_text(other.evaluate({}))))
    throw refusal{other.position, "money compares only as the text that PostgreSQL prints for it",
                  "write that text, such as '$1.00'; or convert the column with to_number"};
}

// Null unless one has all labels of the other, in the same order.
const types::data_type* find_wider_enum(const types::data_type& a, const types::data_type& b) {
  return keeps_order(b.labels, a.labels) ? &a : keeps_order(a.labels, b.labels) ? &b : nullptr;
}

[[noreturn]] void refuse_other_orders(const expression& at) {
  throw refusal{at.position, "these are enums with different orders",
                "cast both with ::text to compare text, or give their labels numbers with CASE"};
}

// Its values would compare as text, which puts 10.0.0.1 before 9.0.0.1, and [10] before [9].
void refuse_unknown_order(const expression& of) {
  if (of.of != type::member || !of.described) return;
  const auto& [kind, name] = std::tie(of.described->kind, of.described->name);
  const bool orders_as_text = name.starts_with("macaddr") || name == "bit" || name.starts_with("bit(")
                              || name.starts_with("bit varying");
  if (kind != types::data_kind::list && kind != types::data_kind::map && kind != types::data_kind::record
      && (kind != types::data_kind::other || orders_as_text))
    return;
  throw refusal{of.position,
                joined(of.label.empty() ? "this value" : of.label, " has the type ",
                       name.empty() ? std::string{types::name_of(kind)} : name,
                       ", whose order Pessoa does not know"),
                "cast it with ::text to compare text; or order by a part of it, or by a column that its "
                "source computes"};
}

// A choice between an enum and other fields can have any value. So its type is JSON, with the enum as its one part.
bool is_mixed_enum(const expression& of) {
  return of.of == type::member && of.described && of.described->kind == types::data_kind::json
         && !of.described->parts.empty();
}

expression unmixed(expression of) {
  if (is_mixed_enum(of)) of.described = make_type(of.described->parts.front().type);
  return of;
}

// Null unless the alternatives are such a choice.
type_pointer find_mixed_enum(const expressions& alternatives, bool ordered) {
  std::optional<expression> widest;
  bool is_mixed = false;
  for (const auto& each : alternatives) {
    if (each.of == type::literal || each.of == type::null) continue;
    if (each.of != type::member) return nullptr;
    is_mixed = is_mixed || family_of(each) != type_family::enumeration;
    auto column = unmixed(each);
    if (family_of(column) != type_family::enumeration) continue;
    const auto* wider = find_wider_enum(*column.described, *(widest ? *widest : column).described);
    if (wider == nullptr && ordered) refuse_other_orders(each);
    if (wider == nullptr) return nullptr;
    if (wider == column.described.get()) widest = std::move(column);
  }
  if (!widest || !is_mixed) return nullptr;
  for (const auto& each : alternatives) {
    if (each.of == type::literal && ordered) check_label(each, *widest);
    if (each.of == type::literal && !is_label(each, *widest->described)) return nullptr;
  }
  return make_type({.parts = {{"", *widest->described}}});
}

// The type by which the other operand of a comparison is read. Null if the two do not go together.
type_pointer type_beside(const expression& described, const expression& other) {
  const auto family = family_of(described);
  const auto if_family = [&](type_family wanted, type_pointer type) {
    return family == wanted ? std::move(type) : nullptr;
  };
  if (family == type_family::enumeration && (other.of == type::text || family_of(other) == type_family::text))
    return described.described;
  switch (other.of) {
  case type::literal:
    return described.described;
  case type::member:
    return family_of(other) == type_family::none ? described.described
                                                 : if_family(family_of(other), other.described);
  case type::bigint:
  case type::numeric:
    return if_family(type_family::number, described.described);
  case type::date:
    return if_family(type_family::calendar, make_type({.kind = types::data_kind::date}));
  case type::timestamp:
    return if_family(type_family::calendar,
                     make_type({.kind = types::data_kind::timestamp, .has_zone = true}));
  case type::interval:
    return if_family(type_family::interval, described.described);
  case type::text:
    return if_family(type_family::text, make_type({.kind = types::data_kind::text}));
  default:
    return nullptr;
  }
}

// Labels are equal if their texts are, also those of two enums, or of an enum and text.
expression with_labels_as_text(expression of) {
  if (family_of(of) == type_family::enumeration) of.described = make_type({.kind = types::data_kind::text});
  return of;
}

void wrap(expression& of, std::function<value(value)> change) {
  of.evaluate = [read = std::move(of.evaluate), change = std::move(change)](const row& in) {
    return change(read(in));
  };
}

void respell(expression& of, const cell_type& type) {
  wrap(of, [type](value cell) { return type.as_key(std::move(cell)); });
}

// A type for the values of both. None if they are not spelt alike.
std::optional<types::data_type> widened(types::data_type a, const types::data_type& b) {
  if (a == b) return a;
  if (family_of(a) != family_of(b) || family_of(a) == type_family::none) return std::nullopt;
  if (a.kind != b.kind) {
    if (family_of(a) != type_family::number) return std::nullopt;
    const bool has_float = a.kind == types::data_kind::floating || b.kind == types::data_kind::floating;
    return types::data_type{.kind = has_float ? types::data_kind::floating : types::data_kind::decimal};
  }
  if (a.kind == types::data_kind::enumeration) {
    const auto* wider = find_wider_enum(a, b);
    return wider != nullptr ? std::optional{*wider} : std::nullopt;
  }
  if (a.has_zone != b.has_zone || a.is_hex != b.is_hex || a.is_padded != b.is_padded) return std::nullopt;
  a.bits = std::max(a.bits, b.bits);
  a.precision = a.scale = a.length = std::nullopt;
  return a;
}

// The same for a string constant, which is passed on as it is written.
std::optional<types::data_type> widened(types::data_type type, const std::string& constant) {
  if (type.kind == types::data_kind::enumeration && !fits(constant, type))
    return types::data_type{.kind = types::data_kind::text};
  if (family_of(type) == type_family::none || !fits(constant, type)) return std::nullopt;
  if (type.length && std::ssize(constant) > *type.length) type.length.reset();
  type.precision = type.scale = std::nullopt;
  if (family_of(type) == type_family::number) type.bits = types::data_type{}.bits;
  return type;
}

} // namespace

type_family family_of(const expression& of) {
  return of.of == type::member && of.described ? family_of(*of.described) : type_family::none;
}

types::data_type computed_type(type of) {
  switch (of) {
  case type::boolean:
    return {types::data_kind::boolean};
  case type::bigint:
    return {types::data_kind::integer};
  case type::numeric:
    return {types::data_kind::decimal};
  case type::literal:
  case type::text:
    return {types::data_kind::text};
  case type::date:
    return {types::data_kind::date};
  case type::timestamp:
    return {.kind = types::data_kind::timestamp, .has_zone = true};
  case type::interval:
    return {types::data_kind::interval};
  default:
    return {};
  }
}

std::shared_ptr<const types::data_type> element_description(const expression& of) {
  if (of.of == type::member) return family_of(of) != type_family::none ? of.described : nullptr;
  if (const auto bits = integer_bits_of(of); bits > 0) return make_type({types::data_kind::integer, bits});
  return of.of == type::null ? nullptr : make_type(computed_type(of.of));
}

const types::described_column* find_part(const types::data_type& holder, const path_step& step) {
  if (holder.kind == types::data_kind::record && !step.index) {
    const auto found = std::ranges::find(holder.parts, step.name, &types::described_column::name);
    return found != holder.parts.end() ? &*found : nullptr;
  }
  if (step == path_step::any_leaf() && holder.kind == types::data_kind::list
      && holder.parts.at(0).type.kind == types::data_kind::list)
    return find_part(holder.parts.front().type, step);
  return holder.kind == (step.index ? types::data_kind::list : types::data_kind::map) && !holder.parts.empty()
             ? &holder.parts.front()
             : nullptr;
}

bool keeps_order(const std::vector<std::string>& labels, const std::vector<std::string>& more) {
  auto next = more.begin();
  return std::ranges::all_of(labels, [&](const std::string& label) {
    next = std::find(next, more.end(), label);
    return next != more.end();
  });
}

// -- comparisons ---

std::optional<typed_comparison> typed_comparison::find(const expression& left, const expression& right,
                                                       bool orders, const types::time_zone& zone) {
  if (orders && (is_mixed_enum(left) || is_mixed_enum(right)))
    return find(unmixed(left), unmixed(right), orders, zone);
  if (orders) {
    refuse_unknown_order(left);
    refuse_unknown_order(right);
  }
  check_money_constant(left, right);
  check_money_constant(right, left);
  const bool is_left =
      family_of(left) != type_family::none
      && !(family_of(left) == type_family::text && family_of(right) == type_family::enumeration);
  const auto &column = is_left ? left : right, &other = is_left ? right : left;
  const auto family = family_of(column);
  if (family == type_family::none) return std::nullopt;
  const bool is_literal = other.of == type::literal;
  const auto literal = is_literal ? to_text(other.evaluate({})) : std::string{};
  // A test for empty text finds the empty cells of any column.
  const bool orders_labels = orders && family == type_family::enumeration;
  if (is_literal && literal.empty() && family != type_family::text && !orders_labels) return std::nullopt;
  const bool is_text = orders && other.of == type::text && other.is_constant && !is_null(other.evaluate({}));
  if ((is_literal || is_text) && family == type_family::enumeration) check_label(other, column);
  if (!orders && (family == type_family::enumeration || family_of(other) == type_family::enumeration))
    return find(with_labels_as_text(left), with_labels_as_text(right), orders, zone);

  auto own_type = column.described, other_type = type_beside(column, other);
  if (!other_type) return std::nullopt;
  if (own_type->labels != other_type->labels) {
    const auto* wider = find_wider_enum(*own_type, *other_type);
    if (wider == nullptr) refuse_other_orders(right);
    own_type = other_type = make_type(*wider);
  }
  // PostgreSQL compares varchar with char as char.
  if (own_type->is_padded && other_type->length) other_type = own_type;
  if (other_type->is_padded && own_type->length) own_type = other_type;
  const bool is_member = other.of == type::member;
  const bool is_instant =
      own_type->has_zone || other_type->has_zone || (is_member && family_of(other) == type_family::none);
  operand own{{own_type, zone, is_instant}}, beside{{other_type, zone, is_instant}};
  if (other.is_constant) {
    beside.constant = is_literal ? beside.type.read_constant(literal) : beside.type.read(other.evaluate({}));
    if (!beside.constant && is_literal) check_unread_constant(other, column, orders);
    if (!beside.constant) return std::nullopt;
  }
  note_type_use(left, orders);
  note_type_use(right, orders);
  if (!is_left) std::swap(own, beside);
  return typed_comparison{std::move(own), std::move(beside), is_member && !orders};
}

std::optional<int> typed_comparison::operator()(const value& left, const value& right) const {
  if (needs_all_digits_ && !(left_.type.is_read_exactly(left) && right_.type.is_read_exactly(right)))
    return std::nullopt;
  const auto a = left_.constant ? std::nullopt : left_.type.read(left),
             b = right_.constant ? std::nullopt : right_.type.read(right);
  const auto &first = left_.constant ? left_.constant : a, &second = right_.constant ? right_.constant : b;
  return first && second ? std::optional{compare(*first, *second)} : std::nullopt;
}

void typed_comparison::make_keys(expression& left, expression& right) const {
  respell(left, left_.type);
  respell(right, right_.type);
}

// -- keys ---

expression as_key(expression of, const expression_compiler& compiler) {
  if (family_of(of) == type_family::none) {
    link_members(of);
    return with_composite_keys(std::move(of), compiler);
  }
  note_type_use(of, false);
  respell(of, {of.described, compiler.zone()});
  return of;
}

std::optional<cell_type> order_of(const expression& of, const types::time_zone& zone) {
  if (is_mixed_enum(of)) return order_of(unmixed(of), zone);
  if (family_of(of) == type_family::none) {
    refuse_unknown_order(of);
    of.note_ordering();
    return std::nullopt;
  }
  note_type_use(of, true);
  return cell_type{of.described, zone};
}

expression as_sort_key(expression of, const types::time_zone& zone) {
  if (const auto order = order_of(of, zone))
    wrap(of, [type = *order](const value& cell) { return type.sort_key(cell); });
  else if (of.of == type::member)
    wrap(of, [zone](const value& cell) { return sort_key_by_value(cell, zone); });
  return of;
}

// -- conversions ---

expression with_time_type(expression of, const expression_compiler& compiler) {
  const auto family = family_of(of);
  if (family != type_family::calendar && family != type_family::interval) return of;
  note_type_use(of, false);
  if (family == type_family::interval) return compiler.coerce(std::move(of), type::interval);
  if (of.described->kind == types::data_kind::date) return compiler.coerce(std::move(of), type::date);
  auto out = compiler.coerce(of, type::timestamp);
  if (of.described->has_zone) return out;
  wrap(of,
       [local = cell_type{of.described, compiler.zone()},
        to_time = converter{of, type::timestamp, compiler.zone()}](const value& cell) -> value {
         if (const auto key = local.read(cell); key && std::holds_alternative<time_value>(*key)) return *key;
         auto moment = to_time(cell);
         if (is_null(moment) || is_infinite(std::get<time_value>(moment).micros)) return moment;
         const auto micros = std::get<time_value>(moment).micros;
         return make_any_time(micros + to_time.zone.offset_at(micros));
       });
  out.wall_clock = std::move(of.evaluate);
  return out;
}

expression clock_as_interval(expression of) {
  if (family_of(of) == type_family::clock) of.described = make_type({.kind = types::data_kind::interval});
  return of;
}

expression make_byte_count(expression of, const expression_compiler& compiler) {
  note_type_use(of, false);
  const auto described = std::exchange(of.described, nullptr);
  return make_strict(
      type::bigint, {compiler.coerce(std::move(of), type::text)}, [described](auto& given) -> value {
        const std::string_view text = std::get<std::string>(given[0]);
        if (!fits(given[0], *described))
          throw data_error{joined(describe(given[0]), " is no value of the type bytes, so it has no length")};
        if (described->is_hex) return std::max<int64_t>(std::ssize(text) - 2, 0) / 2;
        return std::ssize(text.substr(0, text.find('='))) * 3 / 4;
      });
}

expression make_raw_bytes(expression of, const expression_compiler& compiler) {
  note_type_use(of, false);
  const cell_type bytes{std::exchange(of.described, nullptr), {}};
  return make_strict(type::text, {compiler.coerce(std::move(of), type::text)}, [bytes](auto& given) -> value {
    auto raw = bytes.read_raw_bytes(given[0]);
    if (!raw) throw data_error{describe(given[0]) + " is no value of the type bytes"};
    return std::move(*raw);
  });
}

expression without_padding(expression of) {
  if (family_of(of) != type_family::text || !of.described->is_padded) return of;
  note_type_use(of, false);
  wrap(of,
       [type = cell_type{of.described, {}}](const value& cell) { return type.read(cell).value_or(cell); });
  return of;
}

void fit_time_constants(expressions& alternatives, const types::time_zone& zone) {
  auto others = alternatives;
  std::erase_if(others, [](const expression& each) { return each.of == type::literal; });
  const auto common = common_description(others, false);
  if (!common || family_of(*common) != type_family::calendar) return;
  for (auto& each : alternatives) {
    if (each.of != type::literal || fits(each.evaluate({}), *common)) continue;
    if (auto text = cell_type{common, zone}.spell_time_constant(to_text(each.evaluate({}))))
      each.evaluate = [cell = value{std::move(*text)}](const row&) { return cell; };
  }
}

std::shared_ptr<const types::data_type> common_description(const expressions& alternatives, bool ordered) {
  if (auto mixed = find_mixed_enum(alternatives, ordered)) return mixed;
  const auto first = std::ranges::find(alternatives, type::member, &expression::of);
  if (first == alternatives.end() || !first->described) return nullptr;
  std::optional<types::data_type> out = *first->described;
  for (const auto& each : alternatives) {
    if (each.of == type::literal && ordered && out->kind == types::data_kind::enumeration)
      check_label(each, *first);
    if (each.of == type::literal)
      out = widened(std::move(*out), to_text(each.evaluate({})));
    else if (each.of != type::null)
      out = each.described ? widened(std::move(*out), *each.described) : std::nullopt;
    if (!out) return nullptr;
  }
  return make_type(std::move(*out));
}

} // namespace pessoa::sql
