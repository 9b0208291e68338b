// A task's counts of skipped records, as the metadata of its committed offsets has them. They are stored in the task's
// transactions, so work that is aborted or repeated does not count. docs/internals/formats/streams.md
#pragma once

#include "pessoa/streams/status.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace pessoa::streams {

// A task that finds no counts in its offsets begins a new series, because a seek or a worker of an earlier release may have
// removed one.
struct count_series {
  std::string id; // unique within the application; without spaces and commas
  problem_counts counts = {};

  static std::optional<count_series> from_metadata(std::string_view metadata);
  void append_to(std::string& metadata) const;

  friend bool operator==(const count_series&, const count_series&) = default;
};

problem_counts& operator+=(problem_counts& to, const problem_counts& more);
// Only the counts that never decrease.
problem_counts events_of(const problem_counts& counts);
// Of two copies of one series.
bool is_newer(const problem_counts& a, const problem_counts& b);

} // namespace pessoa::streams
