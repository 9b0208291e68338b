#include "services/sql/operators/row_index.hpp"

#include "services/sql/values/value.hpp"

#include <algorithm>

namespace pessoa::sql {

void row_index::add(std::string_view key, std::string_view row) {
  const auto [slot, is_new] = rows_.insert(key);
  auto& list = rows_[slot];
  const auto places = list.capacity();
  const auto bytes = heap_bytes(list.emplace_back(std::string{row}).row);
  memory_.grow(bytes + (is_new ? rows_.bytes_for(key) : (list.capacity() - places) * sizeof(entry)));
}

void row_index::add_unless_alike(std::string_view key, std::string_view row, std::string_view likeness) {
  if (!alike_.insert(buffer_.assign(key).append(likeness)).second) return;
  memory_.grow(key_index::bytes_for(buffer_));
  add(key, row);
}

std::span<row_index::entry> row_index::find(std::string_view key) {
  const auto slot = rows_.find(key);
  return slot ? std::span{rows_[*slot].data(), rows_[*slot].size()} : std::span<entry>{};
}

void row_index::for_each(const std::function<bool(const entry&)>& visit) {
  rows_.for_each_slot(false, [&](uint32_t slot) { return std::ranges::all_of(rows_[slot], visit); });
}

void row_index::sort_by_prefix(size_t bytes) {
  rows_.for_each_slot(false, [&](uint32_t slot) {
    std::ranges::stable_sort(
        std::span{rows_[slot].data(), rows_[slot].size()}, {},
        [bytes](const entry& each) { return std::string_view{each.row}.substr(0, bytes); });
    return true;
  });
}

void row_index::clear() {
  rows_ = {};
  alike_ = {};
  memory_.clear();
}

} // namespace pessoa::sql
