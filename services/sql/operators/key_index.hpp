// A hash table from bytes to small numbers, its slots. Keys get their slots in the order of their arrival.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace pessoa::sql {

class key_index {
public:
  key_index();
  key_index(key_index&&) noexcept;
  key_index& operator=(key_index&&) noexcept;
  ~key_index();

  // Its slot, and whether it is new.
  std::pair<uint32_t, bool> insert(std::string_view key);
  [[nodiscard]] std::optional<uint32_t> find(std::string_view key) const;

  [[nodiscard]] const std::string& key(uint32_t slot) const { return keys_[slot]; }
  // All slots are below it.
  [[nodiscard]] uint32_t slot_count() const { return static_cast<uint32_t>(keys_.size()); }
  // The slots in the order of their keys.
  [[nodiscard]] std::vector<uint32_t> sorted_slots() const;

  // An estimate of the memory that one key takes.
  static size_t bytes_for(std::string_view key);

private:
  struct table;
  std::unique_ptr<table> table_;
  std::deque<std::string> keys_;
};

// The same with a value for each key. References stay valid.
template <class Value>
class keyed_values {
public:
  std::pair<uint32_t, bool> insert(std::string_view key) {
    const auto added = keys_.insert(key);
    if (added.first == values_.size()) values_.emplace_back();
    return added;
  }
  [[nodiscard]] std::optional<uint32_t> find(std::string_view key) const { return keys_.find(key); }

  Value& operator[](uint32_t slot) { return values_[slot]; }
  [[nodiscard]] const key_index& keys() const { return keys_; }
  [[nodiscard]] const std::string& key(uint32_t slot) const { return keys_.key(slot); }
  static size_t bytes_for(std::string_view key) { return key_index::bytes_for(key) + sizeof(Value); }

  // Calls `visit` with each slot until that returns false: by their keys if `in_order`, and else as they arrived.
  template <class Visitor>
  void for_each_slot(bool in_order, const Visitor& visit) {
    const auto sorted = in_order ? keys_.sorted_slots() : std::vector<uint32_t>{};
    for (uint32_t i = 0; i < keys_.slot_count(); ++i)
      if (!visit(in_order ? sorted[i] : i)) return;
  }

private:
  key_index keys_;
  std::deque<Value> values_;
};

} // namespace pessoa::sql
