// The sweep: refreshes all stored rows, one in each step.
#include "services/streams/core/row_operator.hpp"

#include <algorithm>

namespace pessoa::streams {

uint64_t row_operator::backlog() const {
  return (sweep_from_ ? std::max<uint64_t>(unswept_rows_, 1) : 0) + (is_rereading() ? 1 : 0);
}

void row_operator::begin_sweep() {
  sweep_from_.emplace(1, row_space);
  unswept_rows_ = static_cast<uint64_t>(progress_.rows);
}

bool row_operator::refresh_next() {
  if (!sweep_from_) return false;
  const auto at = state_.first_in(*sweep_from_, end_of_prefix({row_space}));
  if (!at) {
    sweep_from_.reset();
    return true;
  }
  sweep_from_->assign(at.key()).push_back('\0');
  if (unswept_rows_ > 0) --unswept_rows_;
  refresh(at);
  return true;
}

void row_operator::refresh(store::slot at) {
  auto& row = row_of(at);
  context_.present = {0, at->extra};
  clear_contribution();
  // The latest reread has not seen it, so it was deleted.
  if (row.generation != progress_.generation)
    row.has_columns = false;
  else if (row.has_columns)
    contribute({key_of(at), row.columns});
  else if (!row.columns.empty())
    made_.bad = row.columns.substr(0, row.columns.size() - 1);
  replace_contribution(at, at->time, false);
}

} // namespace pessoa::streams
