#include "protocol/coordinator/record_queue.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace pessoa::protocol {

void record_queue::add(std::vector<keyed_record> records) {
  PESSOA_ASSERT(!records.empty());
  size_t bytes = 0;
  for (const auto& record : records)
    bytes += record.key.size() + (record.value ? record.value->size() : 0);
  unsent_.push_back({std::move(records), bytes});
  ++decided_;
}

std::vector<keyed_record> record_queue::next_batch(size_t bytes_max) {
  std::vector<keyed_record> out;
  if (in_flight_ > 0) return out;
  size_t bytes = 0;
  while (!unsent_.empty() && (out.empty() || bytes + unsent_.front().bytes <= bytes_max)) {
    auto& next = unsent_.front();
    bytes += next.bytes;
    std::move(next.records.begin(), next.records.end(), std::back_inserter(out));
    unsent_.pop_front();
    ++in_flight_;
  }
  return out;
}

void record_queue::committed() {
  PESSOA_ASSERT(in_flight_ > 0);
  committed_ += std::exchange(in_flight_, 0);
}

} // namespace pessoa::protocol
