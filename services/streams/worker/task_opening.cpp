// Takes a task over: fencing, offsets and state, in that order.
#include "client/scan.hpp"
#include "schema/base/shell_word.hpp"
#include "services/streams/core/stage_keys.hpp"
#include "services/streams/worker/task_runner.hpp"

#include <algorithm>

namespace pessoa::streams {

namespace {

// No store has this key.
constexpr std::string_view opening_key = "#open";

pending<std::vector<client::group_position>> read_offsets(cluster_access& cluster, const std::string& group,
                                                          const stage& of, int32_t partition) {
  std::vector<client::topic_partition> inputs;
  for (const auto& input : of.inputs)
    inputs.push_back({input.topic, partition});
  return cluster.call<std::vector<client::group_position>>(
      [group, inputs](client::engine& core) { return client::stable_offsets(core, group, inputs); });
}

std::optional<client::key_mark> key_mark_in(const std::vector<client::group_position>& offsets,
                                            const client::topic_partition& at) {
  const auto found = std::ranges::find(offsets, at, &client::group_position::at);
  return found != offsets.end() ? client::key_mark::from_metadata(found->metadata) : std::nullopt;
}

// Why the changelog cannot bring the table up to date, if that is so.
std::optional<std::string> find_gap(const result<partition_reader::slice>& slice) {
  if (!slice)
    return slice.error().code == ec::offset_out_of_range ? std::optional{slice.error().message}
                                                         : std::nullopt;
  if (slice->missed) return to_string(*slice->missed);
  return std::nullopt;
}

} // namespace

routine<void> task_runner::open(session& at) {
  const auto& group = worker_.of->application();
  if (stage_.has_rows) PESSOA_AWAIT_CHECK(ensure_row_changelog());
  PESSOA_AWAIT_CHECK(at.writer.fence());
  PESSOA_AWAIT_TRY(const auto offsets, read_offsets(worker_.cluster, group, stage_, partition_));
  PESSOA_AWAIT_CHECK(find_changelog_ends(at));
  // The operators of tables store their positions with their state, so both go back together.
  if (!stage_.has_rows) PESSOA_AWAIT_CHECK(check_changelogs(at, offsets));
  for (const auto& store : std::span{stage_.stores}.subspan(tables_.size())) {
    const auto* join = std::get_if<detail::stream_join_node>(&worker_.of->graph.nodes[store.node].kind);
    tables_.emplace_back(worker_.directory, store.name, worker_.layout.topics.at(store.changelog), partition_,
                         worker_.options.memory_bytes / 4 / worker_.stores,
                         join != nullptr && !join->keeps_unmatched ? local_state::access::scans
                                                                   : local_state::access::lookups);
  }
  for (size_t store = 0; store < tables_.size(); ++store)
    PESSOA_AWAIT_CHECK(restore(store, at.writer.receipt(store)));
  report_.open(offsets);
  const auto started = start(at, offsets);
  if (!started) co_return fatal(started.error());
  for (size_t i = 0; i < stage_.inputs.size(); ++i)
    PESSOA_AWAIT_CHECK(recall_keys(i, at.committed[i], key_mark_in(offsets, at.readers[i].at())));
  if (stage_.has_rows) resume_rows(at);
  co_return result<void>{};
}

client::key_survey* task_runner::survey_of_table(size_t input) const {
  const auto& from = stage_.inputs[input];
  const auto survey = worker_.surveys.find(stage_index_);
  if (from.written_by || survey == worker_.surveys.end()) return nullptr;
  return survey->second.keys()->scope().tables.contains(from.topic) ? &survey->second : nullptr;
}

routine<void> task_runner::recall_keys(size_t input, int64_t position,
                                       std::optional<client::key_mark> committed) {
  const client::topic_partition from{stage_.inputs[input].topic, partition_};
  if (auto* survey = survey_of_table(input))
    PESSOA_AWAIT_CHECK(survey->recall(worker_.cluster, from, position, committed));
  co_return result<void>{};
}

// A deposed leader could tell an old high watermark, and the state would lack commits. The offset of a write cannot be old.
routine<void> task_runner::find_changelog_ends(session& at) {
  if (stage_.stores.empty()) co_return result<void>{};
  commit_batch batch;
  batch.changelog_begins.push_back(0);
  for (const auto& store : stage_.stores) {
    batch.records.add({&store.changelog, partition_}, opening_key, std::nullopt);
    batch.changelog_begins.push_back(batch.records.size());
  }
  const client::transaction_offsets no_offsets;
  const auto describe = [this](origin) { return "opening task " + name_; };
  PESSOA_AWAIT_CHECK(at.writer.commit(batch, no_offsets, describe));
  co_return result<void>{};
}

routine<void> task_runner::check_changelogs(session& at, const std::vector<client::group_position>& offsets) {
  const auto& application = worker_.of->application();
  std::vector<std::string> ids;
  for (const auto& store : stage_.stores) {
    const client::topic_partition changelog{store.changelog, partition_};
    ids.push_back(worker_.layout.topics.at(store.changelog).info.id);
    for (const auto& input : offsets) {
      PESSOA_AWAIT_TRY(const bool is_behind,
                       client::lacks_noted_write(worker_.cluster, changelog, ids.back(), input.metadata));
      if (is_behind)
        co_return fatal(
            with_remedy(ec::offset_out_of_range,
                        joined("the changelog ", to_string(changelog),
                               " has lost changes, so the state lacks records of ", to_string(input.at),
                               " before offset ", input.offset),
                        joined("start over with: ", command_for("streams reset", application, "--yes"),
                               "; to go on without those changes: ",
                               command_for("group seek", application, "--topic", input.at.topic,
                                           "--partition", partition_, "--to", input.offset))));
    }
  }
  if (std::ranges::any_of(worker_.of->stages, [](const stage& each) { return !each.stores.empty(); }))
    at.writer.prove_changelogs(ids);
  co_return result<void>{};
}

// After a loss, another worker may have filled the changelog beyond the table's position. So a table needs a proof.
routine<void> task_runner::check_history(size_t store) {
  auto& table = tables_[store];
  if (table.position() < 0) co_return result<void>{};
  const client::topic_partition changelog{stage_.stores[store].changelog, partition_};
  const char* doubt = "an earlier release has written it";
  if (const auto receipt = table.receipt()) {
    PESSOA_AWAIT_TRY(const auto fate, client::check_write(worker_.cluster, changelog, *receipt));
    if (fate == client::write_fate::kept) co_return result<void>{};
    doubt = fate == client::write_fate::lost ? "it has changes that the changelog has lost"
                                             : "compaction has removed the last record that it has seen";
  }
  worker_.options.log("the local state of " + to_string(changelog) + " is rebuilt, because " + doubt);
  if (const auto emptied = table.discard(); !emptied) co_return fatal(emptied.error());
  co_return result<void>{};
}

routine<void> task_runner::restore(size_t store, client::write_receipt opening) {
  const auto end = opening.offset + 1;
  auto& table = tables_[store];
  auto& cluster = worker_.cluster;
  const client::topic_partition changelog{stage_.stores[store].changelog, partition_};
  const auto discarded = table.prepare(end - 1);
  if (!discarded) co_return fatal(discarded.error());
  if (*discarded)
    worker_.options.log("the local state of " + to_string(changelog) + " is rebuilt, because " + **discarded);
  PESSOA_AWAIT_CHECK(check_history(store));
  table.set_receipt(opening);

  partition_reader reader{cluster, changelog, worker_.layout.topics.at(changelog.topic).id,
                          table.stored_position()};
  while (table.position() < end) {
    const auto slice = reader.read();
    if (const auto gap = find_gap(slice)) {
      worker_.options.log("the local state of " + to_string(changelog) + " is rebuilt, because " + *gap);
      const auto emptied = table.discard();
      co_return emptied ? error{ec::timed_out, to_string(changelog) + " has moved on while it was restored"}
                        : fatal(emptied.error());
    }
    if (!slice) co_return slice.error();
    // Records from `end` on are a successor's, and do not fit the offsets that were read.
    persistence::table_batch changes;
    for (const auto& record : slice->records)
      if (record.key && record.offset < end)
        record.value ? changes.put(*record.key, *record.value) : changes.remove(*record.key);
    const auto position = std::min(slice->position.value_or(-1), end);
    if (position > table.position()) {
      table.set_began_at(reader.deletions().began_at());
      const auto applied = table.apply(changes, position);
      if (!applied) co_return fatal(applied.error());
    }
    worker_.totals.restored_records += slice->records.size();
    if (position < end)
      PESSOA_AWAIT_CHECK(cluster.yield(slice->records.empty() ? duration::max() : duration::zero()));
  }
  co_return result<void>{};
}

result<void> task_runner::start(session& at, const std::vector<client::group_position>& offsets) {
  const auto& application = worker_.of->application();
  std::vector<committed_state*> state;
  for (auto& table : tables_)
    state.push_back(&table);
  // An answer may have waited at the node for a whole fetch, and so may the next.
  const auto end_validity =
      std::chrono::duration_cast<std::chrono::milliseconds>(3 * worker_.cluster.config().fetch_wait);
  std::shared_ptr<client::split_keys> keys;
  auto compacted = worker_.layout.compacted_outputs;
  for (const auto& input : stage_.inputs)
    if (client::is_compacted(worker_.layout.topics.at(input.topic).info)) compacted.insert(input.topic);
  if (const auto scope = key_scope_of(*worker_.of, stage_index_, compacted); !scope.topics.empty())
    keys = worker_.surveys.try_emplace(stage_index_, scope, worker_.layout.task_counts[stage_index_])
               .first->second.keys();
  PESSOA_TRY(at.core, task::open({worker_.of, stage_index_, partition_, worker_.layout.task_counts,
                                  worker_.options.on_bad_record, worker_.options.close_when_idle,
                                  worker_.idle_after, end_validity, worker_.options.wait_after_idle, keys},
                                 state));
  for (const auto& input : stage_.inputs) {
    const client::topic_partition from{input.topic, partition_};
    const auto& topic = worker_.layout.topics.at(input.topic);
    auto position = client::position_in(offsets, from);
    const auto* groups = at.core->groups_of(at.readers.size());
    if (const auto own = groups != nullptr ? groups->corrected_offset(position.offset) : position.offset;
        own != position.offset) {
      worker_.options.log(
          joined(to_string(from), " goes on from offset ", own,
                 " instead of the group's, because its groups have every change before that"));
      position = {topic.info.id, own, -1, client::deletion_watch::resume(std::nullopt)};
      // With the epoch, the reader notices if the log has lost changes. A restored log has other epochs.
      if (topic.info.restore_source == 0) position.epoch = groups->epoch();
    }
    if (const auto stored = std::ranges::find(offsets, from, &client::group_position::at);
        stored != offsets.end() && stored->metadata.starts_with(client::deletions_accepted))
      at.accepting.insert(at.committed.size());
    at.committed.push_back(position.offset);
    at.readers.emplace_back(worker_.cluster, from, topic.id, position);
  }
  // The operators of tables store their positions.
  if (!stage_.has_rows && std::ranges::none_of(at.committed, [](int64_t offset) { return offset >= 0; })
      && !std::ranges::all_of(tables_, &local_state::empty))
    return with_remedy(ec::offset_out_of_range,
                       joined("topic ", stage_.inputs.front().topic, ", partition ", partition_,
                              " has state but no committed offset: "
                              "the offsets have expired or were deleted, or the topic is new"),
                       "say where to go on with " + command_for("group seek", application)
                           + ", or start over with: " + command_for("streams reset", application, "--yes"));
  return {};
}

} // namespace pessoa::streams
