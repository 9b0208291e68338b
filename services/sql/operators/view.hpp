// A view: its operators, its failed rows, and its results by key.
//
// After a step that publishes, the published results are the statement's answer for all records that were added.
// Functions throw query_failure, and whatever the hooks throw.
#pragma once

#include "services/sql/operators/dataflow.hpp"

namespace pessoa::sql {

class view {
public:
  // No value: the key has no result any more. The value of an INSERT is an encoded view_result.
  using publisher = std::function<void(std::string_view key, std::optional<std::string_view> value)>;

  // Turns a result into a record. Its functions may be empty, and throw data_error.
  struct result_encoder {
    std::function<std::string(std::string)> key = {}, value = {};
    size_t key_bytes_max = SIZE_MAX, bytes_max = SIZE_MAX;
    std::string limit_name = {}; // of the latter
  };

  // `of` is a view's plan. It and `memory` outlive this. The view takes the place of `hooks.on_failure`.
  view(const plan& of, memory_budget& memory, operator_hooks hooks, bool skips_failures,
       result_encoder encode);

  // For each source that reads the record's topic.
  [[nodiscard]] scan_operator& scan(size_t source) const { return operators_.scan(source); }
  // Publishes each key whose result has changed, unless a row has failed and may not be skipped. The time does not go back.
  void step(int64_t now_micros, const publisher& publish);

  // Those that it has published.
  void for_each_result(const publisher& visit);
  [[nodiscard]] bool has_result(std::string_view key) { return published_.find(key).has_value(); }
  // The rows that have failed, with their weights.
  [[nodiscard]] const std::map<row_failure, int64_t>& failures() const { return failures_; }
  // Both throw what their arguments throw. Requires: no record has come since the last step, or since the construction.
  void save(const state_writer& write);
  void load(const state_reader& read);
  // For further tables that are to share its memory and its disk.
  [[nodiscard]] state_store& tables() { return operators_.tables(); }

private:
  operator_hooks with_failures(operator_hooks hooks);
  void count_failure(const row_failure& failure, int64_t weight);
  void encode(std::string& usual_key, std::string& full_key, std::string& value) const;
  void take(values result, int64_t weight);
  void mark_first_results(std::string_view usual_key);
  void publish_result(std::string_view usual_key, std::string_view full_key, const publisher& publish);
  void publish_key(std::string_view key, const std::optional<std::string>& value, const publisher& publish);

  const plan& plan_;
  bool skips_failures_;
  result_encoder encode_;
  memory_budget::account& memory_;
  std::map<row_failure, int64_t> failures_;
  int64_t now_micros_ = INT64_MIN;
  dataflow operators_;
  // By the usual key (result_keys.hpp), and by the full key if that is another.
  state_table results_{tables(), memory_}, changed_{tables(), memory_};
  state_table published_{tables(), memory_};
  std::vector<state_table*> own_tables_ = tables().tables();
};

} // namespace pessoa::sql
