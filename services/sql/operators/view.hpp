// A view in memory: its operators, its failed rows, and its results by key.
//
// After a step that publishes, the published results are the statement's answer for all records that were added.
// Functions throw query_failure, and whatever the hooks throw.
#pragma once

#include "services/sql/operators/dataflow.hpp"

#include <set>
#include <unordered_map>

namespace pessoa::sql {

class view {
public:
  // No value: the key has no result any more.
  using publisher = std::function<void(const std::string& key, const std::optional<std::string>& value)>;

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
  void for_each_result(const publisher& visit) const;
  // The rows that have failed, with their weights.
  [[nodiscard]] const std::map<row_failure, int64_t>& failures() const { return failures_; }

private:
  // The weights, by value. In between it can have both an old and a new one.
  using versions = std::map<std::string, int64_t>;
  // The results with one usual key (result_keys.hpp).
  struct key_group {
    std::map<std::string, versions> results; // by their full keys
    std::set<std::string> changed;
    bool had_several = false;
  };

  operator_hooks with_failures(operator_hooks hooks);
  void count_failure(const row_failure& failure, int64_t weight);
  void encode(std::string& usual_key, std::string& full_key, std::string& value) const;
  void take(values result, int64_t weight);
  void publish_group(const std::string& usual_key, key_group& group, const publisher& publish);
  void publish_key(const std::string& key, const versions* results, const publisher& publish);

  const plan& plan_;
  bool skips_failures_;
  result_encoder encode_;
  memory_budget::account& memory_;
  std::map<row_failure, int64_t> failures_;
  keyed_values<key_group> groups_;
  std::vector<uint32_t> changed_;
  std::unordered_map<std::string, std::string> published_;
  int64_t now_micros_ = INT64_MIN;
  dataflow operators_;
};

} // namespace pessoa::sql
