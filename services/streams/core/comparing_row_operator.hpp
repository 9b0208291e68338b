// Takes over the results that a worker without stored rows has written: a join of release 0.4, or a query over one table of
// release 0.5. docs/internals/protocols/tables.md
//
// If the group's offset is ahead of the rows, the reread compares the rows with the output topic, so that its sweep writes
// only the results that differ. At all other times this is a plain result_row_operator.
#pragma once

#include "services/streams/core/result_row_operator.hpp"

namespace pessoa::streams {

class comparing_row_operator final : public result_row_operator {
public:
  comparing_row_operator(task_context& context, const detail::row_node& node, store& state)
      : result_row_operator(context, node, state) {}

  void push(const element& record, size_t input) override;
  void reached_end() override;

  // Whether resume() has found results of a run that stored no rows.
  [[nodiscard]] bool adopts_output() const { return adopts_output_; }
  [[nodiscard]] bool compares() const { return is_rereading() && progress_.comparison.is_on; }
  // If so, it can do no other work. Pass it every committed record of the output topic in order, and then end the comparison.
  [[nodiscard]] bool awaits_output() const { return progress_.at == row_progress::step::comparing; }
  void compare_with(const client::received& result);
  void end_comparison(bool was_complete);
  // Whether results that cannot be compared are taken as written; otherwise they are written again.
  [[nodiscard]] bool trusts_output() const { return progress_.comparison.trusts_output; }

private:
  void begin_reread(int64_t group_offset) override;
  [[nodiscard]] int64_t offset_to_commit() const override;
  [[nodiscard]] bool needs_result(const row_entry& row) const override;
  void store_unverified(const element& record);

  bool adopts_output_ = false;
};

} // namespace pessoa::streams
