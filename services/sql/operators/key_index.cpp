#include "services/sql/operators/key_index.hpp"

#include "schema/base/assert.hpp"

#include <boost/unordered/unordered_flat_set.hpp>

#include <algorithm>
#include <array>
#include <bit>
#include <numeric>

namespace pessoa::sql {

namespace detail {

// A short key itself, behind its size. Of a long one, its hash. So the table seldom has to look at the keys.
struct key_tag {
  static constexpr char long_key = -1;

  explicit key_tag(std::string_view key) {
    const bool fits = key.size() < bytes.size();
    bytes[0] = fits ? static_cast<char>(key.size()) : long_key;
    if (fits)
      key.copy(&bytes[1], key.size());
    else
      std::ranges::copy(std::bit_cast<std::array<char, sizeof(size_t)>>(std::hash<std::string_view>{}(key)),
                        &bytes[1]);
  }

  std::array<char, 20> bytes{};
};

struct stored_key {
  key_tag tag;
  uint32_t slot;
};

struct wanted_key {
  key_tag tag;
  std::string_view key;
  const std::deque<std::string>& keys;
};

struct tag_hash {
  using is_transparent = void;
  size_t operator()(const auto& of) const {
    return std::hash<std::string_view>{}({of.tag.bytes.data(), of.tag.bytes.size()});
  }
};

struct same_key {
  using is_transparent = void;
  bool operator()(const stored_key& a, const stored_key& b) const { return a.slot == b.slot; }
  bool operator()(const wanted_key& a, const stored_key& b) const {
    return a.tag.bytes == b.tag.bytes && (a.tag.bytes[0] != key_tag::long_key || a.keys[b.slot] == a.key);
  }
};

} // namespace detail

using detail::key_tag;

struct key_index::table : boost::unordered_flat_set<detail::stored_key, detail::tag_hash, detail::same_key> {
};

key_index::key_index() : table_(std::make_unique<table>()) {}
key_index::key_index(key_index&&) noexcept = default;
key_index& key_index::operator=(key_index&&) noexcept = default;
key_index::~key_index() = default;

std::pair<uint32_t, bool> key_index::insert(std::string_view key) {
  if (const auto known = find(key)) return {*known, false};
  PESSOA_ASSERT(keys_.size() < UINT32_MAX);
  const auto slot = slot_count();
  table_->insert({key_tag{keys_.emplace_back(key)}, slot});
  return {slot, true};
}

std::optional<uint32_t> key_index::find(std::string_view key) const {
  const auto found = table_->find(detail::wanted_key{key_tag{key}, key, keys_});
  return found != table_->end() ? std::optional{found->slot} : std::nullopt;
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
