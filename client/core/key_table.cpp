#include "client/core/key_table.hpp"

#include "schema/base/assert.hpp"

#include <algorithm>
#include <functional>
#include <utility>

namespace pessoa::client {

namespace {

constexpr uint64_t key_has_value = 1, key_is_used = 2, key_flags = key_has_value | key_is_used;
constexpr size_t key_slots_min = 4;

uint64_t hash_without_flags(std::string_view key) { return std::hash<std::string_view>{}(key) & ~key_flags; }

} // namespace

void key_table::entry::add(const entry& more) {
  for (const auto partition : {more.places.first, more.places.other})
    if (partition >= 0) places.add(partition, more.places.has_value);
  is_used = is_used || more.is_used;
}

key_table::entry key_table::slot::content() const {
  return {{first, other, (tag & key_has_value) != 0}, (tag & key_is_used) != 0};
}

size_t key_table::index_of(uint64_t hash) const {
  const auto mask = slots_.size() - 1;
  auto index = (hash >> 2U) & mask;
  while (slots_[index].first >= 0 && (slots_[index].tag & ~key_flags) != hash)
    index = (index + 1) & mask;
  return index;
}

key_table::entry key_table::find(std::string_view key) const {
  return slots_.empty() ? entry{} : slots_[index_of(hash_without_flags(key))].content();
}

key_table::entry key_table::add(std::string_view key, const entry& more) {
  PESSOA_ASSERT(!more.empty(), more.places.first);
  if (4 * size_ >= 3 * slots_.size()) grow();
  const auto hash = hash_without_flags(key);
  auto& own = slots_[index_of(hash)];
  auto known = own.content();
  if (known.empty()) ++size_;
  known.add(more);
  own = {hash | (known.places.has_value ? key_has_value : 0) | (known.is_used ? key_is_used : 0),
         known.places.first, known.places.other};
  return known;
}

void key_table::grow() {
  const auto former = std::exchange(slots_, std::vector<slot>(std::max(key_slots_min, 2 * slots_.size())));
  for (const auto& each : former)
    if (each.first >= 0) slots_[index_of(each.tag & ~key_flags)] = each;
}

} // namespace pessoa::client
