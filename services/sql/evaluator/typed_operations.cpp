#include "services/sql/evaluator/typed_operations.hpp"

#include "schema/base/joined.hpp"
#include "services/sql/parser/syntax.hpp"

#include <algorithm>
#include <ranges>

namespace pessoa::sql {

namespace {

constexpr std::string_view fraction_cast = "::numeric";

struct changed_meaning {
  typed_operation::meaning is;
  std::string_view cause, new_form;
  std::string_view insertion; // before the operator or the name, it keeps the former result
};

// A cast binds to the last factor before a slash, which makes their product numeric too.
constexpr changed_meaning changed_meanings[] = {
    {typed_operation::meaning::divides_described_integers,
     "a division of integer columns now drops its fraction, as in PostgreSQL", "a::bigint / b::bigint",
     fraction_cast},
    {typed_operation::meaning::merges_json, "|| now merges JSON, which it joined as text", "a::jsonb || b",
     " || ''"},
    {typed_operation::meaning::compares_key_bytes, "_key now equals a time only if it has the same text",
     "_key::text", "::timestamptz"},
    {typed_operation::meaning::takes_element, "the subscript of an array now gives its element, and not NULL",
     "to_json(tags)->0", " _value.none."},
    {typed_operation::meaning::names_topic, "_topic is now the record's topic", "that name as a constant",
     " _value."}};

} // namespace

std::optional<changed_results> find_changed_results(const typed_operations& operations, const statement& in) {
  auto edited = in.text;
  std::string causes, forms;
  for (const auto& [position, each] : operations | std::views::reverse) {
    const auto* changed = std::ranges::find(changed_meanings, each.is, &changed_meaning::is);
    if (changed == std::end(changed_meanings)) continue;
    edited.insert(edited.find_last_not_of(' ', position - 1) + 1, changed->insertion);
    if (causes.contains(changed->cause)) continue;
    causes.insert(0, joined(changed->cause, causes.empty() ? "" : ", and "));
    forms.insert(0, joined(changed->new_form, forms.empty() ? "" : " and "));
  }
  if (causes.empty()) return std::nullopt;
  return changed_results{causes,
                         joined("for the new results, write ", forms,
                                "; to keep the former results, write: ", edited.substr(in.hidden_bytes))};
}

std::string without_fraction_casts(const std::string& text) {
  auto out = text;
  for (size_t at = 0; (at = out.find(fraction_cast, at)) != std::string::npos;) {
    const auto next = out.find_first_not_of(')', at + fraction_cast.size());
    if (next != std::string::npos && out.compare(next, 3, " / ") == 0)
      out.erase(at, fraction_cast.size());
    else
      ++at;
  }
  return out;
}

} // namespace pessoa::sql
