// A view's state for one plan: all that it has read, and its results. It can be dropped at any time, and made again.
#pragma once

#include "services/query/query.hpp"
#include "services/sql/operators/view.hpp"
#include "services/view/cache_file.hpp"
#include "services/view/step_reader.hpp"

#include <map>
#include <set>

namespace pessoa::view {

struct view_setup {
  // It may block. It is called again for each new cache.
  std::function<result<query::planned_query>()> plan;
  sql::view::result_encoder encode = {};
  size_t memory_bytes = 256 << 20;
  // For the state beyond that. Its argument is the memory for buffers. Empty: the view fails there.
  std::function<std::unique_ptr<sql::spill_store>(size_t)> open_disk = {};
  cache_file saved = {};
  bool skips_bad_rows = false;
  std::set<std::string> read_columns = {}; // that earlier workers have recorded
  std::function<void(const std::string&)> say, warn;
};

// Error: invalid_config, for an input that loses rows without a tombstone, or an owned table that lacks a column that is read.
result<void> check_inputs(const query::planned_query& query);

// The shortest time within which one of the inputs erases a deleted value; none if that is the default.
std::optional<int64_t> find_erasure_bound_ms(const query::planned_query& query);

// Functions throw sql::query_failure. The cache must then be dropped.
class view_cache {
public:
  // `cluster` and `setup` outlive it.
  view_cache(client::cluster_access& cluster, const view_setup& setup, query::planned_query query);
  view_cache(const view_cache&) = delete;
  view_cache& operator=(const view_cache&) = delete;

  // Brings the results to the present cuts, and to a time that is not before this one. After an error it must be
  // dropped too.
  routine<void> step(int64_t earliest_micros);
  // The same once records have come. After `patience` only the clock moves.
  routine<void> follow(duration patience);

  // If that spares the next worker enough. Afterwards it must be dropped, unless its last step has ended.
  void save();
  // For a step that waits long. follow() does it by itself.
  void purge_if_due();

  // Passes on the changes of the steps so far, each key once and in their order, until `visit` returns false. True: none is
  // left. Requires: no step in between.
  using change_visitor = std::function<bool(std::string_view key, std::optional<std::string_view> value)>;
  bool take_changes(const change_visitor& visit);
  void add_change(std::string_view key, std::optional<std::string_view> value);
  void drop_changes();
  // The results as of the last step that was not held.
  void for_each_result(const sql::view::publisher& visit) { view_.for_each_result(visit); }
  [[nodiscard]] bool has_result(std::string_view key) { return view_.has_result(key); }
  // Whether a bad row keeps the last step's results back.
  [[nodiscard]] bool is_held() const { return !setup_.skips_bad_rows && !view_.failures().empty(); }
  [[nodiscard]] const std::map<sql::row_failure, int64_t>& failures() const { return view_.failures(); }
  [[nodiscard]] int64_t time_micros() const { return time_micros_; }
  [[nodiscard]] const query::planned_query& query() const { return query_; }
  [[nodiscard]] step_reader& reader() { return reader_; }
  [[nodiscard]] sql::state_store& tables() { return view_.tables(); }
  [[nodiscard]] sql::memory_budget::account& result_memory() { return result_memory_; }

private:
  [[nodiscard]] std::string identity() const;
  void load();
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
  sql::memory_budget::account& result_memory_ =
      memory_.open("the results", "select fewer columns, filter with WHERE");
  std::unique_ptr<sql::spill_store> disk_;
  sql::view view_;
  step_reader reader_;
  sql::state_table changes_{view_.tables(), result_memory_}; // by key; a value has a byte in front
  std::string next_change_;
  int64_t time_micros_ = 0;
  duration cut_pause_{}; // grows while records wait for a cut
  instant inputs_checked_at_, purged_at_;
  duration purge_interval_;
  bool has_stepped_ = false, has_checked_names_ = false;
  uint64_t loaded_records_ = 0, saved_records_ = 0; // that it had read, also under former workers
};

} // namespace pessoa::view
