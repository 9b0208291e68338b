#include "services/reports/queue_limit.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/records/queue_progress.hpp"

#include <cstdlib>

namespace pessoa::reports {

std::optional<reached_limit> find_reached_limit(const client::queue_description& queue) {
  static const std::string setting = "share.partition.max.record.locks";
  const auto value = queue.config.find(setting);
  if (value == queue.config.end()) return std::nullopt;
  const int64_t limit = std::strtoll(value->second.c_str(), nullptr, 10);
  reached_limit out;
  for (const auto& each : queue.partitions) {
    const auto& counts = each.counts;
    const auto waiting = each.lag().value_or(0) - counts.unfinished();
    // Where most of them are held, the workers are merely busy.
    if (waiting <= 0 || counts.unfinished() < limit || counts.delayed <= counts.held) continue;
    if (out.waiting == 0)
      out.problem = joined("cannot start the later jobs of ", to_string(each.at),
                           ", because jobs that wait for a retry fill its ", setting, " of ", limit);
    out.waiting += waiting;
  }
  if (out.waiting == 0) return std::nullopt;
  out.remedy = "more workers cannot help: mend what makes these jobs fail, ";
  out.remedy += limit < open_records_max
                    ? joined("or run ", cited(command_for("queue alter", queue.name, "-c",
                                                          joined(setting, "=", open_records_max))))
                    : "or lower share.delivery.count.limit so that they die sooner, and retry them later";
  return out;
}

} // namespace pessoa::reports
