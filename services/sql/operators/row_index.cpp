#include "services/sql/operators/row_index.hpp"

#include "schema/base/assert.hpp"

#include <algorithm>

namespace pessoa::sql {

namespace {

constexpr size_t list_bytes_min = 32, list_item_bytes = 2 * sizeof(uint32_t);

} // namespace

void row_index::add(std::string_view key, std::string_view row, int64_t weight, match_count partners) {
  const auto [slot, is_new] = rows_.insert(buffer_.assign(key).append(row));
  auto& held = rows_[slot];
  held.weight += weight;
  held.partners = partners;
  PESSOA_ASSERT(held.weight >= 0 && weight != 0, held.weight, weight);
  if (!is_new && held.weight > 0) return;
  const auto [key_slot, is_new_key] = keys_.insert(key);
  auto& slots = keys_[key_slot];
  const auto row_bytes = rows_.bytes_for(buffer_) + list_item_bytes,
             key_bytes = keys_.bytes_for(key) + list_bytes_min;
  if (is_new) {
    held.key_bytes = static_cast<uint32_t>(key.size());
    held.position = static_cast<uint32_t>(slots.size());
    slots.push_back(slot);
    return memory_.grow(row_bytes + (is_new_key ? key_bytes : 0));
  }
  rows_[slots[held.position] = slots.back()].position = held.position;
  slots.pop_back();
  rows_.erase(slot);
  memory_.shrink(row_bytes + (slots.empty() ? key_bytes : 0));
  if (slots.empty()) keys_.erase(key_slot);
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
