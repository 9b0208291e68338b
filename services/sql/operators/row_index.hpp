// The stored side of a join in a query that ends: rows by key.
#pragma once

#include "services/sql/execution/memory_budget.hpp"
#include "services/sql/operators/key_index.hpp"

#include <boost/container/small_vector.hpp>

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
    std::string row;
    match_count partners = {};
  };

  // `memory` outlives it.
  explicit row_index(memory_budget::account& memory) : memory_(memory) {}

  void add(std::string_view key, std::string_view row);
  // Adds nothing if it has had a row with that key and that `likeness`.
  void add_unless_alike(std::string_view key, std::string_view row, std::string_view likeness);
  // They stay valid until the index changes.
  [[nodiscard]] std::span<entry> find(std::string_view key);
  // Until `visit` returns false.
  void for_each(const std::function<bool(const entry&)>& visit);

  // Orders the rows of each key by their first bytes.
  void sort_by_prefix(size_t bytes);
  void clear();

private:
  memory_budget::account& memory_;
  keyed_values<boost::container::small_vector<entry, 1>> rows_; // most keys have one
  key_index alike_;
  std::string buffer_;
};

} // namespace pessoa::sql
