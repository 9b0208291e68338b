// A vector whose copies share what did not change: a copy costs one pointer for every 64 elements, a change copies one block.
// For large states of which a new version is published after every small change.
#pragma once

#include "schema/base/assert.hpp"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <memory>
#include <vector>

namespace pessoa {

template <class T>
class snapshot_vector {
public:
  using value_type = T;

  class const_iterator {
  public:
    using iterator_category = std::forward_iterator_tag;
    using value_type = T;
    using difference_type = std::ptrdiff_t;
    using pointer = const T*;
    using reference = const T&;

    const_iterator() = default;
    const_iterator(const snapshot_vector* of, size_t at) : of_(of), at_(at) {}
    reference operator*() const { return (*of_)[at_]; }
    pointer operator->() const { return &(*of_)[at_]; }
    const_iterator& operator++() {
      ++at_;
      return *this;
    }
    const_iterator operator++(int) {
      auto before = *this;
      ++at_;
      return before;
    }
    friend bool operator==(const const_iterator&, const const_iterator&) = default;

  private:
    const snapshot_vector* of_ = nullptr;
    size_t at_ = 0;
  };

  snapshot_vector() = default;
  explicit snapshot_vector(std::vector<T> values) : size_(values.size()) {
    for (size_t i = 0; i < size_; i += block_size) {
      auto begin = values.begin() + static_cast<std::ptrdiff_t>(i);
      auto end = begin + static_cast<std::ptrdiff_t>(std::min(block_size, size_ - i));
      blocks_.push_back(
          std::make_shared<const block>(std::make_move_iterator(begin), std::make_move_iterator(end)));
    }
  }

  [[nodiscard]] size_t size() const { return size_; }
  [[nodiscard]] bool empty() const { return size_ == 0; }
  const T& operator[](size_t i) const { return (*blocks_[i / block_size])[i % block_size]; }
  [[nodiscard]] const T& at(size_t i) const {
    PESSOA_ASSERT(i < size_, i, size_);
    return (*this)[i];
  }
  [[nodiscard]] const T& front() const { return at(0); }
  [[nodiscard]] const_iterator begin() const { return {this, 0}; }
  [[nodiscard]] const_iterator end() const { return {this, size_}; }

  // Sets each of the elements to `value_at(index)`, and copies their blocks once. Requires: `indexes` ascend.
  template <class Function>
  void replace(const std::vector<size_t>& indexes, Function value_at) {
    for (auto next = indexes.begin(); next != indexes.end();) {
      PESSOA_ASSERT(*next < size_, *next, size_);
      const auto which = *next / block_size;
      const auto& old = *blocks_[which];
      auto copy = std::make_shared<block>();
      copy->reserve(old.size());
      for (size_t i = 0; i < old.size(); ++i) {
        const bool changes = next != indexes.end() && *next == which * block_size + i;
        copy->push_back(changes ? value_at(*next++) : old[i]);
      }
      blocks_[which] = std::move(copy);
    }
  }
  void push_back(T value) {
    if (size_ % block_size == 0) blocks_.push_back(std::make_shared<const block>());
    change(size_ / block_size, [&](block& copy) { copy.push_back(std::move(value)); });
    ++size_;
  }

private:
  using block = std::vector<T>;
  static constexpr size_t block_size = 64;

  template <class Change>
  void change(size_t i, Change what) {
    auto copy = std::make_shared<block>(*blocks_[i]);
    what(*copy);
    blocks_[i] = std::move(copy);
  }

  std::vector<std::shared_ptr<const block>> blocks_;
  size_t size_ = 0;
};

} // namespace pessoa
