// Counts the records that do not fit their topic's description, in a column that the query names.
#pragma once

#include "pessoa/record.hpp"
#include "services/sql/planner/plan.hpp"

#include <unordered_map>

namespace pessoa::sql {

class misfit_count {
public:
  // `of` outlives it.
  misfit_count(const plan& of, size_t source);

  void add(const client::received& record, const values& columns) {
    if (!slots_.empty()) check(record, columns);
  }
  // A query that ends counts only the present rows of a table.
  void remove(std::string_view key);
  // The count, if it has changed. Before the end, only a continuous query tells it, whenever it has grown tenfold.
  std::optional<std::string> take_warning(bool at_end);

private:
  struct misfit {
    int32_t partition = 0;
    int64_t offset = 0;
    size_t slot = 0;
    std::string cell; // for a message
  };

  void check(const client::received& record, const values& columns);

  const source_plan& source_;
  bool ends_;
  std::vector<size_t> slots_;
  uint64_t count_ = 0, told_ = 0;
  std::optional<misfit> first_;
  std::unordered_map<size_t, misfit>
      rows_; // by the hash of their keys; instead of the count, in such a table
};

} // namespace pessoa::sql
