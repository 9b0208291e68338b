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
  void note(std::string_view key, std::optional<std::string_view> value, int64_t generation = 0);
  // The newest one of all records; see schema/key_generation.hpp.
  [[nodiscard]] int64_t generation() const { return generation_; }

  struct key_counts {
    size_t all = 0;
    size_t without_result = 0;
    size_t of_former_generations = 0;
  };
  key_counts count_keys(view_cache& cache);
  // Replaces the cache's changes by those that turn these values into its results. With `rewrites_all`, each result is one.
  void find_difference(view_cache& cache, bool rewrites_all = false);

private:
  sql::state_table hashes_; // by key; each is followed by its record's generation
  int64_t generation_ = 0;
};

// A topic's id, and the sum of its partitions' starts.
using topic_start = std::pair<std::string, int64_t>;

// Notes all that the view's former tasks have committed. Requires: they are fenced, and this one has written no result.
routine<topic_start> read_output(client::cluster_access& cluster, std::string topic, published_results& into);
// Ends only when the topic may lack results that were read from it: it was deleted, or has lost its first records.
routine<void> await_output_loss(client::cluster_access& cluster, std::string topic, topic_start read_from);

} // namespace pessoa::view
