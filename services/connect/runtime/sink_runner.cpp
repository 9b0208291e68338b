#include "services/connect/runtime/sink_runner.hpp"

#include "client/rpc/place_questions.hpp"
#include "client/scan.hpp"
#include "client/worker/offset_notes.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/row_headers.hpp"
#include "services/connect/runtime/appending_sink.hpp"
#include "services/connect/runtime/comparing_sink.hpp"
#include "services/connect/runtime/input_transform.hpp"
#include "services/connect/runtime/lost_input.hpp"
#include "services/connect/runtime/repeating_sink.hpp"
#include "services/connect/runtime/replaced_input.hpp"
#include "services/connect/runtime/restored_topics.hpp"
#include "services/connect/runtime/resuming_sink.hpp"
#include "services/connect/runtime/stepping_sink.hpp"

#include <algorithm>
#include <charconv>

namespace pessoa::connect {

namespace {

// So many equal records show that a destination and a partition have one history, also if some values repeat.
constexpr size_t compared_records_min = 100;
constexpr std::chrono::seconds commit_time_allowed{10};
constexpr std::chrono::minutes offset_renewal_interval{10};
// Records beyond a cut that wait longer leave the budget for fetching to the other partitions.
constexpr std::chrono::milliseconds holding_time_max{100};
constexpr std::chrono::seconds placement_time_max{1};
constexpr size_t dead_letters_remembered = 100'000;
constexpr std::string_view batch_end_label = " batch=";

// A call of the sink that also takes its events, whatever the outcome.
template <class Call>
auto with_events(std::shared_ptr<sink> to, std::shared_ptr<sink_events> events, Call call) {
  return [to = std::move(to), events = std::move(events), call = std::move(call)] {
    auto outcome = without_exceptions([&] { return call(*to); });
    *events = to->take_events();
    return outcome;
  };
}

// Records of a batch that the destination has dropped on purpose.
uint64_t take_filtered(sink_events& events, size_t offered) {
  const auto entry = events.counts.extract("records_filtered");
  return entry ? std::min<uint64_t>(static_cast<uint64_t>(std::max<int64_t>(entry.mapped(), 0)), offered) : 0;
}

template <class Record>
size_t payload_of(const Record& record) {
  return (record.key ? record.key->size() : 0) + (record.value ? record.value->size() : 0);
}

bool is_repeated_row(const client::received& record) {
  return !captured_row::repeat_header_of(record).empty();
}

result<bool> passes_repeat_filter(const definition& of, bool appends, const client::received& record) {
  if (!of.passes_repeat || !is_repeated_row(record)) return true;
  const record_predicate is_offered = [&of](const client::received& each) -> result<bool> {
    if (!of.transform) return true;
    const auto output = transform_input(of, each);
    if (!output && output.error().code != ec::invalid_record) return output.error();
    return output && output->has_value();
  };
  auto passes = of.passes_repeat(record, appends ? is_offered : nullptr);
  if (passes) return passes;
  PESSOA_TRY(const bool needs_decision, is_offered(record));
  return needs_decision ? passes : true; // it is filtered out, or bad
}

} // namespace

// The records of one flush. While a call is under way, only the connector's thread touches it.
struct sink_runner::buffer {
  enum class fate : uint8_t { write, filtered, bad, set_aside };
  struct entry {
    const client::received* record;
    fate is = fate::write;
    const key_and_value* changed = nullptr; // of a bad one: the tombstone that is written in its place

    [[nodiscard]] bool is_offered() const { return is == fate::write || changed != nullptr; }
  };
  std::deque<client::records> slices;
  std::vector<entry> entries;
  std::deque<key_and_value> changed;
  std::map<size_t, std::string> reasons; // of bad entries
  size_t ready = 0;                      // the entries before it are transformed
  bool has_skipped_repeats = false;

  void refuse(size_t index, const std::string& reason) {
    entries[index] = {entries[index].record, fate::bad};
    reasons[index] = reason;
  }

