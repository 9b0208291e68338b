// The groups of a table's rows: applies each change, and emits one result for it. docs/internals/protocols/tables.md
#pragma once

#include "services/streams/core/operators.hpp"

namespace pessoa::streams {

class group_operator final : public stream_operator {
public:
  group_operator(task_context& context, const detail::group_node& node, store& state);

  void push(const element& change, size_t input) override;

  // With each commit: the position in the repartition.
  void save_position(std::optional<int64_t> position, int32_t epoch);
  // Of the leader that wrote the record before the stored position, or -1.
  [[nodiscard]] int32_t epoch() const { return epoch_; }
  // A change must be applied exactly once, so an offset that would repeat or skip one gives way to the stored position.
  [[nodiscard]] int64_t corrected_offset(int64_t group_offset) const;

private:
  int64_t apply(void* state, std::string_view change);

  const detail::group_node& node_;
  store& state_;
  detail::box tombstone_;
  int64_t position_ = -1, applied_end_ = 0;
  int32_t epoch_ = -1;
  bool has_applied_ = false; // since the last commit
  std::string key_;
};

} // namespace pessoa::streams
