// The worker's part of a row task's rereads: its changelog, and where its reader begins.
#include "services/streams/worker/table_topics.hpp"
#include "services/streams/worker/task_runner.hpp"

#include <utility>

namespace pessoa::streams {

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
void task_runner::resume_rows(session& at) {
  const auto group_offset = at.committed.front();
  std::vector<output_topic> outputs;
  for (const auto& each : worker_.layout.outputs)
    if (leads_to(*worker_.of, stage_index_, each.name)) outputs.push_back(each);
  const auto from = at.core->rows()->resume(
      group_offset, std::exchange(reread_from_, std::nullopt) == group_offset, outputs);
  const auto input = at.readers.front().at();
  if (!from.reread_cause.empty())
    worker_.options.log(joined("topic ", input.topic, ", partition ", partition_, " is read again, because ",
                               from.reread_cause));
  if (from.position == group_offset && from.reread_cause.empty()) return;
  const auto deletions = at.readers.front().deletions();
  at.readers.clear();
  at.readers.emplace_back(worker_.cluster, input, worker_.layout.topics.at(input.topic).id,
                          client::reader_position{.offset = from.position, .deletions = deletions});
}

// -- missed deletions ---

// The error makes the task open again. If a successor has moved the offset meanwhile, it may have read the tombstones.
result<void> task_runner::reread_after(const session& at, const client::missed_deletions& missed) {
  reread_from_ = at.committed.front();
  if (++missed_deletion_rereads_ > 1)
    worker_.log_sparingly(
        "repeated rereads",
        joined("warning: ", to_string(missed.at), " had to be read again ", missed_deletion_rereads_,
               " times; raise the topic's delete.retention.ms above the time that reading it takes"));
  return error{ec::offset_out_of_range, to_string(missed)};
}

} // namespace pessoa::streams
