#include "services/streams/core/group_operator.hpp"

#include "pessoa/streams/erasure.hpp"
#include "schema/base/shell_word.hpp"
#include "services/streams/core/row_format.hpp"

#include <algorithm>

namespace pessoa::streams {

namespace {

constexpr char group_space = 'v';
constexpr std::string_view group_position_key = "p", group_epoch_key = "l";

// A group's `extra` is its number of items, above three bits for flags.
constexpr int64_t has_result_flag = 1, group_flags_end = 8;

} // namespace

group_operator::group_operator(task_context& context, const detail::group_node& node, store& state)
    : stream_operator(context), node_(node), state_(state), tombstone_(node.tombstone()) {
  state_.set_type(group_space, node.type);
  if (const auto stored = state_.find(group_position_key)) {
    position_ = stored->time;
    applied_end_ = stored->extra;
  }
  if (const auto stored = state_.find(group_epoch_key)) epoch_ = static_cast<int32_t>(stored->extra);
}

// -- changes ---

void group_operator::push(const element& change, size_t) {
  applied_end_ = context_.present.offset + 1;
  has_applied_ = true;
  const auto group = state_.put(key_.assign(1, group_space).append(*change.key));
  if (!group->value) group->value = node_.initial();
  const bool had_result = (group->extra & has_result_flag) != 0;
  const auto items =
      group->extra / group_flags_end + apply(group->value.get(), detail::as<std::string>(change.value));
  if (items < 0)
    throw task_failure{with_remedy(
        ec::invalid_record, context_.describe(context_.present) + ": it retracts a row that its group lacks",
        "let only the application write to its internal topics, and start over with: "
            + command_for("streams reset", context_.options.of->application(), "--yes"))};
  const auto time = group->time = std::max(group->time, change.time);

  if (items == 0) {
    if (had_result) forward(output::main, {change.key, tombstone_.get(), time});
    return state_.erase(group);
  }
  const auto total = node_.result(group->value.get());
  forward(output::main, {change.key, total.get(), time});
  group->extra = items * group_flags_end + has_result_flag;
}

// Returns by how many items the group has grown.
int64_t group_operator::apply(void* state, std::string_view change) {
  const auto retractions = take_number(change);
  for (int64_t i = 0; i < retractions; ++i)
    node_.subtract(state, take_sized(change));
  int64_t additions = 0;
  for (; !change.empty(); ++additions)
    node_.add(state, take_sized(change));
  return additions - retractions;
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