  // A few bytes can decode to megabytes, so it stops when the records have grown that much. Requires: the ready ones are stored.
  result<void> transform(const definition& of, bool appends, size_t growth_max) {
    changed.clear();
    const auto first = ready;
    for (size_t growth = 0; ready < entries.size() && growth <= growth_max; ++ready) {
      const auto& record = *entries[ready].record;
      const auto passes = passes_repeat_filter(of, appends, record);
      // The records before it are stored first, since compaction may remove them while the sink is blocked.
      if (!passes) return ready > first ? result<void>{} : passes.error();
      if (!*passes) entries[ready].is = fate::filtered;
      has_skipped_repeats = has_skipped_repeats || !*passes;
      if (!*passes || (!of.transform && !of.conversion)) continue;
      auto outcome = transform_input(of, record);
      if (!outcome && outcome.error().code != ec::invalid_record) return outcome.error();
      if (!outcome) {
        refuse(ready, outcome.error().message);
        if (auto deletion = deletion_of_bad_input(of, record))
          entries[ready].changed = &changed.emplace_back(std::move(*deletion));
      } else if (auto& output = *outcome) {
        growth += std::max(payload_of(*output), payload_of(record)) - payload_of(record);
        entries[ready].changed = &changed.emplace_back(std::move(*output));
      } else {
        entries[ready].is = fate::filtered;
      }
    }
    return {};
  }

  [[nodiscard]] record_writers writers_at(const std::vector<size_t>& indexes) const {
    record_writers out;
    for (const auto index : indexes)
      out.push_back(entries[index].changed != nullptr ? entries[index].changed->written_as : nullptr);
    return out;
  }

  [[nodiscard]] std::vector<client::received> records_at(const std::vector<size_t>& indexes) const {
    std::vector<client::received> out;
    out.reserve(indexes.size());
    for (const auto index : indexes) {
      auto& added = out.emplace_back(*entries[index].record);
      if (const auto* output = entries[index].changed) replace_payload(added, *output);
    }
    return out;
  }
};

// Everything that a failure drops.
struct sink_runner::session {
  session(std::shared_ptr<sink_share> of, const task* by) : share(std::move(of)), owner(by) {}
  session(const session&) = delete;
  session& operator=(const session&) = delete;
  ~session() {
    clear();
    if (staging) staging->leave({partition->topic.name, partition->index});
  }

  [[nodiscard]] client::reader_position position() const {
    return {partition->topic.id, from, epoch, deletions};
  }

  // A batch that may have been sent is not gathered to its end yet.
  [[nodiscard]] bool lacks_batch() const { return next < batch_end && !at_end; }
  [[nodiscard]] bool holds_records() const { return first_held < fetched.size(); }
  [[nodiscard]] int64_t fetched_position() const {
    return std::max(next, holds_records() ? fetched[first_held].offset : fetched_end);
  }

  void clear() {
    share->gathering.erase(owner);
    share->buffered_bytes -= std::exchange(bytes, 0);
    payload_bytes = 0;
    since.reset();
    gathered = std::make_shared<buffer>();
  }

