// Holds the offsets of groups back until the bucket has all records that were written before they were read. So after a
// restore no group is past input whose results are missing. docs/internals/protocols/catalogs.md
#pragma once

#include "protocol/archive/catalog_format.hpp"
#include "protocol/group/offset_rewind.hpp"
#include "schema/records/upload_messages.hpp"
#include "schema/seams/clock.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <vector>

namespace pessoa::protocol {

struct offsets_reading {
  static constexpr uint64_t unknown_changes = UINT64_MAX; // so it is not taken for the coordinator's newest

  std::vector<saved_offset> offsets;
  instant at{};
  uint64_t changes = 0; // of the coordinator, before it
};

// Of all partitions that upload. nullopt: no confirmed leader has answered.
using surveyed_uploads = std::map<partition_key, std::optional<peer::upload_progress>>;

class offset_gate {
public:
  // Uploads take one interval, so this many readings wait at a time, at equal distances.
  static constexpr int readings_per_interval = 4;

  struct blocker {
    partition_key partition;
    instant since{};
  };

  explicit offset_gate(duration interval) : spacing_(interval / readings_per_interval) {}

  // Requires: the survey began after the reading. A partition that it lacks is no longer waited for.
  void advance(offsets_reading newest, const surveyed_uploads& uploads);
  // For offsets that need not wait, such as those that the bucket has. No earlier reading waits any longer.
  void pass(offsets_reading reading);
  // Applies deletions and seeks back to the reading that has passed. advance() does so too.
  void limit(const std::vector<saved_offset>& current);
  // Lowers all readings, because the results that they have waited for may be written again. Returns whether the one that
  // has passed has changed.
  bool rewind(const std::vector<offset_rewind>& rewinds);

  // The newest reading that may be saved, without what has been deleted or moved back since.
  [[nodiscard]] const std::optional<offsets_reading>& passed() const { return passed_; }
  // Of the oldest reading that waits; nullopt if the newest has passed.
  [[nodiscard]] std::optional<blocker> blocked_by() const;

private:
  struct waiting_reading {
    offsets_reading reading;
    std::map<partition_key, offset> ends; // that the bucket has not reached
  };

  duration spacing_;
  // The oldest is the first. None is replaced, because the uploads of a busy partition never reach its newest end.
  std::deque<waiting_reading> waiting_;
  std::optional<offsets_reading> passed_;
};

} // namespace pessoa::protocol
