// Batches with chosen times, for tests of the bucket.
#pragma once

#include "schema/batch/record_batch.hpp"

#include <string>
#include <vector>

namespace pessoa::test {

// One record for each time.
inline bytes timed_batch(int64_t base, const std::vector<int64_t>& times, int32_t epoch = 0,
                         size_t value_bytes = 10) {
  batch_builder builder;
  const std::string value(value_bytes, 'v');
  for (const auto time : times)
    builder.add({timestamp{time}, std::nullopt, as_bytes(value), {}});
  auto data = builder.finish();
  stamp_batch(data.data(), offset{base}, leader_epoch{epoch});
  return bytes::take(std::move(data));
}

inline bytes concatenated(const std::vector<bytes>& parts) {
  std::vector<uint8_t> all;
  for (const auto& part : parts)
    all.insert(all.end(), part.view().begin(), part.view().end());
  return bytes::take(std::move(all));
}

} // namespace pessoa::test
