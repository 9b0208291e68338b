#include "services/sql/operators/row_index.hpp"

#include <algorithm>

namespace pessoa::sql {

namespace {

constexpr size_t list_bytes_min = 32, list_item_bytes = 2 * sizeof(uint32_t);

} // namespace

void row_index::add(std::string_view key, std::string_view row) {
  const auto [slot, is_new] = rows_.insert(buffer_.assign(key).append(row));
  ++rows_[slot].weight;
  if (!is_new) return;
  rows_[slot].key_bytes = static_cast<uint32_t>(key.size());
  const auto [key_slot, is_new_key] = keys_.insert(key);
  keys_[key_slot].push_back(slot);
  memory_.grow(rows_.bytes_for(buffer_) + list_item_bytes
               + (is_new_key ? keys_.bytes_for(key) + list_bytes_min : 0));
}

std::span<const uint32_t> row_index::find(std::string_view key) {
  const auto slot = keys_.find(key);
  return slot ? keys_[*slot] : std::span<const uint32_t>{};
}

void row_index::sort_by_prefix(size_t bytes) {
  keys_.for_each_slot(false, [&](uint32_t key_slot) {
    std::ranges::stable_sort(keys_[key_slot], {}, [&](uint32_t slot) { return row(slot).substr(0, bytes); });
    return true;
  });
}

void row_index::clear() {
  rows_ = {};
  keys_ = {};
  memory_.clear();
}

} // namespace pessoa::sql
