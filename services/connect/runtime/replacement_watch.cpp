#include "services/connect/runtime/replacement_watch.hpp"

namespace pessoa::connect {

namespace {

constexpr duration replacement_retry_pause = std::chrono::seconds{1};

// The statements before this worker's own do not count, unless compaction may have removed that.
routine<void> follow_settings(context& shared, stored_state& stored, bool& has_passed_own) {
  // Settings are written outside transactions, and must not wait for the open one of a dead worker.
  auto config = shared.cluster.config();
  config.read_committed = false;
  client::cluster_access uncommitted{shared.cluster.core(), config};
  const auto& topic = shared.state_topic;
  client::partition_reader reader{
      uncommitted, {topic.info.name, 0}, topic.id, {.offset = stored.last_offset + 1}};
  for (;;) {
    PESSOA_CO_TRY(const auto slice, reader.read());
    has_passed_own = has_passed_own || slice.has_met_compaction;
    for (const auto& record : slice.records) {
      if (!is_settings_record(record)) continue;
      PESSOA_CO_CHECK(stored.apply(record));
      has_passed_own = has_passed_own || stored.digest == shared.of().digest;
    }
    if (has_passed_own && slice.at_end_as_of && stored.digest != shared.of().digest) co_return result<void>{};
    PESSOA_AWAIT_CHECK(shared.cluster.yield(slice.records.empty() ? duration::max() : duration::zero()));
  }
}

} // namespace

routine<void> await_replacement(context& shared, stored_state before) {
  for (bool has_passed_own = before.digest == shared.of().digest;;) {
    PESSOA_AWAIT(const auto followed, follow_settings(shared, before, has_passed_own));
    if (followed) co_return followed;
    const auto& own = shared.state_topic;
    PESSOA_AWAIT(const auto now, find_topic(shared.cluster, own.info.name));
    if (now ? now->id != own.id : now.error().code == ec::unknown_topic)
      co_return blocked("topic " + own.info.name + " was deleted, which has the view's statement and status",
                        "start the worker again");
    PESSOA_AWAIT_CHECK(shared.cluster.sleep(replacement_retry_pause));
  }
}

} // namespace pessoa::connect
