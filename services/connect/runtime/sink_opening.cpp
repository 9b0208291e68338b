// Finds where a sink's task goes on, and checks that the destination fits that position.
#include "client/core/offset_notes.hpp"
#include "client/rpc/place_questions.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/shell_word.hpp"
#include "services/connect/runtime/appending_sink.hpp"
#include "services/connect/runtime/comparing_sink.hpp"
#include "services/connect/runtime/lost_input.hpp"
#include "services/connect/runtime/replaced_input.hpp"
#include "services/connect/runtime/restored_topics.hpp"
#include "services/connect/runtime/resuming_sink.hpp"
#include "services/connect/runtime/sink_session.hpp"

#include <charconv>

namespace pessoa::connect {

namespace {

// So many equal records show that a destination and a partition have one history, also if some values repeat.
constexpr size_t compared_records_min = 100;

} // namespace

routine<void> sink_runner::open(session& at) {
  PESSOA_AWAIT_TRY(auto topic, find_topic(context_.cluster, at_.topic));
  at.topic = topic.id;
  at.mark_key = joined(deletion_mark_prefix, topic.info.id, '/', at_.partition);
  PESSOA_AWAIT_TRY(const auto group_offset, find_group_offset(at));
  PESSOA_AWAIT_CHECK(open_conversion(at, topic.info));
  at.partition = std::make_shared<sink_partition>(
      sink_partition{as_sinks_know(std::move(topic.info)), at_.partition, group_offset});
  at.staging = staging_;
  if (topic_staging_) {
    PESSOA_AWAIT_TRY(at.generation, topic_staging_->join(at.partition->topic, at_.partition));
  }
  bool resumes = false;
  if (dynamic_cast<resuming_sink*>(share_->destination.get()) != nullptr) {
    PESSOA_AWAIT_TRY(resumes, has_passed_records(at.partition->topic));
  }
  const auto events = std::make_shared<sink_events>();
  auto opening = with_events(share_->destination, events, [partition = at.partition, resumes](sink& to) {
    if (auto* resuming = dynamic_cast<resuming_sink*>(&to)) resuming->set_resumes(resumes);
    return to.open(*partition);
  });
  PESSOA_AWAIT(const auto opened, context_.call<std::optional<int64_t>>(opening));
  take_filtered(*events, 0);
  context_.report(*events);
  PESSOA_CO_TRY(const auto stored, opened);
  PESSOA_AWAIT_CHECK(judge_replaced_input(context_, share_, at.partition));
  if (context_.of().selection) PESSOA_AWAIT_CHECK(open_selection(at));
  at.from = at.next = stored.value_or(group_offset);
  const bool starts_over = topic_staging_ && !stored; // the destination is new, whatever the group has read
  if (starts_over) {
    PESSOA_AWAIT_TRY(const auto log_start, find_log_start());
    at.from = at.next = log_start;
    at.epoch = -1;
    at.deletions = client::deletion_watch::resume(std::nullopt);
  }
  PESSOA_AWAIT_CHECK(check_position(at, stored.has_value()));
  if (steps_) at.generation = steps_->join(at.partition->topic, at_, at.from);
  if (staging_) {
    PESSOA_CO_CHECK(staging_->check(at.generation));
    staging_->note_opened(at_, at.from);
    if (topic_staging_ && gate() != nullptr) gate()->join(at.partition->topic, at_, at.from);
    at.group_offset = staging_->durable_offset(at_);
    at.renew_offset_at = context_.cluster.now() + offset_renewal_interval;
  }
  if (starts_over) {
    at.has_foreign_offset = false;
  } else if (at.has_foreign_offset) {
    if (!stored) at.deletions.note_move(1, at.from); // it is only known to have read a record
  } else if (at.from < group_offset) {
    at.deletions.note_move(group_offset, at.from); // the destination was set back
  }
  if (at.from != group_offset) PESSOA_AWAIT_CHECK(commit(at, at.from));
  at.reader.emplace(context_.cluster, at_, at.topic, at.position());
  co_return result<void>{};
}

routine<void> sink_runner::open_conversion(session& at, client::topic_info& topic) {
  if (!context_.of().conversion) co_return result<void>{};
  const std::function<result<input_form>()> ask = [conversion = context_.of().conversion, topic] {
    return conversion->open_input(topic);
  };
  PESSOA_AWAIT_TRY(at.form, context_.call<input_form>(ask));
  at.form.apply_to(topic);
  co_return result<void>{};
}

routine<void> sink_runner::open_selection(session& at) {
  const std::function<result<void>()> open_input = [selection = context_.of().selection,
                                                    to = share_->destination,
                                                    partition = at.partition]() -> result<void> {
    PESSOA_TRY(const auto emptying, to->how_to_empty(*partition));
    return selection->open_input(partition->topic, !emptying.empty());
  };
  PESSOA_AWAIT_CHECK(context_.call<void>(open_input));
  co_return result<void>{};
}

// The destination is ahead of the group both after a crash and after a return to older disks. Only in the latter case is it
// also beyond the end of the committed epoch, because a node that starts again leads in a new one.
routine<void> sink_runner::check_position(session& at, bool is_stored) {
  const auto& partition = *at.partition;
  const bool has_epoch = at.epoch >= 0;
  if (at.from > partition.group_offset) {
    if (partition.topic_id_at(at.from - 1) != partition.topic.id) {
      at.epoch = -1; // find_origin_offset() has checked the records of an origin
    } else if (!has_epoch) {
      PESSOA_AWAIT_TRY(at.epoch, infer_epoch(at));
    }
  }
  PESSOA_AWAIT_TRY(const auto epoch_end, find_truncation(at.from, at.epoch));
  const auto verdict = client::check_position(at.position(), {.epoch_end = epoch_end});
  if (verdict.is != client::position_fate::truncated) co_return result<void>{};
  const auto first = verdict.from;
  const auto seek = [this](const auto& to) {
    return "stop the sink and run: "
           + command_for("group seek", context_.cluster.config().group, "--topic", at_.topic, "--partition",
                         at_.partition, "--to", to);
  };
  const auto message = describe_truncation(at_, verdict, has_epoch);
  if (!is_stored) co_return blocked(message, joined("to write those too, ", seek(first)));
  co_return blocked(message,
                    joined("set the destination back to offset ", first,
                           " or before (move the later objects away, or lower next_offset), or wait until "
                           "the partition has offset ",
                           at.from - 1, " and make sure that the destination has all those records (",
                           cited(command_for("consume", at_.topic, "-p", at_.partition, "-o", first)),
                           "); then ", seek("start")));
}

routine<std::optional<int64_t>> sink_runner::find_truncation(int64_t position, int32_t epoch) {
  const auto ask = [where = at_, position, epoch](client::engine& core) {
    return client::find_truncation(core, where, position, epoch);
  };
  PESSOA_AWAIT(auto first, context_.cluster.call<std::optional<int64_t>>(ask));
  co_return first;
}

// For a destination that is ahead of a group without an epoch, as after a reset or after a crash of release 0.3: the
// latest epoch whose records the destination is known to have. Epoch 0 never follows a loss.
routine<int32_t> sink_runner::infer_epoch(session& at) {
  PESSOA_AWAIT_TRY(const auto first, find_truncation(at.from, 0));
  if (!first) co_return 0;
  const auto ask_range = [where = at_](client::engine& core) {
    return client::find_places(core, {{where, client::at_start{}}, {where, client::at_end{}}});
  };
  PESSOA_AWAIT_TRY(const auto range, context_.cluster.call<std::vector<client::place_found>>(ask_range));
  const auto& end = range.back();
  if (end.offset.value_or(0) < at.from) co_return 0;
  PESSOA_AWAIT_TRY(const auto is_equal, has_written_log(at, *first, range.front().offset.value_or(0)));
  if (is_equal.value_or(false)) co_return end.epoch;
  // Expressions and schemas may give other results than when the records were written.
  if (is_equal.has_value() && !context_.of().transform && !at.form.is_converted) co_return 0;
  PESSOA_AWAIT(auto epoch, find_epoch_before(at.partition->group_offset, end.epoch));
  co_return epoch;
}

// The first epoch that reaches `position`; 0 for the start of the log.
routine<int32_t> sink_runner::find_epoch_before(int64_t position, int32_t newest) {
  int32_t oldest = 0;
  while (oldest < newest) {
    const auto middle = oldest + (newest - oldest) / 2;
    PESSOA_AWAIT_TRY(const auto end, find_truncation(position, middle));
    if (end)
      oldest = middle + 1;
    else
      newest = middle;
  }
  co_return oldest;
}

// Epochs cannot tell a change of leader at `first` from a loss there, but the destination's newest records can.
// None: they cannot be read back.
routine<std::optional<bool>> sink_runner::has_written_log(session& at, int64_t first, int64_t log_start) {
  using verdict = std::optional<bool>;
  const auto to = std::dynamic_pointer_cast<comparing_sink>(share_->destination);
  if (!to) co_return verdict{};
  const std::function<result<std::vector<int64_t>>()> list = [to, partition = at.partition] {
    return to->batch_starts(*partition);
  };
  PESSOA_AWAIT_TRY(auto starts, context_.call<std::vector<int64_t>>(list));
  size_t equal = 0;
  for (auto next = at.from; next > std::max(first, log_start) && equal < compared_records_min;
       starts.pop_back()) {
    if (starts.empty()) co_return equal > 0 ? verdict{true} : verdict{};
    if (starts.back() >= next) continue; // a rival's
    PESSOA_AWAIT(const auto count, compare_batch(at, starts.back(), next, log_start));
    // Earlier releases needed no right to read an object's content.
    if (!count && client::is_permanent(count.error())) co_return verdict{};
    if (!count) co_return count.error();
    if (!count->has_value()) co_return verdict{false};
    equal += **count;
    next = starts.back();
  }
  co_return verdict{true};
}

// Prepares the records [from, next) as for a write.
routine<std::optional<size_t>> sink_runner::compare_batch(session& at, int64_t from, int64_t next,
                                                          int64_t log_start) {
  auto& cluster = context_.cluster;
  auto position = std::max(from, log_start);
  const auto all = std::make_shared<buffer>();
  client::partition_reader reader{cluster, at_, at.topic, {.offset = position}};
  while (position < next) {
    auto slice = reader.read();
    // Retention may pass the reader, which is no reason to wait for a person.
    if (!slice && slice.error().code == ec::offset_out_of_range) co_return unavailable(slice.error().message);
    if (!slice) co_return slice.error();
    const auto before = std::exchange(position, std::max(position, slice->position.value_or(0)));
    for (const auto& record : all->slices.emplace_back(std::move(slice->records)))
      if (record.offset < next) all->entries.push_back({&record});
    PESSOA_AWAIT_CHECK(cluster.yield(position > before ? duration::zero() : duration::max()));
  }
  using count = std::optional<size_t>;
  const std::function<result<count>()> compare = [all, from, next, partition = at.partition,
                                                  to = share_->destination,
                                                  of = context_.options.of]() -> result<count> {
    bool appends = false;
    if (auto* appending = dynamic_cast<appending_sink*>(to.get())) {
      PESSOA_TRY(appends, appending->appends(*partition));
    }
    if (of->selection) PESSOA_CHECK(of->selection->follow_input(partition->topic.name, all->slices));
    PESSOA_CHECK(all->transform(*of, appends, SIZE_MAX));
    if (all->ready < all->entries.size()) return count{};
    std::vector<size_t> offered;
    for (size_t i = 0; i < all->entries.size(); ++i)
      if (all->entries[i].is == buffer::fate::write) offered.push_back(i);
    return dynamic_cast<comparing_sink&>(*to).count_stored(
        {*partition, from, next, all->records_at(offered)});
  };
  PESSOA_AWAIT(auto counted, context_.call<count>(compare));
  co_return counted;
}

routine<int64_t> sink_runner::find_group_offset(session& at) {
  auto& cluster = context_.cluster;
  PESSOA_AWAIT_TRY(const auto offsets,
                   cluster.call<std::vector<client::group_position>>(
                       [group = cluster.config().group, partition = at_](client::engine& core) {
                         return stable_offsets(core, group, {partition});
                       }));
  if (!offsets.empty() && offsets.front().offset >= 0) {
    at.epoch = offsets.front().epoch;
    at.checked_keys = client::key_mark::from_metadata(offsets.front().metadata);
    const auto batch_end = client::find_offset_note(offsets.front().metadata, batch_end_label);
    std::from_chars(batch_end.begin(), batch_end.end(), at.batch_end);
    at.deletions = client::deletion_watch::from_metadata(offsets.front().metadata);
    at.accepts_deletions = offsets.front().metadata.starts_with(client::deletions_accepted);
    if (!at.deletions.began_at() && !at.accepts_deletions)
      recover_mark(at, offsets.front().offset, offsets.front().offset == 0);
    co_return offsets.front().offset;
  }
  PESSOA_AWAIT_TRY(const auto start, find_log_start());
  recover_mark(at, start, true);
  PESSOA_AWAIT_CHECK(commit(at, start));
  co_return start;
}

routine<int64_t> sink_runner::find_log_start() {
  PESSOA_AWAIT_TRY(
      const auto places,
      context_.cluster.call<std::vector<client::place_found>>([partition = at_](client::engine& core) {
        return client::find_places(core, {{partition, client::at_start{}}});
      }));
  co_return places.front().offset.value_or(0);
}

// A group's offsets can expire or be deleted while the destination keeps its keys. So the state topic has a copy of the mark.
routine<void> sink_runner::save_mark(session& at) {
  auto mark = client::deletion_watch::resume(at.deletions.began_at()).to_metadata();
  if (mark.empty() || !client::is_compacted(at.partition->topic) || share_->marks[at.mark_key] == mark)
    co_return result<void>{};
  const std::vector<client::record> records(1, position_record(0, at.mark_key, mark));
  PESSOA_AWAIT_CHECK(context_.writer.write(context_.state_topic.info.name, records));
  share_->marks[at.mark_key] = std::move(mark);
  co_return result<void>{};
}

void sink_runner::recover_mark(session& at, int64_t offset, bool is_at_start) const {
  const auto saved = share_->marks.find(at.mark_key);
  if (saved == share_->marks.end()) return;
  at.deletions = client::deletion_watch::from_metadata(saved->second);
  at.has_foreign_offset = !is_at_start;
  if (is_at_start) at.deletions.note_move(1, offset); // it is only known to have read a record
}

// An offset alone does not tell: a new sink commits the start of each partition before it opens.
routine<bool> sink_runner::has_passed_records(const client::topic_info& topic) {
  auto& cluster = context_.cluster;
  std::vector<client::topic_partition> partitions;
  for (const auto& each : topic.partitions)
    partitions.push_back({topic.name, each.index});
  PESSOA_AWAIT_TRY(auto offsets, cluster.call<std::vector<client::group_position>>(
                                     [group = cluster.config().group, partitions](client::engine& core) {
                                       return stable_offsets(core, group, partitions);
                                     }));
  std::erase_if(offsets, [](const auto& each) { return each.offset <= 0; });
  if (offsets.empty()) co_return false;
  std::vector<client::place_question> questions;
  for (const auto& each : offsets)
    questions.push_back({each.at, client::at_start{}});
  PESSOA_AWAIT_TRY(const auto starts,
                   cluster.call<std::vector<client::place_found>>(
                       [questions](client::engine& core) { return client::find_places(core, questions); }));
  for (size_t i = 0; i < offsets.size(); ++i)
    if (offsets[i].offset > starts[i].offset.value_or(0)) co_return true;
  co_return false;
}

} // namespace pessoa::connect
