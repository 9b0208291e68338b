// Stores a row task's position with each commit, and decides when its rows no longer fit the partition.
#include "services/streams/core/reread_tag.hpp"
#include "services/streams/core/row_operator.hpp"
#include "services/streams/core/statement_tag.hpp"

#include <algorithm>
#include <utility>

namespace pessoa::streams {

void row_operator::load_progress() {
  const auto& tags = context_.options.of->graph.tags;
  if (const auto tag = tags.find(statement_tag); tag != tags.end()) statement_ = tag->second;
  if (const auto tag = tags.find(reread_tag); tag != tags.end()) statement_ += "; " + tag->second;
  progress_.statement = statement_;
  if (const auto stored = state_.find(std::string(1, progress_space)))
    saved_ = progress_ = *static_cast<const row_progress*>(stored->value.get());
}

// While a reread compares, the group's offset stays ahead of it: a worker of an earlier release that took over would
// write all results from there again.
std::optional<int64_t> row_operator::save_progress(std::optional<int64_t> position, uint64_t backlog) {
  needs_commit_ = false;
  had_backlog_ = backlog > 0;
  progress_.position = position.value_or(progress_.position);
  if (progress_.position < 0) return std::nullopt;
  progress_.group_offset = is_rereading() && progress_.compares
                               ? std::max(progress_.position, progress_.read_until)
                               : progress_.position;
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

  const bool was_comparing = is_rereading() && progress_.compares;
  // Another worker may have written results up to a later offset.
  const bool compares =
      !aggregates_
      && (group_offset > progress_.group_offset || (was_comparing && group_offset == progress_.group_offset));
  const auto read_before = std::max(progress_.position, is_rereading() ? progress_.read_until : 0);
  // Without an offset, the topic may be a new one.
  progress_.read_until = compares || group_offset < 0 ? group_offset : std::max(group_offset, read_before);
  progress_.is_first = compares && (!saved_ || (was_comparing && progress_.is_first));
  progress_.compares = compares;
  progress_.lacks_output = false;
  progress_.at = row_progress::step::rereading;
  progress_.position = -1;
  progress_.statement = statement_;
  ++progress_.generation;
  sweep_from_.reset();
  out.adopts_output = compares && group_offset > progress_.group_offset;
  return out;
}

void row_operator::reached_end() {
  if (progress_.at != row_progress::step::rereading) return;
  if (!progress_.compares) return follow_again();
  progress_.at = row_progress::step::comparing;
  needs_commit_ = true;
}

void row_operator::follow_again() {
  progress_.at = row_progress::step::following;
  needs_commit_ = true;
  // With joins, the sweep of the opening is still to be taken.
  if (!joins_) begin_sweep();
}

// -- the comparison with the output ---

void row_operator::compare_with(const client::received& result) {
  const auto at = result.key && result.key->size() <= key_bytes_max ? find_row(*result.key) : store::slot{};
  if (!at) return;
  auto& row = row_of(at);
  if (!row.is_unverified && row.generation == progress_.generation) return;
  clear_contribution();
  if (result.value) made_.items.push_back({{}, std::string{*result.value}});
  encode_items(made_.items, items_);
  row.must_send = stored_bytes(*result.key, row.columns.size(), items_.size(), row.lookups.size())
                  > detail::row_bytes_max;
  row.items = row.must_send ? std::string{} : items_;
  row.has_result = true;
  note_change(at);
}

void row_operator::end_comparison(bool was_complete) {
  progress_.lacks_output = !was_complete;
  follow_again();
}

} // namespace pessoa::streams
