#include "client/rpc/compaction_calls.hpp"

#include "client/rpc/topic_request.hpp"
#include "schema/wire/compaction_codec.hpp"

namespace pessoa::client {

namespace {

using compaction_outcome = result<compaction_progress>;

struct compaction_wait {
  topic_info topic;
  duration patience;
  instant last_work;
  bool was_settled = false;
};

kj::Promise<compaction_outcome> await_nodes(engine& core, const compaction_wait& before) {
  return ask_about_topic<compaction_progress>(
             core, "waiting for the compaction of topic ", before.topic,
             [](wire::Admin::Client& to) { return to.compactionProgressRequest(); },
             [](auto& answer) { return wire::read_compaction_progress(answer.getProgress()); })
      .then([&core, wait = before](compaction_outcome progress) mutable -> kj::Promise<compaction_outcome> {
        if (!progress) return progress;
        // Even without patience, a replica needs a moment to commit the segment that it has closed.
        constexpr duration patience_min = std::chrono::seconds{2};
        const bool is_at_work = progress->has(remnant::outlook::going);
        if (is_at_work) wait.last_work = core.now();
        const bool is_settled = !is_at_work
                                && (!progress->has(remnant::outlook::waiting)
                                    || core.now() - wait.last_work >= std::max(wait.patience, patience_min));
        // Twice, because nodes answer at different times: a move could copy a value to one that has answered already.
        if (std::exchange(wait.was_settled, is_settled) && is_settled) return progress;
        return pause_for_compaction(core).then(
            [&core, wait](const result<bool>& /*paused*/) { return await_nodes(core, wait); });
      });
}

} // namespace

kj::Promise<compaction_outcome> compact_on_nodes(engine& core, const topic_info& topic, duration patience) {
  return ask_about_topic<bool>(
             core, "requesting the compaction of topic ", topic,
             [](wire::Admin::Client& to) { return to.compactTopicRequest(); }, seeing_change(core))
      .then([&core, topic, patience](const result<bool>& stored) -> kj::Promise<compaction_outcome> {
        if (!stored) return compaction_outcome{stored.error()};
        return await_nodes(core, {topic, patience, core.now()});
      });
}

kj::Promise<result<bool>> pause_for_compaction(engine& core) {
  constexpr auto pause = 200 * kj::MILLISECONDS;
  return core.loop().timer().afterDelay(pause).then([] { return result<bool>{true}; });
}

} // namespace pessoa::client
