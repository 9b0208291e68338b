// A view's state for one plan: all that it has read, and its results. It can be dropped at any time, and made again.
#pragma once

#include "services/query/query.hpp"
#include "services/sql/operators/view.hpp"
#include "services/view/step_reader.hpp"

#include <map>

namespace pessoa::view {

// No value: the key has no result any more.
using result_changes = std::map<std::string, std::optional<std::string>>;

struct view_setup {
  // It may block. It is called again for each new cache.
  std::function<result<query::planned_query>()> plan;
  sql::view::result_encoder encode = {};
  size_t memory_bytes = 256 << 20;
  bool skips_bad_rows = false;
  std::function<void(const std::string&)> say, warn;
};

// Error: invalid_config, with the command that cures it, for an input that loses rows without a tombstone.
result<void> check_keeps_rows(const client::topic_info& input);

class view_cache {
public:
  // `cluster` and `setup` outlive it.
  view_cache(client::cluster_access& cluster, const view_setup& setup, query::planned_query query);
  view_cache(const view_cache&) = delete;
  view_cache& operator=(const view_cache&) = delete;

  // Brings the results to the present cuts, and to a time that is not before this one. Errors: outdated(), and those of
  // the statement. The cache must then be dropped.
  routine<void> step(int64_t earliest_micros);
  // The same once records have come. After `patience` only the clock moves.
  routine<void> follow(duration patience);

  // Those of the steps since the last call. There are none while is_held().
  result_changes take_changes() { return std::exchange(changes_, {}); }
  // The results as of the last step that was not held.
  void for_each_result(const sql::view::publisher& visit) const { view_.for_each_result(visit); }
  // Whether a bad row keeps the last step's results back.
  [[nodiscard]] bool is_held() const { return !setup_.skips_bad_rows && !view_.failures().empty(); }
  [[nodiscard]] const std::map<sql::row_failure, int64_t>& failures() const { return view_.failures(); }
  [[nodiscard]] int64_t time_micros() const { return time_micros_; }
  [[nodiscard]] const query::planned_query& query() const { return query_; }
  [[nodiscard]] const step_reader& reader() const { return reader_; }

private:
  bool add(size_t input, const client::received& record);
  routine<void> read_step();
  result<void> end_step();
  result<void> check_names();

  client::cluster_access& cluster_;
  const view_setup& setup_;
  query::planned_query query_;
  std::vector<std::vector<size_t>> sources_; // by input
  schemas::record_decoding decoding_;
  sql::memory_budget memory_;
  sql::view view_;
  step_reader reader_;
  result_changes changes_;
  int64_t time_micros_ = 0;
  duration cut_pause_{}; // grows while records wait for a cut
  instant inputs_checked_at_;
};

} // namespace pessoa::view
