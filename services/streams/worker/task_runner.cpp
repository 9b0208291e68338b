#include "services/streams/worker/task_runner.hpp"

#include "client/rpc/admin_calls.hpp"
#include "schema/base/shell_word.hpp"
#include "services/streams/core/backlog_note.hpp"
#include "services/streams/worker/commit_delay.hpp"
#include "services/streams/worker/table_topics.hpp"

#include <algorithm>

namespace pessoa::streams {

namespace {

using namespace std::chrono_literals;

constexpr size_t commit_bytes_min = 64 << 10, commit_bytes_max = 8 << 20;
constexpr duration deletion_interval = 10s, gate_interval_min = 1ms, gate_interval_max = 50ms,
                   probe_interval = 400ms, silent_block_max = 3s;

} // namespace

void worker_context::log_sparingly(const std::string& subject, const std::string& message) {
  const auto [at, is_first] = logged_at.try_emplace(subject, cluster.now());
  if (!is_first && cluster.now() - at->second < 1min) return;
  at->second = cluster.now();
  options.log(message);
}

task_runner::task_runner(worker_context& worker, size_t stage, int32_t partition)
    : worker_(worker), stage_(worker.of->stages[stage]), stage_index_(stage), partition_(partition),
      name_(joined(worker.of->application(), '.', stage_.inputs.front().topic, '.', partition)),
      deleted_below_(stage_.inputs.size()), life_(live()) {}

std::optional<result<void>> task_runner::poll() {
  if (closing_ && !running_) return result<void>{};
  if (life_.poll()) return life_.take();
  return std::nullopt;
}

error task_runner::fatal(error why) {
  failed_for_good_ = true;
  return why;
}

routine<void> task_runner::live() {
  for (;;) {
    PESSOA_AWAIT(const auto ended, serve());
    running_ = false;
    if (ended || failed_for_good_) co_return ended;
    if (ended.error().code == ec::unknown_topic || ended.error().code == ec::unknown_topic_id)
      PESSOA_AWAIT_CHECK(check_topics_exist());
    else if (is_permanent(ended.error()))
      co_return ended;
    worker_.log_sparingly("restart " + name_,
                          "task " + name_ + " goes back to its last commit: " + to_string(ended.error()));
    if (closing_) co_return result<void>{};
    ++worker_.totals.task_restarts;
    report_.note_failure(ended.error());
    PESSOA_AWAIT_CHECK(worker_.cluster.sleep(std::min<duration>(50ms * ++failures_, 1s)));
  }
}

routine<void> task_runner::check_topics_exist() {
  auto names = stage_.outputs;
  for (const auto& input : stage_.inputs)
    names.push_back(input.topic);
  for (const auto& store : stage_.stores)
    names.push_back(store.changelog);
  for (const auto& name : names) {
    PESSOA_AWAIT_TRY(const bool deleted, was_deleted(worker_.cluster, worker_.layout, name));
    if (!deleted) continue;
    const bool is_output = !worker_.layout.topics.contains(name);
    if (is_output && worker_.layout.table_outputs.contains(name)) co_return deleted_table_output(name);
    co_return with_remedy(
        ec::unknown_topic_id,
        joined("topic ", name, ", partition ", partition_, " was deleted while the application ran"),
        is_output ? "start the worker again; it creates the topic, without the earlier results"
                  : "start over with: " + command_for("streams reset", worker_.of->application(), "--yes"));
  }
  co_return result<void>{};
}

routine<void> task_runner::serve() {
  auto& cluster = worker_.cluster;
  session at{cluster, name_};
  PESSOA_AWAIT_CHECK(open(at));
  running_ = true;
  auto gate_interval = gate_interval_min;
  uint64_t uncommitted_steps = 0;
  for (auto commit_due = cluster.now();;) {
    const auto limit = limits();
    PESSOA_CO_CHECK(feed(at));
    const auto steps = at.core->run(cluster.core()->wall(), limit);
    for (const auto& [subject, message] : at.core->take_warnings())
      worker_.log_sparingly(subject, message);
    if (!steps && !at.core->intact()) co_return fatal(steps.error());
    const bool ends = closing_ || !steps;
    uncommitted_steps += ends ? 0 : *steps;
    const duration delay = commit_delay(worker_.options.commit_interval, lag_, uncommitted_steps);
    const bool is_due = ends || cluster.now() >= commit_due + delay
                        || at.core->uncommitted_bytes() >= limit.uncommitted_bytes;
    const bool commits = is_due && at.core->has_changes();
    if (commits) {
      uncommitted_steps = 0;
      commit_due = cluster.now() + worker_.options.commit_interval;
      PESSOA_AWAIT_CHECK(commit(at));
      // Otherwise commits that outlast the interval would follow each other with one slice of input between them.
      commit_due = std::max(commit_due, cluster.now() + worker_.options.commit_interval / 2);
    }
    if (ends) co_return steps ? result<void>{} : fatal(steps.error());
    if (const auto survey = worker_.surveys.find(stage_index_);
        survey != worker_.surveys.end() && survey->second.is_due(cluster.now()))
      PESSOA_AWAIT_CHECK(survey->second.check(cluster));
    delete_consumed(at);
    // Inputs that wait (S1) must not keep the fetch budget from the one that they wait for.
    for (size_t i = 0; i < at.readers.size(); ++i)
      at.readers[i].pause(*steps == 0 && !at.core->input(i).empty());
    const auto until_commit = at.core->has_changes() ? commit_due + delay - cluster.now() : duration::max();
    // A gate that waits for a slow node is asked ever more rarely, so that asking does not take the node's processor.
    gate_interval = *steps == 0 && at.core->is_held() ? std::min(gate_interval * 5 / 4, gate_interval_max)
                                                      : gate_interval_min;
    const auto wait = at.core->is_held() ? std::min(until_commit, gate_interval) : until_commit;
    PESSOA_AWAIT_CHECK(cluster.yield(*steps > 0 || commits ? duration::zero() : wait));
  }
}

// -- running ---

// A quarter of the memory is for uncommitted changes and their copies during a commit, and a quarter for caches. Filters and indexes
// grow with the state, and take from a quarter to seven eighths of the latter: the allocator keeps what a cache once had.
task::limits task_runner::limits() const {
  const auto quarter = worker_.options.memory_bytes / 4;
  const auto cache = quarter * tables_.size() / std::max<size_t>(worker_.stores, 1);
  size_t indexes = 0;
  for (const auto& table : tables_)
    indexes += table.index_bytes();
  return {worker_.steps_per_turn, std::clamp(quarter / 2 / worker_.tasks, commit_bytes_min, commit_bytes_max),
          cache - std::clamp(indexes, cache / 4, cache / 4 + cache / 8 * 5)};
}

result<void> task_runner::feed(session& at) {
  table_status_ = at.core->tables();
  lag_ = table_status_.backlog;
  for (size_t i = 0; i < at.readers.size(); ++i) {
    auto& input = at.core->input(i);
    if (input.empty()) {
      auto slice = at.readers[i].read();
      if (!slice) return on_read_error(at, i, slice.error());
      if (slice->missed && stage_.has_rows) return reread_after(at, *slice->missed);
      if (slice->missed) PESSOA_CHECK(on_missed_deletions(at, i, *slice->missed));
      input.feed(std::move(slice->records), slice->position, slice->at_end_as_of, worker_.cluster.now());
      if (slice->at_end_as_of) confirm_end(at, i, slice->position.value_or(0));
    }
    // The group's offset may be ahead of a reread.
    const auto done = std::max(stage_.has_rows ? 0 : at.committed[i], input.position().value_or(0));
    lag_ += static_cast<uint64_t>(std::max<int64_t>(0, at.readers[i].end() - done));
  }
  return {};
}

// S11. A repartition has marks instead.
void task_runner::confirm_end(session& at, size_t input, int64_t position) {
  if (!worker_.of->uses_event_time || stage_.inputs[input].written_by) return;
  const auto& partition = at.readers[input].at();
  auto& probe = at.probes.try_emplace(input, worker_.cluster, partition, probe_interval).first->second;
  at.core->input(input).confirm_end(probe.confirm(position));
  if (probe.blocked_for() >= silent_block_max)
    worker_.log_sparingly("open transaction", "event time waits for an open transaction in "
                                                  + to_string(partition) + "; pessoa txn list shows it");
}

// A successor may have deleted what it has committed: only a position that opening gives again is lost.
result<void> task_runner::on_read_error(session& at, size_t input, const error& why) {
  const std::pair place{input, at.core->input(input).position().value_or(at.committed[input])};
  const auto where = at.core->context().describe({static_cast<uint32_t>(input), place.second});
  const auto& application = worker_.of->application();
  if (why.code != ec::offset_out_of_range || std::exchange(out_of_range_at_, place) != place) return why;
  if (at.core->groups_of(input) != nullptr)
    return fatal(with_remedy(why.code,
                             "the groups no longer fit the rows, because changes were lost: " + why.message,
                             "delete the output topics, and start over with: "
                                 + command_for("streams reset", application, "--yes"),
                             why.reason));
  if (const auto first = at.readers[input].truncated_at())
    return fatal(
        with_remedy(why.code, why.message,
                    joined("to process those too: ",
                           command_for("group seek", application, "--topic", stage_.inputs[input].topic,
                                       "--partition", partition_, "--to", *first),
                           "; the results of the lost records stay"),
                    why.reason));
  return fatal(with_remedy(why.code, where + " is gone, and was never processed: " + why.message,
                           "to go on without the lost records: "
                               + command_for("group seek", application, "--topic", stage_.inputs[input].topic,
                                             "--partition", partition_, "--to start"),
                           why.reason));
}

// -- committing ---

routine<void> task_runner::commit(session& at) {
  if (const auto survey = worker_.surveys.find(stage_index_); survey != worker_.surveys.end())
    PESSOA_AWAIT_CHECK(survey->second.check(worker_.cluster));
  // The records of a repartition were confirmed before they were written.
  if (worker_.descriptions.has_sources() && !stage_.inputs.front().written_by) {
    PESSOA_AWAIT_TRY(const bool are_unchanged, worker_.descriptions.confirm());
    if (!are_unchanged) co_return fatal({ec::shutting_down, "the description of a source has changed"});
  }
  for (size_t i = 0; i < at.readers.size(); ++i)
    if (auto& input = at.core->input(i); at.core->groups_of(i) != nullptr && input.position())
      input.set_epoch(at.readers[i].epoch(*input.position()));
  auto batch = at.core->prepare_commit();
  if (!batch) co_return fatal(batch.error());
  client::transaction_offsets offsets{worker_.of->application(), worker_.group.member_id(), {}};
  for (size_t i = 0; i < at.readers.size(); ++i)
    if (const auto& reader = at.readers[i]; batch->positions[i]) {
      offsets.positions.push_back(
          {reader.at(), worker_.layout.topics.at(reader.at().topic).id, *batch->positions[i], false,
           batch->positions[i] == at.core->input(i).position() ? reader.epoch(*batch->positions[i]) : -1,
           reader.deletions().to_metadata()});
      const auto* survey = survey_of_table(i);
      if (const auto mark =
              survey != nullptr ? survey->mark(reader.at(), *batch->positions[i]) : std::nullopt)
        mark->append_to(offsets.positions.back().metadata);
    }
  const auto describe = [&at](origin record) { return at.core->context().describe(record); };
  metrics counted;
  batch->counts.add_to(counted);
  counted.missing_rows = batch->tables.missing_rows;
  report_.begin_commit(counted, offsets.positions);
  if (!offsets.positions.empty()) append_backlog(offsets.positions.front().metadata, batch->tables.backlog);
  PESSOA_AWAIT(const auto ends, at.writer.commit(*batch, offsets, describe));
  if (!ends) {
    auto why = ends.error();
    if (is_permanent(why) && !at.writer.error_names_record())
      why.message =
          "the results up to " + describe(at.core->context().present) + " were refused: " + why.message;
    co_return why;
  }
  if (const auto taken = take_receipts(at, *batch); !taken) co_return fatal(taken.error());
  if (const auto applied = apply_to_tables(*batch, *ends); !applied) co_return fatal(applied.error());
  for (size_t i = 0; i < at.committed.size(); ++i)
    at.committed[i] = batch->positions[i].value_or(at.committed[i]);
  failures_ = 0;
  report_.end_commit();
  report(at, batch->counts);
  co_return result<void>{};
}

// No other writer is left, so the records of a commit follow each other.
result<void> task_runner::take_receipts(const session& at, const commit_batch& batch) {
  for (size_t store = 0; store < tables_.size(); ++store) {
    const auto count = batch.changelog_begins[store + 1] - batch.changelog_begins[store];
    if (count == 0) continue;
    const auto& receipt = at.writer.receipt(store);
    PESSOA_CHECK(tables_[store].check_new_record(receipt.offset + 1 - static_cast<int64_t>(count)));
    tables_[store].set_receipt(receipt);
  }
  return {};
}

result<void> task_runner::apply_to_tables(const commit_batch& batch, const std::vector<int64_t>& ends) {
  std::vector<client::header_ref> headers;
  for (size_t store = 0; store < tables_.size(); ++store) {
    persistence::table_batch changes;
    for (auto i = batch.changelog_begins[store]; i < batch.changelog_begins[store + 1]; ++i) {
      const auto record = batch.records.record(i, headers);
      changes.replace(*record.key, record.value, batch.records.address_of(i).replaces);
    }
    if (!changes.empty()) PESSOA_CHECK(tables_[store].apply(changes, ends[store]));
  }
  return {};
}

void task_runner::report(const session& at, const record_counts& counts) {
  auto& totals = worker_.totals;
  counts.add_to(totals);
  auto& times = worker_.findings.latest_times;
  if (counts.late.count > 0) times.late_ms = worker_.cluster.core()->wall().value();
  if (counts.unmatched > 0) times.unmatched_ms = worker_.cluster.core()->wall().value();
  auto& causes = worker_.findings.latest_causes;
  if (counts.bad.count > 0 && at.core->tables().missing_rows > 0)
    causes.row = at.core->context().describe(counts.bad.last) + ": " + counts.last_bad_reason;
  if (!counts.last_bad_row.empty()) causes.row = counts.last_bad_row;
  auto tell = [&](const record_counts::skipped& kind, const std::string& subject, uint64_t total,
                  const std::string& reason = {}) {
    if (kind.count == 0) return;
    const auto& context = at.core->context();
    const auto place = &kind == &counts.late ? context.describe_late(counts) : context.describe(kind.last);
    worker_.log_sparingly(subject, joined(subject, ": ", total, " so far, the last in ", place, reason));
  };
  const bool keeps = worker_.options.on_bad_record == bad_record_policy::dead_letter;
  tell(counts.late, "late records", totals.late_records,
       "; see the dead letters in " + worker_.of->dead_letter_topic);
  tell(counts.nulls, "records skipped for a null key or value", totals.null_records);
  tell(counts.bad, keeps ? "bad records sent to " + worker_.of->dead_letter_topic : "bad records skipped",
       totals.bad_records, ": " + counts.last_bad_reason);
}

// The answer is not awaited: after a failure the next deletion covers these records too.
void task_runner::delete_consumed(const session& at) {
  if (worker_.cluster.now() < deleted_at_ + deletion_interval) return;
  deleted_at_ = worker_.cluster.now();
  for (size_t i = 0; i < at.readers.size(); ++i) {
    if (!stage_.inputs[i].written_by || at.committed[i] <= deleted_below_[i]) continue;
    deleted_below_[i] = at.committed[i];
    worker_.cluster.call<int64_t>([from = at.readers[i].at(), below = at.committed[i]](client::engine& core) {
      return client::delete_records(core, from, below);
    });
  }
}

} // namespace pessoa::streams
