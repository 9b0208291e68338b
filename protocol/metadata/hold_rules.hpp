// The holds with which backups keep compaction and DeleteRecords away from the topics that they are still to copy.
//
// A hold ends only by a record. So a renewal that succeeds proves that it has lasted, whatever the clocks did.
// docs/internals/protocols/backup.md
#pragma once

#include "protocol/metadata/metadata_image.hpp"
#include "schema/records/controller_requests.hpp"
#include "schema/seams/clock.hpp"

namespace pessoa::protocol {

// Always one record, so that its commit also shows the caller all earlier changes. Internal topics and those that are being
// restored are not held. Errors: unsupported_version, not_found (the hold has ended), overloaded (too many holds).
result<metadata_records> change_hold(const change_hold_request& request, const metadata_image& image);

// The leading controller keeps them in memory; the next one begins anew.
class hold_leases {
public:
  static constexpr duration lease = std::chrono::seconds{7};

  // The records that end the holds without a renewal in that time. Call it after each change of the image.
  metadata_records expire(const metadata_image& image, instant now);
  [[nodiscard]] std::optional<instant> next_deadline() const;

private:
  struct timer {
    int64_t renewals = -1;
    instant due;
  };
  std::map<metadata_index, timer> timers_;
};

} // namespace pessoa::protocol
