#include "services/streams/core/group_operator.hpp"

#include "pessoa/streams/erasure.hpp"
#include "schema/base/shell_word.hpp"
#include "services/streams/core/row_format.hpp"

#include <algorithm>

namespace pessoa::streams {

namespace {

constexpr char group_space = 'v', record_key_space = 'k', entry_space = 'e';
constexpr std::string_view group_position_key = "p", withdrawn_count_key = "w", group_epoch_key = "l";

// A group's `extra` is its number of items, above these flags.
constexpr int64_t has_result_flag = 1, has_own_key_flag = 2, is_withdrawn_flag = 4, group_flags_end = 8;

std::string& text_of(store::slot at) { return *static_cast<std::string*>(at->value.get()); }

} // namespace

group_operator::group_operator(task_context& context, const detail::group_node& node, store& state)
    : stream_operator(context), node_(node), state_(state), tombstone_(node.tombstone()) {
  state_.set_type(group_space, node.type);
  state_.set_type(record_key_space, detail::state_type_of<std::string>());
  state_.set_type(entry_space, detail::state_type_of<std::string>());
  if (const auto stored = state_.find(group_position_key)) {
    position_ = stored->time;
    applied_end_ = stored->extra;
  }
  if (const auto stored = state_.find(group_epoch_key)) epoch_ = static_cast<int32_t>(stored->extra);
  if (const auto stored = state_.find(withdrawn_count_key)) withdrawn_ = stored->extra;
}

// -- changes ---

void group_operator::push(const element& change, size_t) {
  group_ = *change.key;
  applied_end_ = context_.present.offset + 1;
  has_applied_ = true;
  const auto group = state_.put(key_in(group_space));
  if (!group->value) group->value = node_.initial();
  const auto flags = group->extra % group_flags_end;
  const auto items =
      group->extra / group_flags_end + apply(group->value.get(), detail::as<std::string>(change.value));
  if (items < 0)
    throw task_failure{with_remedy(
        ec::invalid_record, context_.describe(context_.present) + ": it retracts a row that its group lacks",
        "let only the application write to its internal topics, and start over with: "
            + command_for("streams reset", context_.options.of->application(), "--yes"))};
  const auto time = group->time = std::max(group->time, change.time);

  const bool exists = items > 0 || node_.keeps_empty_group;
  result_.key = group_;
  result_.value.reset();
  result_.withdrawn.reset();
  if (exists) node_.result(group->value.get(), *this, result_);
  if (result_.withdrawn) result_.value.reset();
  const bool has_own_key =
      replace_record_key((flags & has_result_flag) != 0, (flags & has_own_key_flag) != 0, time);
  if (result_.value) forward(output::main, {result_.key, result_.value.get(), time});

  if (const bool is_withdrawn = result_.withdrawn.has_value();
      is_withdrawn != ((flags & is_withdrawn_flag) != 0)) {
    state_.put(withdrawn_count_key)->extra = withdrawn_ += is_withdrawn ? 1 : -1;
    if (is_withdrawn) {
      ++context_.counts.withdrawn_results;
      context_.counts.last_withdrawal = shown_reason(*result_.withdrawn);
      context_.warnings["withdrawn result"] =
          "a result cannot be computed, and is withdrawn until its group changes: "
          + context_.counts.last_withdrawal;
    }
  }
  group->extra = items * group_flags_end + (result_.value ? has_result_flag : 0)
                 + (has_own_key ? has_own_key_flag : 0) + (result_.withdrawn ? is_withdrawn_flag : 0);
  if (!exists) state_.erase(group);
}

// Returns by how many items the group has grown.
int64_t group_operator::apply(void* state, std::string_view change) {
  const auto retractions = take_number(change);
  for (int64_t i = 0; i < retractions; ++i)
    node_.subtract(state, take_sized(change), *this);
  int64_t additions = 0;
  for (; !change.empty(); ++additions)
    node_.add(state, take_sized(change), *this);
  return additions - retractions;
}

// Deletes the former result unless the new one replaces it. Returns whether a record key is stored now, which it is only
// if it differs from the group's key.
bool group_operator::replace_record_key(bool had_result, bool had_own_key, int64_t time) {
  const auto stored = had_own_key ? state_.find(key_in(record_key_space)) : store::slot{};
  const auto former = stored ? std::string_view{text_of(stored)} : group_;
  const bool keeps_key = had_result && result_.value && former == result_.key;
  if (keeps_key) return had_own_key;
  if (had_result) forward(output::main, {former, tombstone_.get(), time});
  if (result_.value && result_.key != group_) {
    state_.put(key_in(record_key_space))->value = detail::make_box(result_.key);
    return true;
  }
  if (stored) state_.erase(stored);
  return false;
}

const std::string& group_operator::key_in(char space) { return key_.assign(1, space).append(group_); }

// -- entries ---

const std::string& group_operator::entry_key(std::string_view key) {
  begin_key(key_, entry_space, group_);
  return key_.append(key);
}

std::optional<std::string_view> group_operator::get(std::string_view key) {
  const auto at = state_.find(entry_key(key));
  if (!at) return std::nullopt;
  return text_of(at);
}

void group_operator::put(std::string_view key, std::string_view value) {
  // `value` may be a view of the entry itself.
  auto copy = detail::make_box(std::string{value});
  context_.state_bytes += value.size();
  state_.put(entry_key(key))->value = std::move(copy);
}

void group_operator::erase(std::string_view key) {
  if (const auto at = state_.find(entry_key(key))) state_.erase(at);
}

std::optional<detail::group_entries::entry> group_operator::first(std::string_view prefix,
                                                                  std::string_view from) {
  const auto until = end_of_prefix(entry_key(prefix));
  const auto at = state_.first_in(entry_key(std::max(prefix, from)), until);
  if (!at) return std::nullopt;
  return entry{std::string_view{at.key()}.substr(key_prefix_bytes + group_.size()), text_of(at)};
}

// -- the position ---

void group_operator::save_position(std::optional<int64_t> position, int32_t epoch) {
  if (!position || (*position == position_ && !has_applied_)) return;
  if (epoch != epoch_) state_.put(group_epoch_key)->extra = epoch_ = epoch;
  const auto stored = state_.put(group_position_key);
  stored->time = position_ = *position;
  stored->extra = applied_end_;
  has_applied_ = false;
}

// Only markers lie between the last change and the position. A restored log may lack them.
int64_t group_operator::corrected_offset(int64_t group_offset) const {
  return position_ < 0 || (group_offset >= applied_end_ && group_offset <= position_) ? group_offset
                                                                                      : position_;
}

} // namespace pessoa::streams
