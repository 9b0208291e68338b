#include "persistence/log/producer_state.hpp"

namespace pessoa::persistence {

// -- the table ---

producer_table producer_state::table() const {
  mutex_lock lock{mutex_};
  return table_;
}

size_t producer_state::size() const {
  mutex_lock lock{mutex_};
  return table_.size() + table_.transactions().entries().size() + table_.transactions().aborted().size() / 8;
}

offset producer_state::find_aborted(offset from, offset end, std::vector<aborted_range>& out) const {
  mutex_lock lock{mutex_};
  table_.transactions().find_aborted(from, end, out);
  return table_.transactions().aborted_from();
}

transaction_table producer_state::transactions() const {
  mutex_lock lock{mutex_};
  return table_.transactions();
}

std::optional<offset> producer_state::oldest_open() const {
  mutex_lock lock{mutex_};
  return table_.transactions().oldest_open();
}

void producer_state::set_transactions(transaction_table table) {
  mutex_lock lock{mutex_};
  table_.transactions() = std::move(table);
}

void producer_state::forget_aborted_below(offset end) {
  mutex_lock lock{mutex_};
  table_.transactions().forget_aborted_below(end);
}

std::vector<uint8_t> producer_state::encode() const {
  mutex_lock lock{mutex_};
  return table_.encode();
}

void producer_state::restore(replayed_producers replayed) {
  lag_ = replayed.lag;
  mutex_lock lock{mutex_};
  table_ = std::move(replayed.table);
}

void producer_state::apply(std::span<const frame_view> written) {
  mutex_lock lock{mutex_};
  for (auto& view : written) {
    table_.apply(view.batch, view.header.append_time, view.marker);
    lag_.add(view.header);
  }
}

void producer_state::expire(timestamp now, const log_settings& settings) {
  auto limits = producer_expiry::after(settings.producer_expiry_ms);
  mutex_lock lock{mutex_};
  table_.expire(now, limits, settings.producers_max);
}

void producer_state::clear() {
  mutex_lock lock{mutex_};
  table_ = {};
}

// -- snapshots ---

// Weighs what a start would have to read against writing the table. The threshold differs by partition, so
// that logs which grow at the same rate do not write their snapshots at once.
bool producer_state::snapshot_is_due(const log_settings& settings, partition_id partition) const {
  constexpr uint64_t entry_bytes = 200;
  auto allowed = settings.producer_snapshot_bytes;
  allowed -= static_cast<uint64_t>(partition.value()) * 7 % 16 * (allowed / 32);
  return lag_.replay_bytes >= allowed && lag_.written_bytes >= size() * 32 * entry_bytes;
}

// With an older snapshot a start would accept a duplicate as new, and reject the next batch as out of order.
bool producer_state::needs_segments_below(offset first_base) const {
  return durable_snapshot_end_ < first_base && size() > 0;
}

bool producer_state::needs_durable_snapshot(offset first_base) const {
  bool frames_gone = first_base > offset{0};
  return frames_gone && durable_snapshot_end_ == offset{0};
}

bool producer_state::can_defer_snapshot(offset first_base, offset log_end) const {
  return !needs_durable_snapshot(first_base) && log_end != durable_snapshot_end_;
}

result<void> producer_state::defer_snapshot(offset first_base, offset log_end) {
  if (!can_defer_snapshot(first_base, log_end)) return save_snapshot(first_base, log_end, false);
  deferred_snapshot newest{log_end, durable_snapshot_end_, encode()};
  lag_ = {log_end};
  const mutex_lock lock{deferred_mutex_};
  deferred_ = std::move(newest);
  return {};
}

void producer_state::write_deferred_snapshot() {
  const mutex_lock writing{writing_mutex_};
  std::optional<deferred_snapshot> due;
  {
    const mutex_lock lock{deferred_mutex_};
    due.swap(deferred_);
  }
  // A failure only makes the next start slower.
  if (due) static_cast<void>(snapshots_.write(due->end, due->table, false, due->kept));
}

result<void> producer_state::save_snapshot(offset first_base, offset log_end, bool durable) {
  write_deferred_snapshot();
  durable = durable || needs_durable_snapshot(first_base);
  if (log_end != durable_snapshot_end_) // else it exists, and replacing it would risk it
    PESSOA_CHECK(snapshots_.write(log_end, encode(), durable, durable_snapshot_end_));
  lag_ = {log_end};
  if (durable) durable_snapshot_end_ = log_end;
  return {};
}

result<void> producer_state::save_snapshot_ahead(offset at, const producer_table& table) {
  write_deferred_snapshot();
  return snapshots_.write(at, table.encode(), true, durable_snapshot_end_);
}

result<void> producer_state::drop_snapshots_above(offset end) {
  write_deferred_snapshot(); // or it would appear later, with the producers of removed batches
  if (durable_snapshot_end_ > end) durable_snapshot_end_ = offset{0};
  return snapshots_.remove_above(end);
}

} // namespace pessoa::persistence
