#include "services/sql/execution/result_grid.hpp"

#include "services/sql/execution/result_row.hpp"
#include "services/sql/values/value_codec.hpp"

namespace pessoa::sql {

result_grid::result_grid(const plan& of, memory_budget& memory, std::string remedy)
    : plan_(of), memory_(memory.open("the rows of the output", std::move(remedy))) {}

void result_grid::add(values result) {
  buffer_.clear();
  for (auto& [name, cell] : name_columns(plan_, std::move(result))) {
    const auto [at, is_new] = positions_.try_emplace(std::move(name), positions_.size());
    if (is_new) memory_.grow(2 * (tree_node_bytes + sizeof *at + heap_bytes(at->first)));
    append_integer(buffer_, static_cast<int64_t>(at->second));
    append_value(buffer_, cell);
  }
  memory_.grow(sizeof(std::string) + heap_bytes(rows_.emplace_back(buffer_)));
}

std::vector<std::string> result_grid::columns() const {
  std::vector<std::string> out(positions_.size());
  for (const auto& [name, position] : positions_)
    out[position] = name;
  for (const auto& each : plan_.columns)
    if (rows_.empty() && !each.is_star) out.push_back(each.name);
  return out;
}

values result_grid::row_at(size_t index) const {
  values out(positions_.size());
  for (std::string_view bytes = rows_[index]; !bytes.empty();) {
    const auto position = static_cast<size_t>(take_integer(bytes));
    out[position] = take_value(bytes);
  }
  return out;
}

} // namespace pessoa::sql
