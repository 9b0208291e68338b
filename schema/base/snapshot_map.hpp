// An ordered map whose copies share what did not change: a copy costs one pointer for every 64 entries or so, a change copies
// one block. For large states of which a new version is published after every small change.
#pragma once

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <memory>
#include <utility>
#include <vector>

namespace pessoa {

template <class Key, class Value>
class snapshot_map {
public:
  using value_type = std::pair<Key, Value>;

  class const_iterator {
  public:
    using iterator_category = std::forward_iterator_tag;
    using value_type = snapshot_map::value_type;
    using difference_type = std::ptrdiff_t;
    using pointer = const value_type*;
    using reference = const value_type&;

    const_iterator() = default;
    const_iterator(const snapshot_map* of, size_t block, size_t at) : of_(of), block_(block), at_(at) {}
    reference operator*() const { return (*of_->blocks_[block_])[at_]; }
    pointer operator->() const { return &**this; }
    const_iterator& operator++() {
      if (++at_ == of_->blocks_[block_]->size()) {
        ++block_;
        at_ = 0;
      }
      return *this;
    }
    const_iterator operator++(int) {
      auto before = *this;
      ++*this;
      return before;
    }
    friend bool operator==(const const_iterator&, const const_iterator&) = default;

  private:
    const snapshot_map* of_ = nullptr;
    size_t block_ = 0, at_ = 0;
  };

  [[nodiscard]] size_t size() const { return size_; }
  [[nodiscard]] bool empty() const { return size_ == 0; }
  [[nodiscard]] const_iterator begin() const { return {this, 0, 0}; }
  [[nodiscard]] const_iterator end() const { return {this, blocks_.size(), 0}; }

  // Anything that compares with the keys.
  template <class K>
  [[nodiscard]] const_iterator find(const K& key) const {
    auto i = block_of(key);
    if (i == blocks_.size()) return end();
    auto& block = *blocks_[i];
    auto at = place_in(block, key);
    return at == block.end() || key < at->first
               ? end()
               : const_iterator{this, i, static_cast<size_t>(at - block.begin())};
  }

  // The first entry whose key is not below this one.
  template <class K>
  [[nodiscard]] const_iterator lower_bound(const K& key) const {
    auto i = block_of(key);
    if (i == blocks_.size()) return end();
    return {this, i, static_cast<size_t>(place_in(*blocks_[i], key) - blocks_[i]->begin())};
  }

  void insert_or_assign(const Key& key, Value value) {
    if (blocks_.empty()) blocks_.push_back(std::make_shared<const block_type>());
    auto i = std::min(block_of(key), blocks_.size() - 1);
    auto block = std::make_shared<block_type>(*blocks_[i]);
    auto at = place_in(*block, key);
    if (at != block->end() && !(key < at->first)) {
      at->second = std::move(value);
    } else {
      block->emplace(at, key, std::move(value));
      ++size_;
    }
    if (block->size() > block_size_max) {
      auto half = block->begin() + block_size_max / 2;
      blocks_.insert(blocks_.begin() + static_cast<std::ptrdiff_t>(i) + 1,
                     std::make_shared<const block_type>(half, block->end()));
      block->erase(half, block->end());
    }
    blocks_[i] = std::move(block);
  }

  void erase(const Key& key) {
    if (find(key) == end()) return;
    auto i = block_of(key);
    auto block = std::make_shared<block_type>(*blocks_[i]);
    block->erase(place_in(*block, key));
    --size_;
    if (block->empty())
      blocks_.erase(blocks_.begin() + static_cast<std::ptrdiff_t>(i));
    else
      blocks_[i] = std::move(block);
  }

private:
  using block_type =
      std::vector<value_type>; // in order; none is empty but for the moment of the first insertion
  static constexpr size_t block_size_max = 128;

  // The first block that ends at or after the key; blocks_.size(): the key is above all.
  template <class K>
  size_t block_of(const K& key) const {
    auto found = std::partition_point(blocks_.begin(), blocks_.end(),
                                      [&](const std::shared_ptr<const block_type>& block) {
                                        return !block->empty() && block->back().first < key;
                                      });
    return static_cast<size_t>(found - blocks_.begin());
  }
  template <class Block, class K>
  static auto place_in(Block& block, const K& key) {
    return std::partition_point(block.begin(), block.end(),
                                [&](const value_type& entry) { return entry.first < key; });
  }

  std::vector<std::shared_ptr<const block_type>> blocks_;
  size_t size_ = 0;
};

} // namespace pessoa
