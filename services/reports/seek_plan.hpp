// The offsets that a reset would give a consumer group.
#pragma once

#include "client/scan.hpp"
#include "pessoa/admin.hpp"
#include "services/formats/offset_expression.hpp"
#include "services/program/json.hpp"
#include "services/reports/group_progress.hpp"

namespace pessoa::reports {

// Errors: invalid_argument (also for A:B).
result<formats::place> parse_place_now(const std::string& text);

// "N" or "-N", for seek_target::is_shift.
result<formats::place> parse_shift(const std::string& text);

struct seek_target {
  formats::place to;
  std::vector<std::string> topics; // empty: all that the group has read
  std::vector<int64_t> partitions; // empty: all
  // `to` counts records from the group's offsets, forward or back. Partitions without an offset are left out.
  bool is_shift = false;
};

struct offset_change {
  std::optional<int64_t> before; // none: the group has not read it
  int64_t after = 0;
};
using seek_plan = std::map<client::topic_partition, offset_change>;

// Changes nothing. Warns of open transactions, before which a partition ends. Errors: unknown_topic, unknown_partition, offset_out_of_range;
// invalid_argument for "+N" where the group has offsets, from which its user may have meant to count.
client::result<seek_plan> plan_seek(const client::cluster& cluster, const client::group_description& group,
                                    const seek_target& target, const warning_sink& warn,
                                    const client::cancel_check& is_cancelled);
program::json seek_plan_as_json(const seek_plan& plan);

} // namespace pessoa::reports
