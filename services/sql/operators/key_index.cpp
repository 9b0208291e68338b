#include "services/sql/operators/key_index.hpp"

#include "schema/base/assert.hpp"

#include <boost/unordered/unordered_flat_map.hpp>

#include <algorithm>
#include <numeric>

namespace pessoa::sql {

struct key_index::table : boost::unordered_flat_map<std::string_view, uint32_t, std::hash<std::string_view>> {
};

key_index::key_index() : table_(std::make_unique<table>()) {}
key_index::key_index(key_index&&) noexcept = default;
key_index& key_index::operator=(key_index&&) noexcept = default;
key_index::~key_index() = default;

std::pair<uint32_t, bool> key_index::insert(std::string_view key) {
  if (const auto known = find(key)) return {*known, false};
  PESSOA_ASSERT(keys_.size() < UINT32_MAX);
  const auto slot = slot_count();
  table_->emplace(keys_.emplace_back(key), slot);
  return {slot, true};
}

std::optional<uint32_t> key_index::find(std::string_view key) const {
  const auto found = table_->find(key);
  return found != table_->end() ? std::optional{found->second} : std::nullopt;
}

std::vector<uint32_t> key_index::sorted_slots() const {
  std::vector<uint32_t> out(keys_.size());
  std::ranges::iota(out, 0U);
  std::ranges::sort(out, {}, [this](uint32_t slot) -> const std::string& { return keys_[slot]; });
  return out;
}

// The table is between a half and seven eighths full.
size_t key_index::bytes_for(std::string_view key) {
  constexpr size_t allocation_overhead = 24;
  return sizeof(std::string) + 2 * sizeof(table::value_type)
         + (key.size() > std::string{}.capacity() ? key.size() + allocation_overhead : 0);
}

} // namespace pessoa::sql
