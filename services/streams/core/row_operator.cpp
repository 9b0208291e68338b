#include "services/streams/core/row_operator.hpp"

#include "schema/topic_config.hpp"
#include "services/streams/core/key_sample.hpp"
#include "services/streams/core/remedies.hpp"
#include "services/streams/core/statement_tag.hpp"

#include <algorithm>
#include <tuple>

namespace pessoa::streams {

namespace {

constexpr size_t row_overhead_bytes = 64; // its time, offset, generation, flags and lengths
constexpr const char* too_large_reason = "its row and all that it contributes have more than 1 MiB";

// The reread that follows a seek judges only the latest version of each row.
std::string pass_version(const task_context& context) {
  return joined("pass this version with: pessoa group seek ", context.options.of->application(), " --topic ",
                context.stage().inputs.front().topic, " --partition ", context.options.partition, " --to ",
                context.present.offset + 1);
}

void reject_row(task_context& context, const std::string& reason) {
  try {
    context.reject_undecodable(reason);
  } catch (task_failure& failure) {
    const bool is_sql = context.options.of->graph.tags.contains(statement_tag);
    auto& why = failure.why;
    why = with_remedy_for(is_sql ? remedy_wording::sql : remedy_wording::library, why, {});
    why.hint += "; or correct or delete the row, and " + pass_version(context);
    throw;
  }
}

} // namespace

row_operator::row_operator(task_context& context, const detail::row_node& node, store& state)
    : stream_operator(context), node_(node), state_(state), aggregates_(!context.stage().row_output) {
  state_.set_type(row_space, row_entry::type());
  state_.set_type(progress_space, row_progress::type());
  load_progress();
  if (node_.joins)
    joins_.emplace(node_.joins, context.options.wake);
  else if (!is_rereading())
    begin_sweep();
}

size_t row_operator::stored_bytes(std::string_view key, size_t columns, size_t items, size_t lookups) {
  return row_overhead_bytes + columns + items + lookups
         + lookups / lookup_bytes * (index_prefix_bytes + key.size());
}

store::slot row_operator::find_row(std::string_view key) {
  return state_.find(key_.assign(1, row_space).append(key));
}

// -- computing ---

void row_operator::clear_contribution() {
  made_.items.clear();
  made_.lookups.clear();
  made_.bad.reset();
  made_.is_too_large = false;
}

void row_operator::contribute(const detail::stored_row& row) {
  clear_contribution();
  node_.contribute(row, made_);
  if (!made_.bad && !aggregates_ && made_.items.size() > 1)
    made_.bad = joined("the join gives ", made_.items.size(), " rows, and a table has one for each key");
  for (const auto& item : made_.items)
    if (!made_.bad && item.group.size() > key_bytes_max)
      made_.bad = joined("the key of its group has ", item.group.size(), " bytes, at most ", key_bytes_max);
  if (made_.bad) made_.items.clear();
}

// -- records ---

bool row_operator::read(const client::received& record) {
  is_first_read_ = !is_rereading() || record.offset >= progress_.read_until;
  // While a reread compares, new records are written at once. The group's offset can then pass them.
  is_deferred_ = is_rereading() && !(progress_.compares && is_first_read_);
  has_row_ = false;
  columns_.clear();
  clear_contribution();
  try {
    has_row_ = node_.read(record, columns_) && record.key;
  } catch (const std::exception& e) {
    made_.bad = e.what();
  }
  if (!has_row_) columns_ = made_.bad ? printable(*made_.bad) + '\n' : std::string{};
  is_computed_ = !has_row_ || is_first_read_;
  if (has_row_ && is_computed_) contribute({*record.key, columns_, record.partition, record.offset, true});
  if (made_.bad && is_first_read_)
    reject_row(context_, *made_.bad);
  else if (!record.key && is_first_read_)
    context_.count(context_.counts.nulls);
  return record.key.has_value();
}

void row_operator::push(const element& record, size_t) {
  if (record.key->size() > key_bytes_max) return pass_long_key(record);
  auto at = find_row(*record.key);
  if (!at && !has_row_ && !made_.bad && (aggregates_ || !is_deferred_)) {
    if (!aggregates_) write_result(record);
    return;
  }
  at = store_columns(at, record);
  if (is_deferred_ && defer(at)) return;
  if (!is_computed_)
    contribute({*record.key, columns_, context_.options.partition, context_.present.offset, true});
  replace_contribution(at, &record);
}

void row_operator::pass_long_key(const element& record) {
  const auto size = joined("its key has ", record.key->size(), " bytes, more than ", key_bytes_max);
  if (has_row_ && aggregates_ && !is_first_read_)
    context_.warnings["large row"] =
        "warning: " + context_.describe(context_.present) + ": " + size + ", so it is left out";
  else if (has_row_)
    refuse_size(size);
  if (aggregates_ || (is_deferred_ && progress_.compares)) return;
  if (!is_computed_)
    contribute({*record.key, columns_, context_.options.partition, context_.present.offset, true});
  write_result(record);
}

store::slot row_operator::store_columns(store::slot at, const element& record) {
  if (!at) {
    at = state_.insert(key_.assign(1, row_space).append(*record.key));
    at->value = detail::make_box(row_entry{});
    ++progress_.rows;
    if (has_row_) sample_key(*record.key);
  }
  auto& row = row_of(at);
  // A join's row keeps the latest time of its results, which a revision must exceed.
  const auto latest = aggregates_ || row.generation < 0 ? record.time : std::max(at->time, record.time);
  if (row.generation == progress_.generation && row.has_columns == has_row_ && row.columns == columns_
      && (aggregates_ || latest == at->time))
    return at;
  // The sweep after a reread has not got to this row, and would have told its groups.
  if (row.generation >= 0 && row.generation != progress_.generation && aggregates_) row.must_send = true;
  row.generation = progress_.generation;
  row.has_columns = has_row_;
  // Not an assignment, which would keep the memory of a larger row.
  std::string{columns_}.swap(row.columns);
  at->time = latest;
  at->extra = context_.present.offset;
  note_change(at);
  return at;
}

// Leaves the row to the sweep at the end of the reread. False: it is too large to wait beside its old contribution.
bool row_operator::defer(store::slot at) {
  auto& row = row_of(at);
  row.must_send = !progress_.compares;
  row.is_unverified = progress_.compares;
  if (progress_.compares) {
    row.items.clear();
    row.has_result = false;
  }
  note_change(at);
  if (stored_bytes(key_of(at), row.columns.size(), row.items.size(), row.lookups.size())
      > detail::row_bytes_max)
    return false;
  if (is_first_read_) set_bad(at, made_.bad.has_value(), true);
  return true;
}

// -- differences ---

// `record`: the one that has caused the refresh, if any.
void row_operator::replace_contribution(store::slot at, const element* record) {
  auto& row = row_of(at);
  const auto key = key_of(at);
  encode_items(made_.items, items_);
  encode_lookups(made_.lookups, lookups_);
  bool is_too_large =
      (made_.is_too_large && !made_.bad)
      || stored_bytes(key, row.columns.size(), items_.size(), lookups_.size()) > detail::row_bytes_max;
  // A seek has passed this record, and a later one may correct it.
  if (is_too_large && aggregates_ && record != nullptr && !is_first_read_) {
    clear_contribution();
    items_.clear();
    lookups_.clear();
    made_.bad = too_large_reason;
    row.has_columns = is_too_large = false;
    row.columns = *made_.bad + '\n';
  }
  if (is_too_large) refuse_size(too_large_reason);

  // If the output has gained partitions, readers take the result with the later timestamp.
  if (!aggregates_ && record == nullptr && row.has_result && row.items != items_) ++at->time;
  const auto time = record != nullptr ? record->time : at->time;
  // A query that had no aggregates before has added nothing to any group.
  if (aggregates_ && row.has_result) row.items.clear();
  if (aggregates_)
    send_differences(row.items, items_, row.must_send, time);
  else if (record != nullptr ? !row.is_unverified || !is_deferred_ : needs_result(row))
    write_result(record != nullptr ? *record : element{key, nullptr, time});

  set_bad(at, made_.bad.has_value(), record != nullptr && is_first_read_);
  if (is_too_large || (!row.has_columns && !row.is_bad)) return remove(at);
  if (row.items == items_ && row.lookups == lookups_ && !row.must_send && !row.is_unverified
      && row.has_result != aggregates_)
    return;
  update_index(key, row.lookups, lookups_);
  std::string{items_}.swap(row.items);
  std::string{lookups_}.swap(row.lookups);
  row.must_send = row.is_unverified = false;
  row.has_result = !aggregates_;
  note_change(at);
}

bool row_operator::needs_result(const row_entry& row) const {
  if (row.is_unverified && progress_.lacks_output && !row.has_result) return !progress_.is_first;
  return row.must_send || (row.is_unverified && !progress_.compares) || row.items != items_;
}

void row_operator::write_result(element pattern) {
  const auto value = made_.items.empty() ? std::nullopt : std::optional{std::move(made_.items.front().value)};
  pattern.value = &value;
  forward(output::main, pattern);
}

// Both lists are in the order of their groups.
void row_operator::send_differences(std::string_view before, std::string_view after, bool sends_all,
                                    int64_t time) {
  const auto next_of = [](std::string_view& items) {
    return items.empty() ? group_items{} : take_group(items);
  };
  auto retracted = next_of(before), added = next_of(after);
  while (retracted.count > 0 || added.count > 0) {
    const auto old_group = std::tie(retracted.grouping, retracted.group),
               new_group = std::tie(added.grouping, added.group);
    const bool retracts = retracted.count > 0 && (added.count == 0 || old_group <= new_group);
    const bool adds = added.count > 0 && (retracted.count == 0 || new_group <= old_group);
    if (sends_all || !retracts || !adds || retracted.values != added.values)
      send_change(retracts ? retracted : group_items{}, adds ? added : group_items{}, time);
    if (retracts) retracted = next_of(before);
    if (adds) added = next_of(after);
  }
}

void row_operator::send_change(const group_items& retracted, const group_items& added, int64_t time) {
  const auto& to = retracted.count > 0 ? retracted : added;
  encode_change(retracted, added, change_);
  const auto& repartition = edges(output::main).at(to.grouping);
  repartition.to->push({to.group, &change_, time}, repartition.input);
}

// -- storing ---

// `was_judged`: the policy for bad records has been applied to it.
void row_operator::set_bad(store::slot at, bool is_bad, bool was_judged) {
  auto& row = row_of(at);
  if (row.is_bad == is_bad) return;
  row.is_bad = is_bad;
  progress_.bad_rows += is_bad ? 1 : -1;
  state_.changed(at);
  if (!is_bad || was_judged) return;
  ++context_.counts.bad_rows;
  context_.counts.last_bad_row = context_.describe(context_.present) + ": " + printable(*made_.bad);
  context_.warnings["bad row"] =
      "a stored row has turned bad, and is left out until it or a joined row is corrected: "
      + context_.counts.last_bad_row;
}

void row_operator::update_index(std::string_view key, std::string_view before, std::string_view after) {
  while (!before.empty() || !after.empty()) {
    const auto old_digest = before.substr(0, lookup_bytes), new_digest = after.substr(0, lookup_bytes);
    const bool was_used = !before.empty() && (after.empty() || old_digest <= new_digest);
    const bool is_used = !after.empty() && (before.empty() || new_digest <= old_digest);
    if (was_used) before.remove_prefix(lookup_bytes);
    if (is_used) after.remove_prefix(lookup_bytes);
    if (was_used == is_used) continue;
    key_.assign(1, index_space).append(is_used ? new_digest : old_digest).append(key);
    if (is_used)
      state_.insert(key_);
    else if (const auto entry = state_.find(key_))
      state_.erase(entry);
  }
}

// The store takes a changed entry for as large as it was at the last commit.
void row_operator::note_change(store::slot at) {
  const auto& row = row_of(at);
  state_.changed(at);
  context_.state_bytes += row.columns.size() + row.items.size() + row.lookups.size();
}

void row_operator::remove(store::slot at) {
  update_index(key_of(at), row_of(at).lookups, {});
  if (row_of(at).is_bad) --progress_.bad_rows;
  --progress_.rows;
  if (const auto& sample = context_.options.keys)
    sample->remove(context_.options.stage, key_of(at), context_.options.partition);
  state_.erase(at);
}

// -- warnings ---

void row_operator::sample_key(std::string_view key) {
  const auto& options = context_.options;
  const auto other = options.keys ? options.keys->add(options.stage, key, options.partition) : std::nullopt;
  if (!other) return;
  context_.warnings["split key"] =
      joined("warning: the key ", pessoa::quoted(printable(std::string{key})), " of topic ",
             context_.stage().inputs.front().topic, " has rows in partitions ",
             std::min(*other, options.partition), " and ", std::max(*other, options.partition),
             ", so it counts as two rows; write a tombstone to its old partition, and then the row again to "
             "its new one");
}

void row_operator::refuse_size(const std::string& what) {
  const auto message = context_.describe(context_.present) + ": " + what;
  if (aggregates_)
    throw task_failure{with_remedy(
        ec::message_too_large, message + ", so it cannot be stored",
        joined(node_.joins
                   ? "begin the query with the table that has the many rows, and join the others to it; or "
                   : "",
               "make the row smaller or delete it, and ", pass_version(context_)))};
  context_.warnings["large row"] =
      "warning: " + message + ", so it is not stored, and its result does not follow the joined tables";
}

} // namespace pessoa::streams
