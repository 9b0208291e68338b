#include "services/streams/core/result_row_operator.hpp"

#include <algorithm>
#include <utility>

namespace pessoa::streams {

void result_row_operator::push(const element& record, size_t) {
  if (is_rereading() && record.key->size() <= key_bytes_max && defer(store_row(record))) return;
  write_at_once(record);
}

void result_row_operator::write_at_once(const element& record) {
  const auto key = *record.key;
  const bool has_long_key = key.size() > key_bytes_max;
  if (has_long_key && has_row_) warn_of_size(describe_long_key(key));
  if (has_long_key || (is_deletion() && !find_row(key))) {
    compute_record(key);
    return write_result(record);
  }
  const auto at = store_row(record);
  compute_record(key);
  const bool can_store = encode_contribution(at);
  write_result(record);
  keep_result(at, can_store, is_first_read_);
}

// A row keeps the latest time of its results, which a revision must exceed.
store::slot result_row_operator::store_row(const element& record) {
  auto at = find_row(*record.key);
  if (!at) at = add_row(*record.key);
  const auto latest = row_of(at).generation < 0 ? record.time : std::max(at->time, record.time);
  if (!holds_record(row_of(at)) || latest != at->time) store_record(at, latest);
  return at;
}

void result_row_operator::send_refreshed(store::slot at) {
  const auto& row = row_of(at);
  const bool can_store = encode_contribution(at);
  // Where records are merged by time, the result with the later timestamp wins.
  if (row.has_result && row.items != items_) ++at->time;
  if (needs_result(row)) write_result({key_of(at), nullptr, at->time});
  keep_result(at, can_store, false);
}

bool result_row_operator::needs_result(const row_entry& row) const {
  return row.must_send || row.items != items_;
}

void result_row_operator::write_result(element pattern) {
  const auto value = made_.items.empty() ? std::nullopt : std::optional{std::move(made_.items.front().value)};
  pattern.value = &value;
  forward(output::main, pattern);
}

void result_row_operator::keep_result(store::slot at, bool can_store, bool was_judged) {
  if (can_store) return store_contribution(at, true, was_judged);
  warn_of_size(too_large_reason);
  set_bad(at, made_.bad.has_value(), was_judged);
  remove(at);
}

// -- limits ---

std::optional<std::string> result_row_operator::find_fault() const {
  if (made_.items.size() <= 1) return std::nullopt;
  return joined("the join gives ", made_.items.size(), " rows, and a table has one for each key");
}

void result_row_operator::warn_of_size(const std::string& what) {
  context_.warnings["large row"] = joined(
      "warning: ", context_.describe(context_.present), ": ", what, ", so it is not stored, and its result ",
      node_.joins ? "does not follow the joined tables" : "stays if the query misses its deletion");
}

} // namespace pessoa::streams
