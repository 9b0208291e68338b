// Decides which marks a node reports for its disk, and when. docs/internals/protocols/membership.md.
//
// Below the reserve the disk is *full*. Below twice the reserve it is *low*, and also for an hour after it was full, so that
// leaderships do not move back and forth while a disk hovers at the limit.
#pragma once

#include "schema/records/metadata_records.hpp"
#include "schema/seams/clock.hpp"

#include <optional>

namespace pessoa::protocol {

class disk_watch {
public:
  static constexpr duration low_after_full = std::chrono::hours{1};

  explicit disk_watch(uint64_t reserve_bytes) : reserve_bytes_(reserve_bytes) {}

  // The marks to report, if they differ from the committed ones. `free_bytes`: nullopt while unknown. `refusing`: the last
  // write was refused for lack of space.
  std::optional<node_marks> check(std::optional<uint64_t> free_bytes, bool refusing,
                                  const node_marks& committed, instant now);

private:
  uint64_t reserve_bytes_;
  std::optional<instant> last_full_;
};

} // namespace pessoa::protocol
