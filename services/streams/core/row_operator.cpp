#include "services/streams/core/row_operator.hpp"

#include "schema/base/shell_word.hpp"
#include "schema/topic_config.hpp"

#include <algorithm>

namespace pessoa::streams {

namespace {

constexpr size_t row_overhead_bytes = 64; // its time, offset, generation, flags and lengths

bool fits_one_row(std::string_view columns, std::string_view items) {
  return row_overhead_bytes + columns.size() + items.size() <= detail::row_bytes_max;
}

} // namespace

row_operator::row_operator(task_context& context, const detail::row_node& node, store& state)
    : stream_operator(context), node_(node), state_(state) {
  state_.set_type(row_space, row_entry::type());
  state_.set_type(progress_space, row_progress::type());
  load_progress();
  if (!is_rereading()) begin_sweep();
}

// -- records ---

bool row_operator::read(const client::received& record) {
  context_.check_table_key();
  is_first_read_ = !is_rereading() || record.offset >= progress_.read_until;
  has_row_ = false;
  columns_.clear();
  clear_contribution();
  try {
    has_row_ = node_.read(record, columns_) && record.key;
  } catch (const std::exception& e) {
    made_.bad = e.what();
  }
  if (!has_row_) columns_ = made_.bad ? shown_reason(*made_.bad) + '\n' : std::string{};
  if (has_row_ && is_first_read_) contribute({*record.key, columns_});
  if (made_.bad && is_first_read_)
    reject_row(*made_.bad);
  else if (!record.key && is_first_read_)
    context_.count(context_.counts.nulls);
  return record.key.has_value();
}

void row_operator::reject_row(const std::string& reason) {
  try {
    context_.reject_undecodable(reason);
  } catch (task_failure& failure) {
    failure.why.hint += "; or correct or delete the row, and " + pass_version();
    throw;
  }
}

// The reread that follows a seek judges only the latest version of each row.
std::string row_operator::pass_version() const {
  return "pass this version with: "
         + command_for("group seek", context_.options.of->application(), "--topic",
                       context_.stage().inputs.front().topic, "--partition", context_.options.partition,
                       "--to", context_.present.offset + 1);
}

bool row_operator::holds_record(const row_entry& row) const {
  return row.generation == progress_.generation && row.has_columns == has_row_ && row.columns == columns_;
}

void row_operator::store_record(store::slot at, int64_t time) {
  auto& row = row_of(at);
  row.generation = progress_.generation;
  row.has_columns = has_row_;
  // Not an assignment, which would keep the memory of a larger row.
  std::string{columns_}.swap(row.columns);
  at->time = time;
  at->extra = context_.present.offset;
  note_change(at);
}

bool row_operator::defer(store::slot at) {
  auto& row = row_of(at);
  row.must_send = true;
  note_change(at);
  if (!fits_one_row(row.columns, row.items)) return false;
  if (is_first_read_) set_bad(at, made_.bad.has_value(), true);
  return true;
}

// read() has computed it only for a record that it had to judge.
void row_operator::compute_record(std::string_view key) {
  if (has_row_ && !is_first_read_) contribute({key, columns_});
}

// -- contributions ---

void row_operator::clear_contribution() {
  made_.items.clear();
  made_.bad.reset();
}

void row_operator::contribute(const detail::stored_row& row) {
  clear_contribution();
  node_.contribute(row, made_);
  if (!made_.bad) made_.bad = find_fault();
  if (made_.bad) made_.items.clear();
}

bool row_operator::encode_contribution(store::slot at) {
  encode_items(made_.items, items_);
  return fits_one_row(row_of(at).columns, items_);
}

void row_operator::store_contribution(store::slot at, bool was_judged) {
  auto& row = row_of(at);
  set_bad(at, made_.bad.has_value(), was_judged);
  if (!row.has_columns && !row.is_bad) return remove(at);
  if (row.items == items_ && !row.must_send) return;
  std::string{items_}.swap(row.items);
  row.must_send = false;
  note_change(at);
}

// -- rows ---

store::slot row_operator::find_row(std::string_view key) {
  return state_.find(key_.assign(1, row_space).append(key));
}

store::slot row_operator::add_row(std::string_view key) {
  const auto at = state_.insert(key_.assign(1, row_space).append(key));
  at->value = detail::make_box(row_entry{});
  ++progress_.rows;
  return at;
}

void row_operator::set_bad(store::slot at, bool is_bad, bool was_judged) {
  auto& row = row_of(at);
  if (row.is_bad == is_bad) return;
  row.is_bad = is_bad;
  progress_.bad_rows += is_bad ? 1 : -1;
  state_.changed(at);
  if (!is_bad || was_judged) return;
  ++context_.counts.bad_rows;
  context_.counts.last_bad_row = context_.describe(context_.present) + ": " + shown_reason(*made_.bad);
  context_.warnings["bad row"] =
      "a stored row has turned bad, and is left out until it is corrected: " + context_.counts.last_bad_row;
}

// The store takes a changed entry for as large as it was at the last commit.
void row_operator::note_change(store::slot at) {
  const auto& row = row_of(at);
  state_.changed(at);
  context_.state_bytes += row.columns.size() + row.items.size();
}

void row_operator::remove(store::slot at) {
  if (row_of(at).is_bad) --progress_.bad_rows;
  --progress_.rows;
  state_.erase(at);
}

} // namespace pessoa::streams
