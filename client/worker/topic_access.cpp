#include "client/worker/topic_access.hpp"

#include "client/cluster_state.hpp"
#include "client/core/scan_plan.hpp"
#include "client/rpc/admin_calls.hpp"
#include "client/rpc/place_questions.hpp"
#include "client/rpc/table_passes.hpp"
#include "client/rpc/transaction_calls.hpp"
#include "schema/base/joined.hpp"
#include "schema/topic_config.hpp"

namespace pessoa::client {

namespace {

constexpr duration topic_pause = std::chrono::milliseconds{20};
// The transactions of workers end sooner.
constexpr duration transaction_check_interval = std::chrono::seconds{2};

// Returns the number of records, and moves `from` to the end. Each pass has a reader of its own, because the one before may have gone beyond its end.
routine<int64_t> read_pass(cluster_access& cluster, topic_id topic, table_pass pass, reader_position& from,
                           const record_visitor& visit) {
  const auto& at = pass.at;
  scan_plan plan;
  plan.set(at, pass.range);
  partition_reader reader{cluster, at, topic, from};
  for (auto watching = watch_open_transactions(cluster, {std::pair{at, pass.range.end}}); !plan.is_done();) {
    watching.poll();
    PESSOA_CO_TRY(auto slice, reader.read());
    if (slice.missed && slice.missed->is_certain) // the next attempt needs none of them
      co_return error{ec::timed_out, to_string(*slice.missed)};
    const bool is_idle = slice.records.empty();
    const auto within = plan.cut(std::move(slice.records));
    for (const auto& record : within.kept)
      PESSOA_CO_CHECK(visit(record));
    pass.records += std::ssize(within.kept);
    plan.advance(at, slice.position.value_or(0));
    PESSOA_AWAIT_CHECK(cluster.yield(is_idle && !plan.is_done() ? duration::max() : duration::zero()));
  }
  from = {.offset = pass.range.end, .deletions = reader.deletions()};
  co_return pass.records;
}

} // namespace

bool has_retention(const topic_info& topic) {
  topic_config config;
  for (const auto* key : {"cleanup.policy", "retention.ms", "retention.bytes"})
    if (const auto given = topic.config.find(key); given != topic.config.end())
      static_cast<void>(config.set(given->first, given->second)); // the node has checked it
  const bool removes =
      config.cleanup == cleanup_policy::remove || config.cleanup == cleanup_policy::compact_and_remove;
  return removes && (config.retention_ms >= 0 || config.retention_bytes >= 0);
}

pending<known_topic> find_topic(cluster_access& cluster, const std::string& name) {
  return cluster.call<known_topic>([name](engine& core) {
    return core.topic(name).then([&core, name](result<known_topic> found) {
      if (found) core.follow(name);
      return found;
    });
  });
}

routine<ensured_topic> ensure_topic(cluster_access& cluster, new_topic wanted) {
  wanted.committed_only = true;
  for (bool created = false;;) {
    PESSOA_AWAIT(auto found, find_topic(cluster, wanted.name));
    if (found) co_return ensured_topic{std::move(*found), created};
    if (found.error().code != ec::unknown_topic) co_return found.error();
    PESSOA_AWAIT(const auto made,
                 cluster.call<topic_info>([wanted](engine& core) { return create_topic(core, wanted); }));
    if (!made && made.error().code != ec::topic_exists) co_return made.error();
    created = created || made.ok();
    if (!made) PESSOA_AWAIT_CHECK(cluster.sleep(topic_pause));
  }
}

routine<void> watch_open_transactions(cluster_access& cluster, std::map<topic_partition, int64_t> ends) {
  std::map<topic_partition, int64_t> told; // last stable offsets
  while (!ends.empty() && cluster.config().read_committed) {
    PESSOA_AWAIT_CHECK(cluster.sleep(transaction_check_interval));
    std::vector<place_question> questions;
    questions.reserve(ends.size());
    for (const auto& [at, end] : ends)
      questions.push_back({at, at_end{}, true});
    // The reader reports errors.
    PESSOA_AWAIT(const auto found, cluster.call<std::vector<place_found>>(
                                       [questions](engine& core) { return find_places(core, questions); }));
    for (size_t i = 0; found && i < questions.size(); ++i) {
      const auto& at = questions[i].at;
      const auto stable = (*found)[i].offset.value_or(0);
      if (stable >= ends.at(at))
        ends.erase(at);
      else if (std::exchange(told.try_emplace(at, -1).first->second, stable) != stable)
        cluster.note_trouble(joined("an open transaction holds back ", to_string(at), " from offset ", stable,
                                    " on; 'pessoa txn list --open' shows it"));
    }
  }
  co_return result<void>{};
}

reader_position position_in(const std::vector<group_position>& offsets, const topic_partition& at) {
  const auto found = std::ranges::find(offsets, at, &group_position::at);
  if (found == offsets.end()) return {};
  return {to_string(found->topic), found->offset, found->epoch,
          deletion_watch::from_metadata(found->metadata)};
}

// A new leader's high watermark may lag, so the epoch alone tells of a truncation.
result<position_verdicts> check_group_positions(const cluster& on, const std::string& group,
                                                const topic_description& topic) {
  std::vector<topic_partition> all;
  for (const auto& log : topic.partitions)
    all.push_back({topic.topic.name, log.partition.index});
  const auto ask_offsets = [group, all](engine& core) { return stable_offsets(core, group, all); };
  PESSOA_TRY(const auto offsets, on.internals()->wait<std::vector<group_position>>(ask_offsets));
  position_verdicts out;
  for (size_t i = 0; i < all.size(); ++i) {
    const auto& log = topic.partitions[i];
    const auto stored = position_in(offsets, all[i]);
    if (log.error || stored.offset < 0) continue;
    const auto ask = [at = all[i], stored](engine& core) {
      return find_truncation(core, at, stored.offset, stored.epoch);
    };
    PESSOA_TRY(const auto epoch_end, on.internals()->wait<std::optional<int64_t>>(ask));
    out[all[i]] = check_position(
        stored,
        {.start = log.log_start, .epoch_end = epoch_end, .marks = deletion_marks{log.tombstones_end}});
  }
  return out;
}

routine<void> read_up_to(cluster_access& cluster, known_topic topic, int32_t partition,
                         std::optional<int64_t> end, record_visitor visit, reader_position from,
                         on_compaction compaction) {
  const topic_partition at{topic.info.name, partition};
  if (!end) {
    PESSOA_AWAIT_TRY(const auto ends, cluster.call<std::vector<place_found>>([at](engine& core) {
      return find_places(core, {{at, at_end{}}});
    }));
    end = ends.front().offset.value_or(0);
  }
  std::optional pass = table_pass{.at = at,
                                  .range = {std::max<int64_t>(from.offset, 0), *end},
                                  .has_fixed_end = compaction == on_compaction::fail};
  while (pass) {
    PESSOA_AWAIT_TRY(pass->records, read_pass(cluster, topic.id, *pass, from, visit));
    if (compaction == on_compaction::ignore || !pass->has_holes()) break;
    auto asking = cluster.call<std::optional<table_pass>>(
        [done = *pass](engine& core) { return next_pass(core, done); });
    PESSOA_AWAIT_TRY(pass, std::move(asking));
  }
  co_return result<void>{};
}

result<void> read_partition(const cluster& from, const topic_partition& at, const record_visitor& visit) {
  PESSOA_TRY(auto reader, scan::open(from, {.deleted = on_deleted::fail,
                                            .compaction = on_compaction::read_past,
                                            .settings = {{"isolation.level", "read_uncommitted"}}}));
  PESSOA_CHECK(reader.add_to_end({at}, on_open_transaction::wait));
  return reader.for_each(visit);
}

} // namespace pessoa::client
