// The one recovery of a view: its results are compared with those that its readers have.
#pragma once

#include "services/view/view_cache.hpp"

namespace pessoa::view {

// The values that readers have, as hashes of 64 bits. Functions throw sql::query_failure.
class published_results {
public:
  // Both outlive it.
  published_results(sql::state_store& store, sql::memory_budget::account& memory) : hashes_(store, memory) {}

  // No value: the key is deleted.
  void note(std::string_view key, std::optional<std::string_view> value);
  // Replaces the cache's changes by those that turn these values into its results.
  void find_difference(view_cache& cache);

private:
  sql::state_table hashes_; // by key
};

// A topic's id, and the sum of its partitions' starts.
using topic_start = std::pair<std::string, int64_t>;

// Notes all that the view's former tasks have committed. Requires: they are fenced, and this one has written no result.
routine<topic_start> read_output(client::cluster_access& cluster, std::string topic, published_results& into);
// Ends only when the topic may lack results that were read from it: it was deleted, or has lost its first records.
routine<void> await_output_loss(client::cluster_access& cluster, std::string topic, topic_start read_from);

} // namespace pessoa::view
