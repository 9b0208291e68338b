#include "services/connect/runtime/sink_runner.hpp"

#include "client/core/offset_notes.hpp"
#include "client/scan.hpp"
#include "schema/base/joined.hpp"
#include "services/connect/runtime/appending_sink.hpp"
#include "services/connect/runtime/lost_input.hpp"
#include "services/connect/runtime/repeating_sink.hpp"
#include "services/connect/runtime/restored_topics.hpp"
#include "services/connect/runtime/sink_session.hpp"
#include "services/connect/runtime/stepping_sink.hpp"

#include <algorithm>

namespace pessoa::connect {

namespace {

constexpr std::chrono::seconds commit_time_allowed{10};
// Records beyond a cut that wait longer leave the budget for fetching to the other partitions.
constexpr std::chrono::milliseconds holding_time_max{100};
constexpr std::chrono::seconds placement_time_max{1};
constexpr size_t dead_letters_remembered = 100'000;

} // namespace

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
    // Nor is one whose acceptance of missed deletions is still stored, since that would cover later ones too.
    const bool is_checked = at.at_end || (at.deletions.read_end(at.next) >= at.next && !at.accepts_deletions);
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

// -- offsets ---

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
  if (const auto missed = std::exchange(at.missed, std::nullopt);
      missed && (missed->is_certain || !at.accepts_deletions))
    PESSOA_AWAIT_CHECK(block_at_missed_deletions(context_, share_->destination, at.partition, *missed));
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
  const std::function<result<bool>()> transform =
      [all = at.gathered, of = context_.options.of, appends, topic = at_.topic,
       was_checked = share_->checked_topics.contains(at.partition->topic_id_at(0)),
       growth_max = context_.options.memory_bytes / 2]() -> result<bool> {
    if (of->selection) PESSOA_CHECK(of->selection->follow_input(topic, all->slices));
    PESSOA_CHECK(all->transform(*of, appends, growth_max));
    return of->selection ? of->selection->check_names(topic, was_checked) : false;
  };
  size_t count_max = SIZE_MAX;
  for (size_t first = 0; at.from < at.next;) {
    PESSOA_ASSERT(first <= gathered.ready, describe(at.from), first, gathered.ready);
    if (first == gathered.ready && first < gathered.entries.size()) {
      PESSOA_AWAIT_TRY(const bool is_checked, context_.call<bool>(transform));
      if (is_checked) PESSOA_AWAIT_CHECK(save_checked_select(at.partition->topic_id_at(0)));
    }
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

routine<void> sink_runner::save_checked_select(std::string topic_id) {
  if (share_->checked_topics.contains(topic_id)) co_return result<void>{};
  const std::vector<client::record> records(
      1, position_record(0, joined(checked_select_prefix, topic_id), select_checksum(context_.of())));
  PESSOA_AWAIT_CHECK(context_.writer.write(context_.state_topic.info.name, records));
  share_->checked_topics.insert(topic_id);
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
  PESSOA_ASSERT(at.from <= next && next <= at.next, describe(at.from), next, at.next);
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
