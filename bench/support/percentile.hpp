// The smallest of some values that at least this share of them does not exceed: percentile(ms, 0.99).
#pragma once

#include <algorithm>
#include <cmath>
#include <vector>

namespace pessoa::bench {

inline double percentile(std::vector<double> values, double share) {
  if (values.empty()) return 0;
  std::sort(values.begin(), values.end());
  auto rank = static_cast<size_t>(std::ceil(share * static_cast<double>(values.size())));
  return values[std::max<size_t>(rank, 1) - 1];
}

} // namespace pessoa::bench
