#include "services/sql/evaluator/typed_operations.hpp"

#include "services/sql/parser/syntax.hpp"

#include <ranges>

namespace pessoa::sql {

namespace {

constexpr std::string_view fraction_cast = "::numeric";

} // namespace

// A cast binds to the last factor before the slash, which makes their product numeric too.
std::optional<changed_results> find_changed_results(const typed_operations& operations, const statement& in) {
  using enum typed_operation::meaning;
  auto edited = in.text;
  bool divides = false, merges = false;
  for (const auto& [position, each] : operations | std::views::reverse) {
    const auto at = edited.find_last_not_of(' ', position - 1) + 1;
    if (each.is == divides_described_integers) edited.insert(at, fraction_cast);
    if (each.is == merges_json) edited.insert(at, " || ''");
    divides = divides || each.is == divides_described_integers;
    merges = merges || each.is == merges_json;
  }
  if (!divides && !merges) return std::nullopt;
  changed_results out;
  if (divides)
    out = {"a division of integer columns now drops its fraction, as in PostgreSQL",
           "for the new results, write a::bigint / b::bigint; "};
  if (merges) {
    out.cause += std::string{divides ? ", and " : ""} + "|| now merges JSON, which it joined as text";
    out.remedy += std::string{divides ? "" : "for the new results, "} + "write a::jsonb || b; ";
  }
  out.remedy += "to keep the former results, write: " + edited.substr(in.hidden_bytes);
  return out;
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
