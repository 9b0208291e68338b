#include "services/streams/core/comparing_row_operator.hpp"

#include <algorithm>

namespace pessoa::streams {

// -- the reread ---

void comparing_row_operator::begin_reread(int64_t group_offset) {
  adopts_output_ = group_offset > progress_.group_offset;
  const bool goes_on = compares() && group_offset == progress_.group_offset;
  // A query without joins begins to store its rows when its statement changes, so its earlier results are outdated.
  const bool trusts = node_.joins && (!has_saved_progress() || (compares() && trusts_output()));
  result_row_operator::begin_reread(group_offset);
  if (!adopts_output_ && !goes_on) return;
  progress_.comparison = {.is_on = true, .trusts_output = trusts};
  progress_.read_until = group_offset;
}

// The group's offset stays ahead of the reread: a worker of an earlier release that took over would write all results from
// there again.
int64_t comparing_row_operator::offset_to_commit() const {
  return compares() ? std::max(progress_.position, progress_.read_until) : progress_.position;
}

void comparing_row_operator::push(const element& record, size_t input) {
  if (!compares()) return result_row_operator::push(record, input);
  // The group's offset can then pass new records.
  if (is_first_read_) return write_at_once(record);
  store_unverified(record);
}

// A row that cannot be stored cannot be compared either. A join then keeps its result, and any other query writes it again.
void comparing_row_operator::store_unverified(const element& record) {
  const auto key = *record.key;
  if (key.size() > key_bytes_max) {
    if (!node_.joins) return write_at_once(record);
    if (has_row_) warn_of_size(describe_long_key(key));
    return;
  }
  const auto at = store_row(record);
  auto& row = row_of(at);
  row.is_unverified = true;
  row.must_send = row.has_result = false;
  row.items.clear();
  note_change(at);
  if (fits(key, row.columns.size(), 0, row.lookups.size())) return;
  if (!node_.joins) return write_at_once(record);
  compute_record(key);
  keep_result(at, encode_contribution(at), false);
}

void comparing_row_operator::reached_end() {
  if (!compares()) return result_row_operator::reached_end();
  enter_step(row_progress::step::comparing);
}

// -- the comparison ---

void comparing_row_operator::compare_with(const client::received& result) {
  const auto at = result.key && result.key->size() <= key_bytes_max ? find_row(*result.key) : store::slot{};
  if (!at) return;
  auto& row = row_of(at);
  if (!row.is_unverified && row.generation == progress_.generation) return;
  clear_contribution();
  if (result.value) made_.items.push_back({{}, std::string{*result.value}});
  encode_items(made_.items, items_);
  row.must_send = !fits(*result.key, row.columns.size(), items_.size(), row.lookups.size());
  row.items = row.must_send ? std::string{} : items_;
  row.has_result = true;
  note_change(at);
}

void comparing_row_operator::end_comparison(bool was_complete) {
  progress_.comparison.lacks_output = !was_complete;
  enter_step(row_progress::step::following);
}

bool comparing_row_operator::needs_result(const row_entry& row) const {
  const auto& comparison = progress_.comparison;
  // A reread of the other kind has replaced the one that was to verify it.
  if (row.is_unverified && !comparison.is_on) return true;
  if (row.is_unverified && comparison.lacks_output && !row.has_result) return !comparison.trusts_output;
  return result_row_operator::needs_result(row);
}

} // namespace pessoa::streams
