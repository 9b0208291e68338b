#include "services/sql/execution/result_sorter.hpp"

#include "services/sql/execution/row_mapper.hpp"
#include "services/sql/values/comparison.hpp"

#include <algorithm>

namespace pessoa::sql {

namespace {

size_t sorted_row_bytes(const values& of) { return sizeof(values) + heap_bytes(of); }

} // namespace

result_sorter::result_sorter(const plan& of, memory_budget& memory, result_sink emit)
    : plan_(of),
      distinct_memory_(memory.open("the rows of DISTINCT", "select fewer columns, filter with WHERE")),
      sort_memory_(memory.open("the rows of ORDER BY", "add LIMIT, select fewer columns")),
      emit_(std::move(emit)) {}

bool result_sorter::is_new(const values& result) {
  std::string key;
  try {
    for (size_t i = 0; i < plan_.columns.size(); ++i)
      append_group_key(key, result[i]);
  } catch (const data_error& e) {
    throw fail_result("DISTINCT", e);
  }
  const auto [at, is_first] = seen_.insert(key);
  if (is_first) distinct_memory_.grow(tree_node_bytes + sizeof(std::string) + heap_bytes(*at));
  return is_first;
}

bool result_sorter::precedes(const values& a, const values& b) const {
  auto at = plan_.columns.size();
  for (const auto& key : plan_.order) {
    const auto &left = a[at], &right = b[at];
    ++at;
    if (is_null(left) != is_null(right)) return is_null(left) == key.nulls_first;
    if (const int order = compare(left, right); order != 0) return (order < 0) != key.descends;
  }
  return false;
}

void result_sorter::emit_or_skip(values result) {
  if (skipped_ < plan_.offset) {
    ++skipped_;
    return;
  }
  ++emitted_;
  for (auto& each : result)
    if (std::holds_alternative<respelt_text>(each)) each = to_text(each);
  emit_(std::move(result));
}

void result_sorter::add(values result) {
  if (is_full() || (plan_.is_distinct && !is_new(result))) return;
  if (plan_.order.empty()) return emit_or_skip(std::move(result));
  auto in_order = [this](const values& a, const values& b) { return precedes(a, b); };
  if (plan_.limit && rows_.size() == *plan_.limit + plan_.offset) {
    if (!precedes(result, rows_.front())) return;
    std::pop_heap(rows_.begin(), rows_.end(), in_order);
    sort_memory_.shrink(sorted_row_bytes(rows_.back()));
    rows_.pop_back();
  }
  sort_memory_.grow(sorted_row_bytes(rows_.emplace_back(std::move(result))));
  if (plan_.limit) std::push_heap(rows_.begin(), rows_.end(), in_order);
}

void result_sorter::finish() {
  seen_.clear();
  distinct_memory_.clear();
  std::sort(rows_.begin(), rows_.end(), [this](const values& a, const values& b) { return precedes(a, b); });
  for (; !rows_.empty(); rows_.pop_front()) {
    sort_memory_.shrink(sorted_row_bytes(rows_.front()));
    emit_or_skip(std::move(rows_.front()));
  }
}

} // namespace pessoa::sql
