// The one recovery of a view: its results are compared with those that its readers have.
#pragma once

#include "services/view/view_cache.hpp"

#include <unordered_map>

namespace pessoa::view {

// The values that readers have, as hashes of 64 bits.
class published_results {
public:
  // No value: the key is deleted.
  void note(std::string_view key, std::optional<std::string_view> value);
  // The changes that make them the cache's results.
  [[nodiscard]] result_changes difference_to(const view_cache& cache) &&;

private:
  std::unordered_map<std::string, size_t> hashes_; // by key
};

// All that the view's former tasks have committed. Requires: they are fenced, and this one has written no result.
routine<published_results> read_output(client::cluster_access& cluster, std::string topic);

} // namespace pessoa::view
