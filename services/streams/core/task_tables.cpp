// The part of a task that runs and commits the operators of tables.
#include "services/streams/core/task.hpp"

#include <algorithm>

namespace pessoa::streams {

namespace {

// A scan loads entries in groups. With less room, each step would load its group again.
constexpr size_t scan_cache_bytes_min = 4 << 20;

} // namespace

// A step of these operators may load far more than its record has.
void task::trim_between_steps(size_t cache_bytes) {
  for (auto& each : stores_)
    each.trim(std::max(cache_bytes / stores_.size(), scan_cache_bytes_min));
}

// Refreshes and records take turns, so neither holds the other up.
size_t task::run_rows(timestamp wall, const limits& limit) {
  size_t steps = 0;
  while (steps < limit.steps && uncommitted_bytes() < limit.uncommitted_bytes) {
    const auto before = steps;
    context_.original = nullptr;
    intact_ = false;
    if (rows_->refresh_next()) ++steps;
    intact_ = true;
    if (step_rows(wall)) ++steps;
    if (steps == before) break;
    trim_between_steps(limit.cache_bytes);
  }
  return steps;
}

bool task::step_rows(timestamp wall) {
  auto& input = inputs_.front();
  if (input.empty()) {
    if (!input.has_reached_end() || !rows_->is_rereading()) return false;
    rows_->reached_end();
    return true;
  }
  const auto row = input.next_row(wall);
  if (rows_->read(*context_.original)) {
    intact_ = false;
    rows_->push(row, 0);
    intact_ = true;
  }
  input.finish_row(row.time);
  return true;
}

// The batch has the positions of the inputs, and afterwards the offsets to commit.
void task::save_tables(commit_batch& batch) {
  auto& positions = batch.positions;
  batch.tables = tables();
  for (const auto& [input, groups] : groups_)
    groups->save_position(positions[input], inputs_[input].epoch());
  if (rows_ != nullptr) positions.front() = rows_->save_progress(positions.front(), batch.tables.backlog);
}

const group_operator* task::groups_of(size_t input) const {
  for (const auto& [read_by_groups, groups] : groups_)
    if (read_by_groups == input) return groups;
  return nullptr;
}

table_status task::tables() const {
  return rows_ != nullptr ? table_status{rows_->backlog(), rows_->bad_rows()} : table_status{};
}

} // namespace pessoa::streams
