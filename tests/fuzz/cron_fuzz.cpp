// Any text is refused, or has next times, which ascend.
#include "schema/base/assert.hpp"
#include "services/jobs/cron.hpp"

#include <algorithm>

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const auto line = pessoa::jobs::cron_line::parse({reinterpret_cast<const char*>(data), size});
  if (!line) return 0;
  constexpr int64_t after = 1'800'000'000'000'000;
  const auto times = line->times_after(after, {});
  PESSOA_ASSERT(!times.empty() && times.front() > after);
  PESSOA_ASSERT(std::ranges::adjacent_find(times, std::greater_equal{}) == times.end());
  return 0;
}
