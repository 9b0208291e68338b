// Decides how a task goes on when compaction has removed tombstones of an input that it has not read.
#include "schema/base/shell_word.hpp"
#include "services/streams/worker/task_runner.hpp"

#include <utility>
#include <variant>

namespace pessoa::streams {

result<void> task_runner::on_missed_deletions(const session& at, size_t input,
                                              const client::missed_deletions& missed) {
  const auto& spec = stage_.inputs[input];
  const auto& source = std::get<detail::source_node>(worker_.of->graph.nodes[spec.node].kind);
  const auto subject = "missed deletions of " + to_string(missed.at);
  if (!source.sees_tombstones || (!missed.is_certain && at.accepting.contains(input))) return {};
  if (!source.is_table && !spec.feeds_table) {
    worker_.log_sparingly(subject, to_string(missed) + ", so the application has not seen them");
    return {};
  }
  const auto& application = worker_.of->application();
  const auto message = to_string(missed) + ", so the state and the results may keep deleted keys";
  const auto remedy = joined("for exact results, stop all workers, run ",
                             cited(command_for("streams reset", application, "--yes")),
                             ", and delete the output topics or write to new ones");
  // A successor may have read the tombstones, and a task that has committed nothing begins again without any key.
  const std::pair place{input, at.committed[input]};
  if (place.second < 0 || std::exchange(missed_deletions_at_, place) != place)
    return error{ec::offset_out_of_range, to_string(missed)};
  return fatal(
      with_remedy(ec::offset_out_of_range, message,
                  joined(remedy, "; to go on with those keys instead: ",
                         command_for("group seek", application, "--accept-missed-deletions"),
                         "; a topic without a delete.retention.ms of its own waits for the application")));
}

} // namespace pessoa::streams
