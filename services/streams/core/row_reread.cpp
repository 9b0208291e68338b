// Stores a row task's position with each commit, and decides when its rows no longer fit the partition.
#include "services/streams/core/row_operator.hpp"
#include "services/streams/core/statement_tag.hpp"

#include <algorithm>
#include <utility>

namespace pessoa::streams {

void row_operator::load_progress() {
  const auto& tags = context_.options.of->graph.tags;
  if (const auto tag = tags.find(statement_tag); tag != tags.end()) statement_ = tag->second;
  progress_.statement = statement_;
  if (const auto stored = state_.find(std::string(1, progress_space)))
    saved_ = progress_ = *static_cast<const row_progress*>(stored->value.get());
}

std::optional<int64_t> row_operator::save_progress(std::optional<int64_t> position, uint64_t backlog) {
  needs_commit_ = false;
  had_backlog_ = backlog > 0;
  progress_.position = position.value_or(progress_.position);
  if (progress_.position < 0) return std::nullopt;
  progress_.group_offset = progress_.position;
  if (saved_ != progress_) {
    state_.put(std::string(1, progress_space))->value = detail::make_box(progress_);
    saved_ = progress_;
  }
  return progress_.group_offset;
}

row_operator::start row_operator::resume(int64_t group_offset, bool has_missed_deletions,
                                         const std::vector<output_topic>& outputs) {
  const auto known_ids = std::exchange(progress_.output_ids, {});
  const output_topic* new_output = nullptr;
  for (const auto& each : outputs) {
    if (!each.is_restored && known_ids.find(each.id) == std::string::npos) new_output = &each;
    progress_.output_ids += each.id + ' ';
  }
  if (!saved_ && group_offset <= 0) return {group_offset, {}};
  start out;
  if (!saved_)
    out.reread_cause = "it has an offset and no stored rows";
  else if (group_offset != progress_.group_offset)
    out.reread_cause =
        joined("its rows are those up to offset ", progress_.group_offset, ", and the group has ",
               group_offset < 0 ? "no offset" : joined("offset ", group_offset));
  else if (progress_.statement != statement_)
    out.reread_cause = "the statement has changed";
  else if (new_output != nullptr)
    out.reread_cause = "the output topic " + new_output->name + " is new";
  else if (has_missed_deletions)
    out.reread_cause = "it has missed deletions";
  else
    return {progress_.position, {}};
  begin_reread(group_offset);
  return out;
}

void row_operator::begin_reread(int64_t group_offset) {
  const auto read_before = std::max(progress_.position, is_rereading() ? progress_.read_until : 0);
  // Without an offset, the topic may be a new one.
  progress_.read_until = group_offset < 0 ? group_offset : std::max(group_offset, read_before);
  progress_.at = row_progress::step::rereading;
  progress_.position = -1;
  progress_.statement = statement_;
  ++progress_.generation;
  sweep_from_.reset();
}

void row_operator::reached_end() {
  if (!is_rereading()) return;
  progress_.at = row_progress::step::following;
  needs_commit_ = true;
  begin_sweep();
}

} // namespace pessoa::streams
