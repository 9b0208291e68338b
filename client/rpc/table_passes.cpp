#include "client/rpc/table_passes.hpp"

#include "client/backup/batch_calls.hpp"
#include "client/rpc/place_questions.hpp"
#include "client/rpc/wire_words.hpp"
#include "client/scan.hpp"
#include "client/worker/remedy.hpp"
#include "schema/base/joined.hpp"
#include "schema/batch/stored_batches.hpp"
#include "schema/error_reasons.hpp"
#include "schema/limits.hpp"
#include "schema/records/compaction_reach.hpp"
#include "schema/wire/convert.hpp"

#include <algorithm>

namespace pessoa::client {

namespace {

using pass_outcome = result<std::optional<table_pass>>;

constexpr duration catch_up_time_max = std::chrono::seconds{90};

pass_outcome complete() { return std::optional<table_pass>{}; }

// A consumer cannot tell removed records from markers and aborted ones. Requires: the range is stable.
kj::Promise<result<bool>> was_compacted(engine& core, const topic_info& topic, int32_t partition,
                                        offset_range range) {
  if (range.start >= range.end) return result<bool>{false};
  return fetch_batches(core, topic, partition, range.start, fetch_bytes_max, {})
      .then([&core, topic, partition, range](result<fetched_batches> fetched) -> kj::Promise<result<bool>> {
        if (!fetched) return result<bool>{fetched.error()};
        const auto batches = split_stored_batches(fetched->data);
        if (!batches) return result<bool>{batches.error()};
        auto next = range.start;
        for (const auto& batch : *batches) {
          if (next >= range.end) break;
          if (lacks_records(batch.header, offset{next})) return result<bool>{true};
          next = batch.header.next_offset().value();
        }
        PESSOA_ASSERT(next > range.start, range.start);
        return was_compacted(core, topic, partition, {next, range.end});
      });
}

// Whether a record beyond the pass may have replaced one of it. Followers compact on their own, and no leader knows how far.
kj::Promise<result<bool>> may_be_overtaken(engine& core, const table_pass& done) {
  if (done.may_read_followers.value_or(!core.config().rack.empty())) return result<bool>{true};
  auto ask = [partition = done.at.partition, end = done.range.end](link& to, const known_topic& topic) {
    auto call = to.consumer().offsetRequest();
    auto request = call.initRequest();
    wire::write(topic.id, request.initTopic());
    request.setPartition(partition);
    request.getAt().setTime(compaction_reach_question);
    return call.send().then([end](capnp::Response<wire::Consumer::OffsetResults>&& in) -> result<bool> {
      if (in.hasError()) return error_of(in.getError());
      return in.getResult().getTimestamp() != compaction_reach_question || in.getResult().getOffset() > end;
    });
  };
  return core.ask_leader<bool>("checking the compaction of " + to_string(done.at), link_role::consume,
                               done.at, ask);
}

pass_outcome read_on(const table_pass& done, int64_t stable_end, instant now) {
  const auto [start, end] = done.range;
  if (done.has_fixed_end)
    return with_remedy(ec::offset_out_of_range,
                       joined("compaction has removed records below offset ", end, " of ", to_string(done.at),
                              ", and later ones may have replaced them, so keys would be missing"),
                       "read without an end offset; min.compaction.lag.ms keeps replaced records for a time",
                       error_reason::overtaken_by_compaction);
  const auto first_ended = done.first_ended.value_or(now);
  if (now - first_ended > catch_up_time_max && stable_end - end >= end - start)
    return with_remedy(ec::timed_out,
                       to_string(done.at)
                           + " is written and compacted faster than it is read, so keys would be missing",
                       "raise the topic's min.compaction.lag.ms, or pause its producers",
                       error_reason::overtaken_by_compaction);
  return std::optional{table_pass{.at = done.at, .range = {end, stable_end}, .first_ended = first_ended}};
}

kj::Promise<pass_outcome> judge_holes(engine& core, const table_pass& done, const topic_info& topic,
                                      offset_range log) {
  // After the first pass, reading on is cheaper than checking the whole log.
  if (!done.first_ended && !done.has_fixed_end) return read_on(done, log.end, core.now());
  return was_compacted(core, {topic.name, topic.id, -1, {}, {}}, done.at.partition,
                       {std::max(done.range.start, log.start), done.range.end})
      .then([&core, done, log](const result<bool>& has_lost) -> pass_outcome {
        PESSOA_CHECK(has_lost);
        return *has_lost ? read_on(done, log.end, core.now()) : complete();
      });
}

} // namespace

kj::Promise<pass_outcome> next_pass(engine& core, const table_pass& done) {
  return find_places(core, {{done.at, at_start{}, true}, {done.at, at_end{}, true}})
      .then([&core, done](const result<std::vector<place_found>>& found) -> kj::Promise<pass_outcome> {
        if (!found) return pass_outcome{found.error()};
        const offset_range log{found->front().offset.value_or(0), found->back().offset.value_or(0)};
        if (log.end <= done.range.end) return complete();
        // Its policy may have changed since the read began.
        return core.topic(done.at.topic)
            .then([&core, done, log](const result<known_topic>& topic) -> kj::Promise<pass_outcome> {
              if (!topic) return pass_outcome{topic.error()};
              if (!is_compacted(topic->info)) return complete();
              return may_be_overtaken(core, done)
                  .then([&core, done, info = topic->info,
                         log](const result<bool>& is_possible) -> kj::Promise<pass_outcome> {
                    if (!is_possible) return pass_outcome{is_possible.error()};
                    if (!*is_possible) return complete();
                    return judge_holes(core, done, info, log);
                  });
            });
      });
}

} // namespace pessoa::client
