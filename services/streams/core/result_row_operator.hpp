// The rows of a table without aggregates. Each record writes its row's result or a tombstone, and any other refresh writes
// only a result that has changed.
#pragma once

#include "services/streams/core/row_operator.hpp"

namespace pessoa::streams {

class result_row_operator : public row_operator {
public:
  void push(const element& record, size_t input) override;

protected:
  result_row_operator(task_context& context, const detail::row_node& node, store& state)
      : row_operator(context, node, state) {}

  // Whether a refresh must write the result in `items_`.
  [[nodiscard]] virtual bool needs_result(const row_entry& row) const;

  // Stores the record, and writes its result without waiting for a sweep.
  void write_at_once(const element& record);
  // Only the record's columns. Requires: its key is not too long.
  store::slot store_row(const element& record);
  // Writes the result in `made_`, with the key, time and headers of `pattern`.
  void write_result(element pattern);
  // Stores that result, or removes a row that is too large for it. `can_store` is the outcome of encode_contribution().
  void keep_result(store::slot at, bool can_store, bool was_judged);
  void warn_of_size(const std::string& what);

private:
  [[nodiscard]] std::optional<std::string> find_fault() const override;
  void send_refreshed(store::slot at) override;
};

} // namespace pessoa::streams
