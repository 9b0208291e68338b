#include "services/connect/runtime/lost_input.hpp"

#include "client/worker/remedy.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/shell_word.hpp"
#include "services/connect/runtime/keyed_sink.hpp"

#include <functional>
#include <ranges>
#include <string>

namespace pessoa::connect {

namespace {

// `emptying` is empty for a destination that only appends.
error lacks_deletions(const std::string& connector, const client::missed_deletions& missed,
                      const std::string& emptying) {
  std::vector<std::string> remedies;
  if (!emptying.empty())
    remedies.push_back(
        joined("for an exact copy, stop the sink, ", emptying, ", and run: ", reset_command(connector)));
  remedies.push_back(joined(emptying.empty() ? "to go on without them, stop the sink and run: "
                                             : "to go on with those keys instead: ",
                            command_for("group seek", state_topic_of(connector), "--accept-missed-deletions"),
                            "; a topic without a delete.retention.ms of its own waits for the sink"));
  return blocked(joined(to_string(missed), emptying.empty() ? ", so the destination lacks those deletions"
                                                            : ", so the destination may keep deleted keys"),
                 remedies | std::views::join_with(std::string_view{"; "}) | std::ranges::to<std::string>());
}

} // namespace

error expired_input(const std::string& connector, const client::topic_partition& at, int64_t offset,
                    const std::string& cause) {
  return client::with_remedy(ec::offset_out_of_range,
                             joined("topic ", at.topic, ", partition ", at.partition, ", offset ", offset,
                                    " is gone, and was never written", cause),
                             "to begin again at the oldest record: " + reset_command(connector));
}

std::string describe_truncation(const client::topic_partition& at, const client::position_verdict& verdict,
                                bool has_epoch) {
  const auto* reason =
      has_epoch
          ? ", but the partition has lost its newest records since, and others take their offsets"
          : ", but its group does not know that, as after a reset, a return to older disks or a crash of an "
            "earlier release, and the leader has changed, so other records may have them now";
  return joined("the sink has passed offsets ", verdict.from, " to ", verdict.to - 1, " of ", to_string(at),
                reason);
}

routine<void> block_at_missed_deletions(context& shared, std::shared_ptr<sink> destination,
                                        std::shared_ptr<const sink_partition> partition,
                                        client::missed_deletions missed) {
  const std::function<result<std::string>()> ask = [destination, partition] {
    return destination->how_to_empty(*partition);
  };
  PESSOA_AWAIT_TRY(const auto emptying, shared.call<std::string>(ask));
  co_return lacks_deletions(shared.of().name, missed, emptying);
}

result<void> check_lost_input(const std::string& connector, const client::position_verdict& verdict,
                              sink* destination, const sink_partition& partition) {
  using enum client::position_fate;
  const client::topic_partition at{partition.topic.name, partition.index};
  if (verdict.is == expired) return expired_input(connector, at, verdict.from, "");
  if (verdict.is == truncated)
    return blocked(describe_truncation(at, verdict, true),
                   joined("stop the sink, set a destination that stores offsets back to offset ",
                          verdict.from, " or before, and run: ",
                          command_for("group seek", state_topic_of(connector), "--topic", at.topic,
                                      "--partition", at.partition, "--to", verdict.from)));
  if (verdict.is != deletions_missed || destination == nullptr) return {};
  PESSOA_TRY(const auto rows, find_rows_of_topic(*destination, partition, partition.topic.id));
  PESSOA_TRY(const auto emptying, destination->how_to_empty(partition));
  if (rows.emptying_all.empty() && !emptying.empty()) return {}; // it has keys, and has been emptied
  return lacks_deletions(connector, {at, verdict.from, verdict.to, true}, rows.emptying_all);
}

} // namespace pessoa::connect
