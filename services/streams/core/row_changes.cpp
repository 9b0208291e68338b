// Sends the groups the difference between a row's stored contribution and its new one.
#include "services/streams/core/row_operator.hpp"

#include <tuple>

namespace pessoa::streams {

namespace {

constexpr const char* too_large_reason = "its row and all that it contributes have more than 1 MiB";

} // namespace

void row_operator::push(const element& record, size_t) {
  const auto key = *record.key;
  if (key.size() > key_bytes_max) return pass_long_key(key);
  auto at = find_row(key);
  if (!at && is_deletion()) return;
  if (!at) at = add_row(key);
  auto& row = row_of(at);
  if (!holds_record(row)) {
    // The sweep after a reread has not got to this row, and would have told its groups.
    if (row.generation >= 0 && row.generation != progress_.generation) row.must_send = true;
    store_record(at, record.time);
  }
  if (is_rereading() && defer(at)) return;
  compute_record(key);
  if (!is_first_read_ && !encode_contribution(at)) leave_out_large_version(row);
  replace_contribution(at, record.time, is_first_read_);
}

// -- limits ---

std::optional<std::string> row_operator::find_fault() const {
  for (const auto& item : made_.items)
    if (item.group.size() > key_bytes_max)
      return joined("the key of its group has ", item.group.size(), " bytes, at most ", key_bytes_max);
  return std::nullopt;
}

void row_operator::pass_long_key(std::string_view key) {
  if (!has_row_) return;
  const auto what = joined("its key has ", key.size(), " bytes, more than ", key_bytes_max);
  if (is_first_read_) refuse_size(what);
  context_.warnings["large row"] =
      joined("warning: ", context_.describe(context_.present), ": ", what, ", so it is left out");
}

// A seek has passed this record, and a later one may correct it.
void row_operator::leave_out_large_version(row_entry& row) {
  clear_contribution();
  made_.bad = too_large_reason;
  row.has_columns = false;
  row.columns = *made_.bad + '\n';
}

void row_operator::refuse_size(const std::string& what) const {
  throw task_failure{with_remedy(
      ec::message_too_large, context_.describe(context_.present) + ": " + what + ", so it cannot be stored",
      "make the row smaller or delete it, and " + pass_version())};
}

// -- differences ---

void row_operator::replace_contribution(store::slot at, int64_t time, bool was_judged) {
  auto& row = row_of(at);
  if (!encode_contribution(at)) refuse_size(too_large_reason);
  send_differences(row.items, items_, row.must_send, time);
  store_contribution(at, was_judged);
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

} // namespace pessoa::streams
