// One group of GROUP BY, for one window if the query has any. Functions throw data_error.
#pragma once

#include "services/sql/planner/plan.hpp"

namespace pessoa::sql {

// The keys, the input of each aggregate, and with a window the time.
values make_group_input(const grouping_plan& of, const row& in);
// The same bytes for inputs of the same group, whatever their window.
std::string group_key(const grouping_plan& of, const values& input);
// Requires: a window.
int64_t time_ms_of(const values& group_input);

struct window_bounds {
  int64_t start_ms = 0, end_ms = 0;
};

// The windows that have the time. Requires: tumble or hop.
void for_each_window(const window_plan& window, const types::time_zone& zone, int64_t time_ms,
                     const std::function<void(window_bounds)>& visit);
// The same bytes for the same window, in the order of their starts.
void append_window_key(std::string& out, const window_plan& of, window_bounds window);

struct group {
  values keys; // as its first record spells them
  std::vector<accumulator> totals;

  void add(const grouping_plan& of, const values& input);
  void merge(const grouping_plan& of, const group& other);

  // None if it fails HAVING.
  [[nodiscard]] std::optional<values> result(const plan& of, window_bounds window) const;
  [[nodiscard]] bool satisfies_having(const plan& of) const;
  // A JSON object of its keys, and of its window's start.
  [[nodiscard]] std::string key_as_json(const grouping_plan& of, window_bounds window) const;
  // For a message.
  [[nodiscard]] std::string describe(const grouping_plan& of, window_bounds window) const;

  [[nodiscard]] size_t heap_bytes() const;

  // docs/internals/formats/streams.md has the bytes.
  void encode(std::string& out) const;
  static group decode(std::string_view bytes);
};

} // namespace pessoa::sql
