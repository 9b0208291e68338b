// Which pairs of features (run/features.hpp) have met over a batch: both took effect in one seed.
#pragma once

#include <atomic>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace pessoa::sim {

struct feature_pairs {
  std::vector<std::pair<std::string, std::string>> met, unmet;
  std::vector<std::string> absent; // features that took effect in no seed
};

// It has no pointers, so that the processes of a batch can share it.
class pair_table {
public:
  // The features of one seed. Names that feature_names() lacks are ignored.
  void add(const std::set<std::string>& features);
  [[nodiscard]] feature_pairs pairs() const;

private:
  static constexpr size_t features_max = 96;
  std::atomic<bool> met_[features_max][features_max] = {}; // by place in feature_names()
};

// The count, and the pairs that have not met.
std::string pairs_report(const feature_pairs& of);
std::string pairs_json(const feature_pairs& of);

} // namespace pessoa::sim
