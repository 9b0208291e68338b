#include "services/sql/evaluator/mixed_types.hpp"

#include "schema/base/crypto.hpp"
#include "services/sql/evaluator/described_members.hpp"
#include "services/sql/evaluator/json_values.hpp"
#include "services/sql/evaluator/operators.hpp"
#include "services/sql/evaluator/text_functions.hpp"

#include <algorithm>

namespace pessoa::sql {

namespace {

// The alternatives that have a type of their own.
using typed_alternatives = std::vector<expression*>;

types::data_type own_type_of(const expression& of) {
  return of.of == type::member && of.described ? *of.described : computed_type(of.of);
}

void retype(expression& of, const types::data_type& wanted) {
  of.of = type::member;
  of.described = std::make_shared<const types::data_type>(wanted);
}

// `spell` gets no NULL.
void convert_cells(expression& of, const types::data_type& wanted, std::function<value(value)> spell) {
  of.evaluate = [read = std::move(of.evaluate), spell = std::move(spell)](const row& in) {
    auto cell = read(in);
    return is_null(cell) ? cell : spell(std::move(cell));
  };
  retype(of, wanted);
}

void fit_padding(const typed_alternatives& texts) {
  const auto is_padded = [](const expression* each) { return own_type_of(*each).is_padded; };
  if (std::ranges::all_of(texts, is_padded) || std::ranges::none_of(texts, is_padded)) return;
  const types::data_type common{.kind = types::data_kind::text, .is_padded = is_padded(texts.front())};
  for (auto* each : texts) {
    if (!common.is_padded) *each = without_padding(std::move(*each));
    retype(*each, common);
  }
}

// Beside a computed timestamptz, all are converted to that.
void fit_calendar(const typed_alternatives& times, const types::time_zone& zone) {
  std::optional<types::data_type> common;
  for (const auto* each : times) {
    if (each->of == type::timestamp) return;
    if (const auto own = own_type_of(*each);
        own.kind == types::data_kind::timestamp && (!common || own.has_zone))
      common = own;
  }
  if (!common) return;
  const cell_type cells{std::make_shared<const types::data_type>(*common), zone};
  for (auto* each : times)
    if (const auto own = own_type_of(*each); own.kind != common->kind || own.has_zone != common->has_zone)
      convert_cells(*each, *common, [cells, own](value cell) -> value {
        const auto text = to_text(cell);
        if (!fits(text, own)) return cell;
        if (auto spelt = cells.spell_time_constant(text)) return std::move(*spelt);
        throw data_error{describe(cell) + " lies outside the years of a timestamp"};
      });
}

void fit_bytes(const typed_alternatives& all) {
  const auto common = *all.front()->described;
  for (auto* each : all)
    if (each->described->is_hex != common.is_hex)
      convert_cells(*each, common, [cells = cell_type{each->described, {}}, common](value cell) -> value {
        const auto raw = cells.read_raw_bytes(cell);
        return raw ? spell_bytes(*raw, common) : std::move(cell);
      });
}

// They keep their subscripts.
void fit_arrays(const typed_alternatives& members, const expression_compiler& compiler) {
  expressions lists, elements;
  for (const auto* each : members) {
    lists.push_back(*each);
    elements.push_back({.of = type::member, .described = element_type_of(*each)});
  }
  if (common_description(lists, false)) return;
  const auto common = array_type_of(common_description(elements, false).get());
  for (auto* each : members)
    retype(*each = to_json(std::move(*each), compiler), *common);
}

} // namespace

void fit_mixed_types(expressions& alternatives, const expression_compiler& compiler) {
  typed_alternatives typed;
  for (auto& each : alternatives)
    if (each.of != type::null && each.of != type::literal) typed.push_back(&each);
  if (typed.size() < 2) return;
  const auto all_have = [&typed](type_family wanted) {
    return std::ranges::all_of(
        typed, [wanted](const auto* each) { return family_of(own_type_of(*each)) == wanted; });
  };
  if (all_have(type_family::text)) fit_padding(typed);
  if (all_have(type_family::calendar)) fit_calendar(typed, compiler.zone());
  if (all_have(type_family::bytes)) fit_bytes(typed);
  if (std::ranges::any_of(alternatives, is_array)
      && std::ranges::all_of(typed, [](const auto* each) { return each->of == type::member; }))
    fit_arrays(typed, compiler);
}

bool is_bytes(const expression& of) { return family_of(of) == type_family::bytes; }

expression raw_bytes_beside(expression of, const expression& beside, const expression_compiler& compiler) {
  if (is_bytes(of)) return make_raw_bytes(std::move(of), compiler);
  if (of.of == type::null) return make_constant(type::text, {});
  const auto hex = of.of == type::literal
                       ? cell_type{beside.described, {}}.read_constant(to_text(of.evaluate({})))
                       : std::nullopt;
  if (!hex)
    throw refusal{of.position, "this is joined with bytes, so it must be bytes too",
                  "write a constant such as '\\x2c'; or cast the bytes with ::text to join their texts"};
  return make_constant(type::text, parse_hex(to_text(*hex).substr(2)).value());
}

std::string spell_bytes(std::string_view raw, const types::data_type& type) {
  auto out = type.is_hex ? "\\x" + to_hex(raw) : to_base64(raw);
  check_text_size(out.size());
  return out;
}

std::optional<expression> compile_bytes_concatenation(const expressions& operands,
                                                      const expression_compiler& compiler) {
  const auto &bytes = operands[is_bytes(operands[0]) ? 0 : 1],
             &other = operands[&bytes == operands.data() ? 1 : 0];
  if (!is_bytes(bytes) || (!is_bytes(other) && other.of != type::literal)) return std::nullopt;
  auto out = make_strict(
      type::member,
      {raw_bytes_beside(operands[0], bytes, compiler), raw_bytes_beside(operands[1], bytes, compiler)},
      [type = bytes.described](auto& given) {
        return spell_bytes(*text_in(given[0]) + *text_in(given[1]), *type);
      });
  out.described = bytes.described;
  return out;
}

} // namespace pessoa::sql
