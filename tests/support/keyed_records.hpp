// Records with keys, and a log of them read back as people see it: for tests of compaction.
#pragma once

#include "schema/batch/record_batch.hpp"

#include <map>
#include <optional>
#include <string>
#include <vector>

namespace pessoa::test {

struct keyed_record {
  std::string key;
  std::optional<std::string> value; // none: a tombstone

  friend bool operator==(const keyed_record&, const keyed_record&) = default;
};

inline bytes keyed_batch(offset base, const std::vector<keyed_record>& records,
                         leader_epoch epoch = leader_epoch{0}, const batch_identity& producer = {},
                         compression codec = compression::none) {
  batch_builder builder{codec};
  for (auto& r : records) {
    record_view view{timestamp{1000}, as_bytes(r.key), std::nullopt, {}};
    if (r.value) view.value = as_bytes(*r.value);
    builder.add(view);
  }
  auto data = builder.finish(producer);
  stamp_batch(data.data(), base, epoch);
  return bytes::take(std::move(data));
}

// Adds the records of some batches, one after another, under their offsets.
inline void add_records(byte_view batches, std::map<int64_t, keyed_record>& out) {
  while (!batches.empty()) {
    auto size = parse_batch_header(batches).value().size();
    auto reader = batch_reader::open(batches.first(size)).value();
    while (auto next = reader.next().value()) {
      keyed_record r{std::string{as_text(next->record.key.value_or(byte_view{}))}, std::nullopt};
      if (next->record.value) r.value = std::string{as_text(*next->record.value)};
      out.emplace(next->at.value(), std::move(r));
    }
    batches = batches.subspan(size);
  }
}

} // namespace pessoa::test
