#include "services/sql/execution/memory_budget.hpp"

#include "schema/base/assert.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace pessoa::sql {

void memory_budget::account::grow(size_t bytes) {
  bytes_ += bytes;
  budget_.bytes_ += bytes;
  if (budget_.bytes_ <= budget_.bytes_max_) return;
  const auto& largest = *std::ranges::max_element(budget_.accounts_, {}, &account::bytes_);
  auto in_mib = [](size_t count) { return static_cast<double>(count) / (1 << 20); };
  throw query_failure{ec::overloaded,
                      fmt::format("the query needs more than {:.4g} MiB of memory, with {:.4g} MiB for {}",
                                  in_mib(budget_.bytes_max_), in_mib(largest.bytes_), largest.purpose_),
                      largest.remedy_ + ", " + budget_.how_to_raise_};
}

void memory_budget::account::shrink(size_t bytes) {
  PESSOA_ASSERT(bytes <= bytes_, bytes, bytes_, purpose_);
  bytes_ -= bytes;
  budget_.bytes_ -= bytes;
}

} // namespace pessoa::sql
