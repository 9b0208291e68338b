// The worker's part of a row task's rereads: where its reader begins, and the comparison with the output topic.
#include "client/rpc/place_questions.hpp"
#include "schema/base/shell_word.hpp"
#include "services/streams/worker/table_topics.hpp"
#include "services/streams/worker/task_runner.hpp"

#include <utility>

namespace pessoa::streams {

namespace {

// Sets a flag for as long as it lives.
class raised_flag {
public:
  explicit raised_flag(bool& flag) : flag_(flag) { flag_ = true; }
  raised_flag(const raised_flag&) = delete;
  raised_flag& operator=(const raised_flag&) = delete;
  ~raised_flag() { flag_ = false; }

private:
  bool& flag_;
};

} // namespace

// -- opening ---

routine<void> task_runner::ensure_row_changelog() {
  auto& changelog = worker_.layout.topics.at(stage_.stores.front().changelog);
  if (partition_ < std::ssize(changelog.info.partitions)) co_return result<void>{};
  PESSOA_AWAIT_TRY(auto grown, grow_changelog(worker_.cluster, stage_,
                                              worker_.layout.task_counts[stage_index_], worker_.options));
  if (grown.id != changelog.id) co_return error{ec::unknown_topic_id, grown.info.name + " was deleted"};
  changelog = std::move(grown);
  co_return result<void>{};
}

// Nothing is committed for the start of a reread: until its first commit, each opening finds the same cause.
routine<void> task_runner::resume_rows(session& at) {
  const auto group_offset = at.committed.front();
  std::vector<output_topic> outputs;
  for (const auto& each : worker_.layout.outputs)
    if (leads_to(*worker_.of, stage_index_, each.name)) outputs.push_back(each);
  const auto from = at.core->rows()->resume(
      group_offset, std::exchange(reread_from_, std::nullopt) == group_offset, outputs);
  if (const auto* results = at.core->result_rows(); results != nullptr && results->adopts_output())
    PESSOA_AWAIT_CHECK(check_earlier_deletions(at));
  const auto input = at.readers.front().at();
  if (!from.reread_cause.empty())
    worker_.options.log(joined("topic ", input.topic, ", partition ", partition_, " is read again, because ",
                               from.reread_cause));
  if (from.position == group_offset && from.reread_cause.empty()) co_return result<void>{};
  const auto deletions = at.readers.front().deletions();
  at.readers.clear();
  at.readers.emplace_back(worker_.cluster, input, worker_.layout.topics.at(input.topic).id,
                          client::reader_position{.offset = from.position, .deletions = deletions});
  co_return result<void>{};
}

// A run that stored no rows may have missed deletions. No reread can tell which results those have left behind.
routine<void> task_runner::check_earlier_deletions(session& at) {
  for (;;) {
    const auto slice = at.readers.front().read();
    if (!slice) co_return slice.error().code == ec::offset_out_of_range ? result<void>{} : slice.error();
    if (slice->missed) co_return on_missed_deletions(at, 0, *slice->missed);
    if (!slice->records.empty() || slice->at_end_as_of) co_return result<void>{};
    PESSOA_AWAIT_CHECK(worker_.cluster.yield());
  }
}

// -- missed deletions ---

// The error makes the task open again. If a successor has moved the offset meanwhile, it may have read the tombstones.
result<void> task_runner::reread_after(const session& at, const client::missed_deletions& missed) {
  // The output may have results of rows that this reread has not stored yet.
  const auto* results = at.core->result_rows();
  if (results != nullptr && results->compares() && missed.to > at.committed.front())
    return on_missed_deletions(at, 0, missed);
  reread_from_ = at.committed.front();
  if (++missed_deletion_rereads_ > 1)
    worker_.log_sparingly(
        "repeated rereads",
        joined("warning: ", to_string(missed.at), " had to be read again ", missed_deletion_rereads_,
               " times; raise the topic's delete.retention.ms above the time that reading it takes"));
  return error{ec::offset_out_of_range, to_string(missed)};
}

// -- the comparison ---

routine<void> task_runner::compare_with_output(session& at) {
  auto& cluster = worker_.cluster;
  lag_ = std::max<uint64_t>(lag_, 1);
  at.readers.front().pause(true);
  // A worker has one reader for a partition at a time.
  while (worker_.is_reading_output && !closing_)
    PESSOA_AWAIT_CHECK(cluster.yield());
  if (closing_) co_return result<void>{};
  const raised_flag reading{worker_.is_reading_output};
  PESSOA_AWAIT_TRY(const auto output, find_topic(cluster, *stage_.row_output));
  std::string obstacle;
  const bool is_trusted = at.core->result_rows()->trusts_output();
  for (int32_t i = 0; i < std::ssize(output.info.partitions); ++i) {
    PESSOA_AWAIT(const auto is_whole, read_results(at, output, i));
    if (!is_whole && is_whole.error().code != ec::topic_denied) co_return is_whole.error();
    if (closing_) co_return result<void>{};
    if (!is_whole) {
      obstacle = "this worker may not read topic " + output.info.name;
      break;
    }
    if (!*is_whole && is_trusted)
      obstacle = "old records of topic " + output.info.name + " have been deleted";
  }
  if (!obstacle.empty())
    worker_.log_sparingly(
        "unreadable output",
        joined("warning: ", obstacle, ", so ",
               is_trusted
                   ? joined("results that cannot be compared stay as they are, even if joined rows have "
                            "changed since; to "
                            "write all results again, stop the workers and run: ",
                            command_for("group seek", worker_.of->application(), "--topic",
                                        stage_.inputs.front().topic, "--to start"))
                   : std::string{
                       "it writes all results again; with the right to read it, only those that differ"}));
  at.readers.front().pause(false);
  at.core->result_rows()->end_comparison(obstacle.empty());
  cluster.step_within(duration::zero());
  co_return result<void>{};
}

// The former owner is fenced, so the high watermark lies beyond all results of this task. Returns whether the
// partition still begins at offset 0.
routine<bool> task_runner::read_results(session& at, client::known_topic output, int32_t partition) {
  auto& cluster = worker_.cluster;
  const client::topic_partition from{output.info.name, partition};
  auto asking = cluster.call<std::vector<client::place_found>>([from](client::engine& core) {
    return client::find_places(core, {{from, client::at_end{}}});
  });
  PESSOA_AWAIT_TRY(const auto ends, std::move(asking));
  const auto end = ends.front().offset.value_or(0);
  auto asking_start = cluster.call<std::vector<client::place_found>>([from](client::engine& core) {
    return client::find_places(core, {{from, client::at_start{}}});
  });
  PESSOA_AWAIT_TRY(const auto starts, std::move(asking_start));
  partition_reader reader{cluster, from, output.id};
  for (int64_t position = 0; position < end && !closing_;) {
    PESSOA_CO_TRY(const auto slice, reader.read());
    position = slice.position.value_or(position);
    const auto limit = limits();
    if (const auto taken = at.core->compare_with(slice.records, limit.cache_bytes); !taken)
      co_return fatal(taken.error());
    if (at.core->uncommitted_bytes() >= limit.uncommitted_bytes) PESSOA_AWAIT_CHECK(commit(at));
    PESSOA_AWAIT_CHECK(
        cluster.yield(slice.records.empty() && position < end ? duration::max() : duration::zero()));
  }
  co_return starts.front().offset.value_or(0) == 0;
}

} // namespace pessoa::streams
