#include "client/worker/reader_position.hpp"

#include "schema/base/assert.hpp"

#include <algorithm>

namespace pessoa::client {

position_verdict check_topic(const std::string& stored_id, const topic_info& now) {
  using enum position_fate;
  if (stored_id == now.id) return {};
  const auto origin = std::ranges::find(now.origins, stored_id, &topic_origin::id);
  if (origin != now.origins.end())
    return {.is = is_unpromoted(now) ? unpromoted : restored,
            .restores = static_cast<size_t>(origin - now.origins.begin()) + 1};
  const bool hides_origin = now.origins.empty() && (now.restore_source != 0 || now.mirror);
  return {.is = hides_origin ? unknown_copy : replaced, .restores = std::nullopt};
}

position_verdict check_position(const reader_position& stored, const partition_state& now) {
  using enum position_fate;
  PESSOA_ASSERT(now.index >= 0, now.index);
  const auto lineage = now.topic != nullptr ? check_topic(stored.topic_id, *now.topic) : position_verdict{};
  if (lineage.is != same && lineage.is != restored) return lineage;
  const auto restores = lineage.restores.value_or(0);
  const auto lacks = [restores](position_fate is, int64_t from, int64_t to) {
    PESSOA_ASSERT(from < to, from, to);
    return position_verdict{is, from, to, restores};
  };

  const auto offset = stored.offset;
  if (now.topic != nullptr) {
    auto copied = offset;
    for (size_t i = 0; i < restores; ++i)
      copied = std::min(copied, end_in(now.topic->origins[i].stable_ends, now.index));
    if (copied < offset) return lacks(ahead_of_restore, copied, offset);
    if (now.index >= std::ssize(now.topic->partitions))
      return {.is = partition_missing, .restores = restores};
  }
  if (offset < 0) return lineage;

  const bool has_epoch = stored.epoch >= 0 && restores == 0;
  const auto kept = std::min(now.end.value_or(offset), has_epoch ? now.epoch_end.value_or(offset) : offset);
  if (kept < offset) return lacks(truncated, kept, offset);
  const auto start = now.start.value_or(0);
  if (start > offset) return lacks(expired, offset, start);
  auto watch = stored.deletions;
  const auto missed = now.marks ? watch.check({}, offset, start, *now.marks) : std::nullopt;
  if (!missed) return lineage;
  return lacks(missed->is_certain ? deletions_missed : deletions_in_doubt, missed->from, missed->to);
}

} // namespace pessoa::client
