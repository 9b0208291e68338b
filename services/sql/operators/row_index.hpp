// The stored side of a join in a query that ends: rows with their weights, by key.
#pragma once

#include "services/sql/execution/memory_budget.hpp"
#include "services/sql/operators/key_index.hpp"

#include <span>

namespace pessoa::sql {

// The weights of a row's partners on the other side.
struct match_count {
  int64_t matches = 0, failures = 0; // the latter: the condition cannot be computed

  void add(match_count pair, int64_t weight) {
    matches += pair.matches * weight;
    failures += pair.failures * weight;
  }
};

class row_index {
public:
  struct entry {
    int64_t weight = 0;
    match_count partners = {};
    uint32_t key_bytes = 0;
  };

  // `memory` outlives it.
  explicit row_index(memory_budget::account& memory) : memory_(memory) {}

  void add(std::string_view key, std::string_view row);
  // The slots of the rows with that key. They stay valid until the index changes.
  [[nodiscard]] std::span<const uint32_t> find(std::string_view key);

  entry& operator[](uint32_t slot) { return rows_[slot]; }
  [[nodiscard]] std::string_view row(uint32_t slot) {
    return std::string_view{rows_.key(slot)}.substr(rows_[slot].key_bytes);
  }
  // All slots are below it.
  [[nodiscard]] uint32_t slot_count() const { return rows_.keys().slot_count(); }

  // Orders the rows of each key by their first bytes.
  void sort_by_prefix(size_t bytes);
  void clear();

private:
  memory_budget::account& memory_;
  keyed_values<entry> rows_; // by key and row
  keyed_values<std::vector<uint32_t>> keys_;
  std::string buffer_;
};

} // namespace pessoa::sql
