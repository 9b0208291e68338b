// Refreshes stored rows, one in each step: all of them in a sweep, and those that have looked up a changed key in a revision.
#include "services/streams/core/row_operator.hpp"

#include <algorithm>
#include <utility>

namespace pessoa::streams {

std::optional<std::unique_lock<std::mutex>> row_operator::begin_work() {
  if (!joins_) return std::unique_lock<std::mutex>{};
  auto held = joins_->use_tables();
  if (!held.owns_lock()) return std::nullopt;
  if (context_.options.partition == 0) count_bad_joined_rows();
  return held;
}

// Every worker has the joined tables whole, so only one task counts their rows.
void row_operator::count_bad_joined_rows() {
  const auto before = std::exchange(bad_joined_rows_, node_.joins->missing_rows());
  if (bad_joined_rows_ != before) needs_commit_ = true;
  if (bad_joined_rows_ > before) context_.counts.last_bad_row = shown_reason(node_.joins->missing_cause());
}

bool row_operator::refresh_next(timestamp) {
  if (is_rereading()) return false;
  // A sweep that has begun ends first. Otherwise frequent sweeps would never get to the last rows.
  if (!sweep_from_ && joins_ && joins_->take_sweep()) begin_sweep();
  sweeps_first_ = !sweeps_first_;
  return sweeps_first_ ? sweep_next() || revise_next() : revise_next() || sweep_next();
}

uint64_t row_operator::backlog() const {
  return (joins_ ? joins_->backlog() : 0) + (sweep_from_ ? std::max<uint64_t>(unswept_rows_, 1) : 0)
         + (revise_from_ ? 1 : 0) + (is_rereading() ? 1 : 0);
}

void row_operator::begin_sweep() {
  sweep_from_.emplace(1, row_space);
  unswept_rows_ = static_cast<uint64_t>(progress_.rows);
}

bool row_operator::sweep_next() {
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

bool row_operator::revise_next() {
  if (!revise_from_) {
    const auto digest = joins_ ? joins_->take_key() : std::nullopt;
    if (!digest) return false;
    append_sortable(revise_from_.emplace(1, index_space), static_cast<int64_t>(*digest));
    revise_until_ = end_of_prefix(*revise_from_);
  }
  const auto entry = state_.first_in(*revise_from_, revise_until_);
  if (!entry) {
    revise_from_.reset();
    return true;
  }
  revise_from_->assign(entry.key()).push_back('\0');
  if (const auto at = find_row(std::string_view{entry.key()}.substr(index_prefix_bytes))) refresh(at);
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
    contribute({key_of(at), row.columns, context_.options.partition, at->extra});
  else if (!row.columns.empty())
    made_.bad = row.columns.substr(0, row.columns.size() - 1);
  send_refreshed(at);
}

} // namespace pessoa::streams