  std::shared_ptr<sink_share> share;
  const task* owner;
  topic_id topic;
  std::shared_ptr<const sink_partition> partition;
  std::optional<client::partition_reader> reader;
  int32_t epoch = -1;       // committed with the offsets: the destination has no record of a later leader
  int64_t mirrored_end = 0; // the records below it came before any promotion
  client::deletion_watch deletions = client::deletion_watch::resume(std::nullopt); // as it is committed
  std::optional<client::missed_deletions> missed;
  std::string mark_key; // in the state topic
  bool has_foreign_offset =
      false; // the group's offset lacks the mark, so it does not tell what the sink has read
  bool at_end = false;
  int64_t last_end = 0;            // with -e
  std::optional<bool> keeps_table; // none: the sink has not been asked yet
  std::optional<client::key_mark> checked_keys;
  int64_t from = 0, next = 0; // the offsets that are gathered
  std::shared_ptr<buffer> gathered = std::make_shared<buffer>();
  int64_t batch_end = 0; // of the last batch for a repeating_sink; it is committed before that is sent
  input_form form;
  size_t bytes = 0, payload_bytes = 0;
  std::optional<instant> since;
  bool has_looked_for_cuts = false;
  // -- the last slice; records beyond a step's cut are held ---
  client::records fetched;
  size_t first_held = 0;
  int64_t fetched_end = 0;
  instant moved_at{}; // when it was fetched, or some of its records were gathered
  // -- of a staged sink, or of steps ---
  std::shared_ptr<connect::staging> staging;
  uint64_t generation = 0;
  int64_t group_offset = -1; // as last committed
  instant renew_offset_at{}; // offsets of a topic that the group does not subscribe to expire
  int64_t awaited_end = 0;   // the task is behind if it does not reach this offset in time
};

std::string sink_runner::describe(int64_t offset) const {
  return joined("topic ", at_.topic, ", partition ", at_.partition, ", offset ", offset);
}

routine<void> sink_runner::serve() {
  for (;;) {
    PESSOA_AWAIT(auto outcome, serve_session());
    if (outcome || !(share_->is_stepping() || topic_staging_) || !is_new_start(outcome.error())) {
      if (!outcome && steps_) steps_->note_failure(name());
      co_return outcome;
    }
    is_open_ = false;
    PESSOA_AWAIT_CHECK(context_.cluster.yield(duration::zero()));
  }
}

routine<void> sink_runner::serve_session() {
  session at{share_, this};
  PESSOA_AWAIT_CHECK(open(at));
  is_open_ = true;
  PESSOA_AWAIT(auto outcome, copy_records(at));
  if (steps_ && outcome) PESSOA_AWAIT_CHECK(leave_steps(at));
  if (!topic_staging_) co_return outcome;
  // Also after a failure: the records before a bad one are stored.
  PESSOA_AWAIT(auto stored, commit_staged(at));
  co_return outcome ? stored : outcome;
}

routine<void> sink_runner::copy_records(session& at) {
  auto& cluster = context_.cluster;
  const auto committed_keys = at.checked_keys;
  if (at.from > 0) PESSOA_AWAIT_CHECK(check_keys(at));
  bool has_recalled = at.checked_keys != committed_keys;
  for (;;) {
    if (staging_) PESSOA_CO_CHECK(staging_->check(at.generation));
    if (const auto survey = share_->surveys.find(at.topic);
        survey != share_->surveys.end() && survey->second.is_due(cluster.now()))
      PESSOA_AWAIT_CHECK(survey->second.check(cluster));
    PESSOA_CO_TRY(const bool advanced, gather(at));
    PESSOA_AWAIT_CHECK(check_deletions(at));
    // Also without new records. An earlier commit would overwrite a user's acceptance of missed deletions.
    if (at.deletions.began_at() && std::exchange(has_recalled, false))
      PESSOA_AWAIT_CHECK(commit(at, at.from));
    const bool flushes = is_due(at);
    if (flushes) PESSOA_AWAIT_CHECK(flush(at));
    if (staging_) at.reader->pause(at.holds_records() && cluster.now() >= at.moved_at + holding_time_max);
    if (topic_staging_ && !closing()) PESSOA_AWAIT_CHECK(follow_staging(at));
    if (steps_ && !closing()) PESSOA_AWAIT_CHECK(follow_steps(at));
    if (steps_ ? steps_->is_sound()
               : at.at_end && at.from == at.next && (!staging_ || staging_->has_committed()))
      attempts_.succeeded();
    // A sink that was moved to the end is not done before a fetch has told what it has missed.
    const bool is_checked = at.at_end || at.deletions.read_end(at.next) >= at.next;
    if (!attempts_.failing() && is_checked) attempts_.status.state = "running";
    if (staging_) show_wait();
    attempts_.status.gauges["lag"] =
        std::max<int64_t>(0, at.reader->end() - (staging_ ? at.group_offset : at.from));
    if (closing() && (at.from == at.next || at.lacks_batch())) co_return result<void>{};
    const duration until_due =
        at.since && !at.lacks_batch() ? *at.since + share_->limits.wait - cluster.now() : duration::max();
    PESSOA_AWAIT_CHECK(cluster.yield(advanced || flushes ? duration::zero() : until_due));
  }
}

// -- a staged sink ---

routine<void> sink_runner::follow_staging(session& at) {
  auto& cluster = context_.cluster;
  PESSOA_CO_CHECK(staging_->check(at.generation));
  const auto end = share_->ends.find(at_);
  const bool has_arrived = end != share_->ends.end() ? at.from >= end->second
                           : gate() != nullptr       ? gate()->is_at_cut() || gate()->is_at_end()
                                                     : at.at_end && at.from == at.next;
  if (end != share_->ends.end() && std::exchange(at.last_end, end->second) != end->second)
    topic_staging_->catch_up_again();
  topic_staging_->note_progress(at_.partition, std::max<int64_t>(0, at.reader->end() - at.from), has_arrived);
  PESSOA_AWAIT_CHECK(topic_staging_->advance(at.generation));
  const auto durable = staging_->durable_offset(at_);
  if (durable >= at.awaited_end) {
    at.awaited_end = at.reader->end();
    behind_at_.reset();
  }
  if (durable < at.awaited_end && !behind_at_)
    behind_at_ = cluster.now() + 2 * topic_staging_->interval() + commit_time_allowed;
  PESSOA_AWAIT_CHECK(commit_durable(at));
  if (const auto left = topic_staging_->until_commit(); left > duration::zero()) cluster.step_within(left);
  co_return staging_->check(at.generation);
}

routine<void> sink_runner::commit_durable(session& at) {
  auto& cluster = context_.cluster;
  const auto durable = staging_->durable_offset(at_);
  if (durable == at.group_offset && cluster.now() < at.renew_offset_at) co_return result<void>{};
  if (durable > at.group_offset && staging_->has_committed()) attempts_.succeeded();
  std::erase_if(dead_letters_, [durable](const auto& letter) { return letter.first < durable; });
  PESSOA_AWAIT_CHECK(commit(at, at.from));
  at.group_offset = durable;
  at.renew_offset_at = cluster.now() + offset_renewal_interval;
  cluster.step_within(duration::zero());
  co_return result<void>{};
}

// A commit that is under way may lack this task's last batch, so it can take two.
routine<void> sink_runner::commit_staged(session& at) {
  PESSOA_CO_CHECK(staging_->check(at.generation));
  while (staging_->durable_offset(at_) < at.from && topic_staging_->may_commit())
    PESSOA_AWAIT_CHECK(topic_staging_->commit(at.generation));
  if (at.from != at.group_offset) PESSOA_AWAIT_CHECK(commit(at, at.from));
  co_return result<void>{};
}

// -- steps ---

routine<void> sink_runner::follow_steps(session& at) {
  PESSOA_CO_CHECK(steps_->check(at.generation));
  if (at_ == *steps_->partitions().begin()) PESSOA_AWAIT_CHECK(steps_->advance());
  PESSOA_AWAIT_CHECK(commit_durable(at));
  co_return steps_->check(at.generation);
}

// The end of the session rolls back a step whose commit has not begun.
routine<void> sink_runner::leave_steps(session& at) {
  while (steps_->is_committing())
    PESSOA_AWAIT_CHECK(context_.cluster.yield());
  if (steps_->check(at.generation)) PESSOA_AWAIT_CHECK(commit_durable(at));
  co_return result<void>{};
}

void sink_runner::show_wait() {
  auto& status = attempts_.status;
  if (attempts_.failing()) {
    shows_wait_ = false;
  } else if (const auto reason = staging_->describe_wait(); !reason.empty()) {
    if (status.error != reason) status.error_ms = context_.cluster.core()->wall().value();
    status.state = "waiting";
    status.error = reason;
    status.remedy.clear();
    shows_wait_ = true;
  } else if (std::exchange(shows_wait_, false)) {
    status.state = "running";
    status.error.clear();
  }
}

// The worker looks for cuts only now and then. A table has them from its first records on, or from its owner's next start.
routine<void> sink_runner::check_no_cuts(session& at) {
  if (at.gathered->entries.empty()
      || (std::exchange(at.has_looked_for_cuts, true) && at.partition->topic.owner.empty()))
    co_return result<void>{};
  auto& cluster = context_.cluster;
  PESSOA_AWAIT_TRY(const auto owners, find_partitions_with_cuts(cluster, std::vector(1, at_.topic)));
  if (owners.empty()) co_return result<void>{};
  share_->is_placement_outdated = true;
  for (const auto until = cluster.now() + placement_time_max; !closing() && cluster.now() < until;)
    PESSOA_AWAIT_CHECK(cluster.yield());
  co_return starts_again("topic " + at_.topic + " has cuts");
}

// -- opening ---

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
    if (!at.deletions.began_at() && !offsets.front().metadata.starts_with(client::deletions_accepted))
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

// A staged sink's offset goes only as far as its commits.
pending<bool> sink_runner::commit(const session& at, int64_t offset) {
  if (at.group_offset >= 0)
    offset = staging_->check(at.generation) ? staging_->durable_offset(at_) : at.group_offset;
  client::group_position position{at_, at.topic, offset, false, at.epoch, at.deletions.to_metadata()};
  if (auto mark = at.checked_keys; mark && offset > 0) {
    mark->end = std::min(mark->end, offset);
    mark->append_to(position.metadata);
  }
  if (at.batch_end > offset)
    client::append_offset_note(position.metadata, batch_end_label, std::to_string(at.batch_end));
  return context_.cluster.call<bool>([group = context_.group.shared_from_this(), position](client::engine&) {
    return group->commit({position});
  });
}

// -- gathering ---

// True if it has got further.
result<bool> sink_runner::gather(session& at) {
  if (staging_) PESSOA_CHECK(staging_->check(at.generation));
  const auto before = at.next;
  const auto end = gate() != nullptr ? gate()->end_of(at_) : INT64_MAX;
  while (!at.missed && !closing()
         && (at.lacks_batch() || (!memory_is_full() && at.payload_bytes < share_->limits.bytes))) {
    if (!at.holds_records()) PESSOA_CHECK(fetch(at));
    const auto count_before = at.gathered->entries.size();
    if (end) take_fetched(at, *end);
    if (at.gathered->entries.size() == count_before) break;
  }
  if (gate() != nullptr) gate()->note_reading(at_, {at.fetched_position(), at.holds_records(), at.at_end});
  if (at.next > at.from && !at.since) at.since = context_.cluster.now();
  return at.next > before;
}

result<void> sink_runner::fetch(session& at) {
  auto slice = at.reader->read();
  // The next opening tells whether any of the lost records were written.
  if (!slice && at.reader->truncated_at()) return unavailable(slice.error().message);
  if (!slice && slice.error().code == ec::offset_out_of_range)
    return expired_input(context_.of().name, at_, at.next, ": " + slice.error().message);
  if (!slice) return slice.error();
  if (gate() != nullptr && slice->has_met_compaction) gate()->note_compaction();
  at.missed = std::move(slice->missed);
  at.at_end = slice->at_end_as_of.has_value();
  at.fetched = std::move(slice->records);
  at.first_held = 0;
  at.fetched_end = std::max(at.fetched_end, slice->position.value_or(0));
  at.moved_at = context_.cluster.now();
  return {};
}

// Gathers the fetched records below `end`.
void sink_runner::take_fetched(session& at, int64_t end) {
  const auto first = at.first_held;
  while (at.holds_records() && at.fetched[at.first_held].offset < end)
    ++at.first_held;
  at.next = at.fetched_position();
  if (at.first_held == first) return;
  at.moved_at = context_.cluster.now();
  const auto& slice =
      at.gathered->slices.emplace_back(at.holds_records() ? at.fetched : std::exchange(at.fetched, {}));
  size_t payload = 0;
  for (auto i = first; i < at.first_held; ++i) {
    const auto& record = slice[i];
    at.gathered->entries.push_back({&record});
    payload += payload_of(record) + 1;
    for (const auto& header : record.headers)
      payload += sizeof header + header.key.size() + header.value.value_or("").size();
  }
  const auto bytes = payload + slice.size() * 2 * sizeof(client::received);
  at.payload_bytes += payload;
  share_->buffered_bytes += bytes;
  share_->gathering[this] = at.bytes += bytes;
}

// The mark is committed before the first write that depends on it.
routine<void> sink_runner::check_deletions(session& at) {
  if (const auto missed = std::exchange(at.missed, std::nullopt))
    PESSOA_AWAIT_CHECK(judge_missed_deletions(context_, share_->destination, at.partition, *missed));
  if (const auto now = at.reader->deletions(); now.to_metadata() != at.deletions.to_metadata()) {
    at.deletions = now;
    PESSOA_AWAIT_CHECK(commit(at, at.from));
  }
  co_return result<void>{};
}

bool sink_runner::is_due(const session& at) const {
  if (!at.since || at.lacks_batch()) return false;
  const auto end = share_->ends.find(at_);
  if (closing() || at.payload_bytes >= share_->limits.bytes
      || context_.cluster.now() >= *at.since + share_->limits.wait || (at.at_end && attempts_.failing())
      || (end != share_->ends.end() && at.next >= end->second))
    return true;
  return memory_is_full() && std::ranges::all_of(share_->gathering, [&](const auto& other) {
           return other.second <= at.bytes;
         });
}

// -- writing ---

routine<void> sink_runner::flush(session& at) {
  share_->gathering.erase(this);
  if (!steps_ && share_->is_stepping()) PESSOA_AWAIT_CHECK(check_no_cuts(at));
  if (is_unpromoted(at.partition->topic) && at.next > at.mirrored_end)
    PESSOA_AWAIT_CHECK(notice_promotion(at));
  if (const auto epoch = at.reader->epoch(at.next); epoch > at.epoch) {
    at.epoch = epoch; // before the write, for check_position() after a crash
    PESSOA_AWAIT_CHECK(commit(at, at.from));
  }
  PESSOA_AWAIT_CHECK(save_mark(at));
  PESSOA_AWAIT_CHECK(check_keys(at));
  auto& gathered = *at.gathered;
  const bool has_repeats =
      std::ranges::any_of(gathered.entries, [](const auto& each) { return is_repeated_row(*each.record); });
  bool appends = false;
  if (auto to = std::dynamic_pointer_cast<appending_sink>(share_->destination); to && has_repeats) {
    const std::function<result<bool>()> ask = [to, partition = at.partition] {
      return to->appends(*partition);
    };
    PESSOA_AWAIT_TRY(appends, context_.call<bool>(ask));
  }
  if (!context_.of().transform && !at.form.is_converted && !has_repeats)
    gathered.ready = gathered.entries.size();
  const std::function<result<void>()> transform =
      [all = at.gathered, of = context_.options.of, appends, topic = at_.topic,
       growth_max = context_.options.memory_bytes / 2]() -> result<void> {
    if (of->selection) PESSOA_CHECK(of->selection->follow_input(topic, all->slices));
    PESSOA_CHECK(all->transform(*of, appends, growth_max));
    return of->selection ? of->selection->check_names(topic) : result<void>{};
  };
  size_t count_max = SIZE_MAX;
  for (size_t first = 0; at.from < at.next;) {
    if (first == gathered.ready && first < gathered.entries.size())
      PESSOA_AWAIT_CHECK(context_.call<void>(transform));
    PESSOA_AWAIT_TRY(first, write_part(at, first, count_max));
  }
  if (gathered.has_skipped_repeats)
    context_.report({{joined("rows that a snapshot has sent again to topic ", at_.topic,
                             " are skipped; set repeated_rows to keep to write such rows too")},
                     {}});
  at.clear();
  context_.cluster.step_within(duration::zero());
  co_return result<void>{};
}

routine<void> sink_runner::check_keys(session& at) {
  const auto& topic = at.partition->topic;
  if (!context_.of().has_row_keys(topic) || topic.partitions.size() == 1) co_return result<void>{};
  const bool is_first = !at.keeps_table;
  if (is_first) {
    const std::function<result<std::string>()> ask = [to = share_->destination, partition = at.partition] {
      return to->how_to_empty(*partition);
    };
    PESSOA_AWAIT_TRY(const auto emptying, context_.call<std::string>(ask));
    at.keeps_table = !emptying.empty();
  }
  if (!*at.keeps_table) co_return result<void>{};
  const auto partitions = static_cast<int32_t>(topic.partitions.size());
  auto& survey =
      share_->surveys.try_emplace(at.topic, client::key_scope::of_table(at_.topic), partitions).first->second;
  if (is_first) PESSOA_AWAIT_CHECK(survey.recall(context_.cluster, at_, at.from, at.checked_keys));
  for (const auto& each : at.gathered->entries)
    if (const auto& record = *each.record; record.key)
      PESSOA_CO_CHECK(survey.keys()->use({*record.key, at_.partition, record.value.has_value()}));
  PESSOA_AWAIT_CHECK(survey.check(context_.cluster));
  at.checked_keys = survey.mark(at_, at.next);
  co_return result<void>{};
}

// Records from after the promotion must not be named by the source's id, since the source may have others at their offsets.
routine<void> sink_runner::notice_promotion(session& at) {
  at.mirrored_end = at.reader->end();
  PESSOA_AWAIT_TRY(auto topic, find_topic(context_.cluster, at_.topic));
  at.form.apply_to(topic.info);
  if (topic.id == at.topic && !is_unpromoted(topic.info))
    at.partition = std::make_shared<sink_partition>(
        sink_partition{as_sinks_know(std::move(topic.info)), at_.partition, at.partition->group_offset});
  co_return result<void>{};
}

// Offers up to `count_max` records from entry `first` on. Returns the first entry that is not stored yet.
routine<size_t> sink_runner::write_part(session& at, size_t first, size_t& count_max) {
  auto& gathered = *at.gathered;
  const auto& entries = gathered.entries;
  const bool stops = context_.of().on_bad_record == bad_record_policy::stop;
  std::vector<size_t> offered;
  auto last = first;
  const auto limit =
      std::min(next_id_change(*at.partition, at.from), at.batch_end > at.from ? at.batch_end : INT64_MAX);
  const auto fits = [&](size_t entry) {
    return entry < gathered.ready && entries[entry].record->offset < limit;
  };
  for (; fits(last) && offered.size() < count_max && !(stops && entries[last].is == buffer::fate::bad);
       ++last)
    if (entries[last].is_offered()) offered.push_back(last);
  if (last == first && fits(last)) {
    stopped_at_bad_record_ = true;
    co_return context::stopped_at(describe(entries[first].record->offset), gathered.reasons.at(first));
  }
  PESSOA_AWAIT_CHECK(set_aside(at, first, last));

  const auto next = std::min(limit, last < entries.size() ? entries[last].record->offset : at.next);
  if (const auto* to = dynamic_cast<repeating_sink*>(share_->destination.get());
      to != nullptr && to->repeats_batches() && !offered.empty() && std::exchange(at.batch_end, next) != next)
    PESSOA_AWAIT_CHECK(commit(at, at.from));
  if (staging_) PESSOA_CO_CHECK(staging_->check(at.generation));
  const auto events = std::make_shared<sink_events>();
  auto write = with_events(share_->destination, events,
                           [partition = at.partition, all = at.gathered, offered, from = at.from, next,
                            owner = steps_ ? steps_->owner() : ""](sink& to) {
                             const sink_batch batch{*partition, from, next, all->records_at(offered)};
                             if (auto* staged = dynamic_cast<staged_sink*>(&to))
                               staged->note_writers(all->writers_at(offered));
                             return owner.empty()
                                        ? to.write(batch)
                                        : dynamic_cast<stepping_sink&>(to).write_in_step(owner, batch);
                           });
  PESSOA_AWAIT(auto written, context_.call<rejections>(write));
  const auto dropped = take_filtered(*events, offered.size());
  context_.report(*events);
  if (topic_staging_ && !written) topic_staging_->fail(at.generation, written.error());
  // In a step, each task reports its own failure.
  if (topic_staging_ || (steps_ && written)) PESSOA_CO_CHECK(staging_->check(at.generation));
  PESSOA_CO_TRY(const auto refused, std::move(written));
  for (const auto& [index, reason] : refused) {
    if (index.value_or(0) >= offered.size())
      co_return blocked("the destination refuses every batch: " + reason, "look at the destination's log");
    if (index || offered.size() == 1)
      gathered.refuse(offered[index.value_or(0)], reason);
    else
      count_max = (offered.size() + 1) / 2;
  }
  if (!refused.empty()) co_return first;

  if (count_max < entries.size()) count_max *= 2;
  at.from = next;
  record_counts counts{.written = offered.size() - dropped, .filtered = dropped};
  for (auto i = first; i < last; ++i) {
    counts.filtered += entries[i].is == buffer::fate::filtered ? 1 : 0;
    if (entries[i].is != buffer::fate::set_aside) continue;
    ++counts.bad;
    if (entries[i].is_offered() && counts.written > 0) --counts.written;
    counts.last_bad = describe(entries[i].record->offset) + ": " + gathered.reasons.at(i);
  }
  if (staging_) {
    staging_->note_staged(at_, at.from, counts);
    co_return last;
  }
  context_.count(counts);
  PESSOA_AWAIT_CHECK(commit(at, at.from));
  attempts_.succeeded();
  co_return last;
}

// Dead letters are stored before the destination moves past them.
routine<void> sink_runner::set_aside(session& at, size_t first, size_t last) {
  auto& gathered = *at.gathered;
  std::vector<client::record> letters;
  std::vector<std::pair<int64_t, int64_t>> origins;
  for (auto bad = gathered.reasons.lower_bound(first); bad != gathered.reasons.end() && bad->first < last;
       ++bad) {
    auto& entry = gathered.entries[bad->first];
    if (std::exchange(entry.is, buffer::fate::set_aside) == buffer::fate::bad
        && context_.of().on_bad_record == bad_record_policy::dead_letter) {
      if (dead_letters_.contains(origins.emplace_back(entry.record->offset, entry.record->timestamp_ms)))
        continue;
      auto letter = entry.record->to_record();
      // A stream application's dead letters name their origin with these headers, so one reader serves both.
      letter.headers.push_back({"pessoa.topic", at_.topic});
      letter.headers.push_back({"pessoa.partition", std::to_string(at_.partition)});
      letter.headers.push_back({"pessoa.offset", std::to_string(entry.record->offset)});
      letters.push_back(context::dead_letter(std::move(letter), describe(entry.record->offset), bad->second));
    }
  }
  PESSOA_AWAIT_CHECK(context_.writer.write(context_.of().dead_letter_topic(), std::move(letters)));
  if (staging_ && dead_letters_.size() < dead_letters_remembered) dead_letters_.insert_range(origins);
  co_return result<void>{};
}

} // namespace pessoa::connect
