#include "services/connect/runtime/missed_deletions.hpp"

#include "schema/base/joined.hpp"

#include <functional>
#include <string>

namespace pessoa::connect {

routine<void> judge_missed_deletions(context& shared, std::shared_ptr<sink> destination,
                                     std::shared_ptr<const sink_partition> partition,
                                     client::missed_deletions missed) {
  const std::function<result<std::string>()> ask = [destination, partition] {
    return destination->how_to_empty(*partition);
  };
  PESSOA_AWAIT_TRY(const auto emptying, shared.call<std::string>(ask));
  if (emptying.empty()) {
    sink_events told;
    told.warnings.push_back(to_string(missed) + ", so the destination lacks those deletions");
    shared.report(told);
    co_return result<void>{};
  }
  const auto message = to_string(missed) + ", so the destination may keep deleted keys";
  const auto remedy =
      joined("for an exact copy, stop the sink, ", emptying, ", and run: ", reset_command(shared.of().name));
  if (!missed.is_certain) {
    sink_events told;
    told.warnings.push_back(message + "; " + remedy);
    shared.report(told);
    co_return result<void>{};
  }
  co_return blocked(message,
                    joined(remedy, "; to go on with those keys instead: pessoa group seek ",
                           shared.cluster.config().group, " --accept-missed-deletions",
                           "; keep the topic's delete.retention.ms above the sink's longest outage"));
}

} // namespace pessoa::connect
