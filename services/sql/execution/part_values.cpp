#include "services/sql/execution/part_values.hpp"

#include "services/sql/evaluator/json_paths.hpp"
#include "services/sql/evaluator/json_values.hpp"
#include "services/sql/values/cell_type.hpp"

#include <algorithm>
#include <ranges>

namespace pessoa::sql {

namespace {

// A string can hold JSON too, as a cell of CSV does.
void add_parts(const value& holder, const path_step& step, values& out) {
  const auto* text = text_in(holder);
  if (text == nullptr || !begins_json_tree(*text)) return;
  try {
    if (step == path_step::any_leaf())
      out.append_range(list_elements(holder, nullptr));
    else if (step != path_step::any_element())
      out.push_back(part_of(*text, step, "a value"));
    else if ((*text)[text->find_first_of("[{")] == '[')
      out.append_range(elements_of(*text));
  } catch (const data_error&) {
    return; // the expression that reads it reports that
  }
}

bool is_always_judged(const field& part) {
  const auto& use = part.use;
  return part.described != nullptr || use.is_matched || use.is_ordered || !use.constants.empty();
}

} // namespace

part_values::part_values(const source_plan& source) : source_(source), values_(source.fields.size()) {
  for (size_t slot = 0; slot < source.fields.size(); ++slot)
    if (source.fields[slot].holder) slots_.push_back(slot);
  std::ranges::sort(slots_, {}, [&source](size_t slot) { return source.fields[slot].path.size(); });
}

// Inside a string that holds JSON, the quotes are escaped.
bool part_values::may_have_empty_text(size_t slot, const values& columns) const {
  if (const auto holder = source_.fields[slot].holder) return may_have_empty_text(*holder, columns);
  const auto* text = text_in(columns[slot]);
  return text != nullptr && (text->contains("\"\"") || text->contains('\\'));
}

void part_values::find(values& columns, std::vector<bool>& found, bool wants_all) {
  if (slots_.empty()) return;
  is_wanted_.assign(values_.size(), false);
  for (const auto slot : slots_ | std::views::reverse)
    if (const auto& part = source_.fields[slot];
        is_wanted_[slot] || !found[slot] || is_always_judged(part)
        || ((part.empty_is != empty_text::text || part.use.is_converted)
            && (wants_all || may_have_empty_text(slot, columns))))
      is_wanted_[slot] = is_wanted_[*part.holder] = true;
  for (const auto slot : slots_) {
    const auto& part = source_.fields[slot];
    auto& all = values_[slot];
    all.clear();
    columns[slot] = {};
    if (!is_wanted_[slot]) continue;
    for (const auto& holder : source_.fields[*part.holder].holder ? std::span{values_[*part.holder]}
                                                                  : std::span{&columns[*part.holder], 1})
      add_parts(holder, part.path.back(), all);
    std::erase_if(all, is_null);
    if (!all.empty()) found[slot] = true;
    if (const auto* type = source_.type_of(part))
      if (const auto misfit =
              std::ranges::find_if(all, [type](const value& each) { return !fits(each, *type); });
          misfit != all.end())
        std::iter_swap(all.begin(), misfit);
    if (!all.empty()) columns[slot] = all.front();
  }
}

void part_values::for_each_further_row(const std::function<void(values&)>& visit) {
  size_t count = 0;
  for (const auto slot : slots_)
    count = std::max(count, values_[slot].size());
  values columns(count > 1 ? values_.size() : 0);
  for (size_t i = 1; i < count; ++i) {
    for (const auto slot : slots_)
      columns[slot] = i < values_[slot].size() ? std::move(values_[slot][i]) : value{};
    visit(columns);
  }
}

} // namespace pessoa::sql
