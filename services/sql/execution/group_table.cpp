#include "services/sql/execution/group_table.hpp"

#include "services/sql/execution/row_mapper.hpp"
#include "services/sql/values/comparison.hpp"

namespace pessoa::sql {

group_table::group_table(const plan& of, memory_budget& memory, std::function<void()> on_window)
    : plan_(of), grouping_(*of.grouping),
      memory_(memory.open("the groups and their aggregates",
                          "group or count by fewer distinct values, filter with WHERE")),
      on_window_(std::move(on_window)) {
  // Without keys there is a result even for no rows.
  if (grouping_.keys.empty() && !grouping_.window) add({}, values(grouping_.totals.size()));
}

void group_table::add(const std::string& key, const values& input) {
  const auto& window = grouping_.window;
  try {
    if (!window) return add_to_window(key, {}, input);
    if (window->is_session) return add_to_session(key, input);
    const auto add_to = [&](window_bounds each) {
      on_window_();
      add_to_window(key, each, input);
    };
    for_each_window(plan_, time_ms_of(input), std::cref(add_to));
  } catch (const data_error& e) {
    throw fail_result("a group", e);
  }
}

void group_table::add_to_window(const std::string& key, window_bounds window, const values& input) {
  buffer_.clear();
  if (grouping_.window) append_window_key(buffer_, *grouping_.window, window);
  auto& found = *entries_.try_emplace(buffer_ += key).first;
  found.second.window = window;
  found.second.totals.add(grouping_, input);
  account_for(found);
}

void group_table::add_to_session(const std::string& key, const values& input) {
  const auto time = time_ms_of(input), gap = grouping_.window->size_ms;
  append_ordered(buffer_.assign(key), time - gap);
  entry session{{time, time}};
  for (auto at = entries_.lower_bound(buffer_);
       at != entries_.end() && at->first.starts_with(key) && at->second.window.start_ms <= time + gap;
       at = entries_.erase(at)) {
    auto& reached = at->second;
    session.window = {std::min(session.window.start_ms, reached.window.start_ms),
                      std::max(session.window.end_ms, reached.window.end_ms)};
    if (session.memory == 0)
      session.totals = std::move(reached.totals);
    else
      session.totals.merge(grouping_, reached.totals);
    session.memory += reached.memory;
  }
  session.totals.add(grouping_, input);
  append_ordered(buffer_.assign(key), session.window.end_ms);
  account_for(*entries_.emplace(buffer_, std::move(session)).first);
}

void group_table::account_for(entries::value_type& changed) {
  const auto bytes =
      tree_node_bytes + sizeof changed + heap_bytes(changed.first) + changed.second.totals.heap_bytes();
  memory_.resize(std::exchange(changed.second.memory, bytes), bytes);
}

std::optional<values> group_table::take_result() {
  while (!entries_.empty()) {
    const auto first = entries_.extract(entries_.begin());
    const auto& [window, totals, memory] = first.mapped();
    memory_.shrink(memory);
    try {
      if (auto result = totals.result(plan_, window)) return result;
    } catch (const data_error& e) {
      throw fail_result(totals.describe(grouping_, window), e);
    }
  }
  return std::nullopt;
}

} // namespace pessoa::sql
