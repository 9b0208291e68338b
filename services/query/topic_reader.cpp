#include "services/query/topic_reader.hpp"

#include "client/cluster_state.hpp"
#include "client/worker/reader_position.hpp"
#include "client/worker/remedy.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/error_reasons.hpp"
#include "services/reports/partition_choice.hpp"

#include <algorithm>
#include <thread>

namespace pessoa::query {

namespace {

constexpr std::chrono::milliseconds check_interval{50}, silent_wait_max{1000};

client::scan_options scan_options_for(size_t fetch_bytes) {
  return {.deleted = client::on_deleted::fail,
          .compaction = client::on_compaction::read_past,
          .settings = {{"isolation.level", "read_committed"},
                       {"max.poll.records", "8192"}, // enough for several threads
                       {"fetch.max.bytes", std::to_string(fetch_bytes)},
                       {"max.partition.fetch.bytes", std::to_string(fetch_bytes / 8)}}};
}

} // namespace

bool is_temporary(const client::error& why) {
  if (why.code == ec::unknown_topic || why.code == ec::unknown_topic_id) return false;
  return why.code == ec::timed_out || why.code == ec::disconnected || why.retriable();
}

client::result<client::table_cuts> find_cuts(const client::cluster& cluster,
                                             std::vector<client::topic_info> topics) {
  return cluster.internals()->wait<client::table_cuts>(
      [topics = std::move(topics)](client::engine& core) { return client::find_cuts(core, topics); });
}

client::result<topic_reader> topic_reader::open(const client::cluster& cluster, client::topic_info topic,
                                                size_t fetch_bytes,
                                                std::function<void(const std::string&)> say) {
  PESSOA_TRY(auto scan, client::scan::open(cluster, scan_options_for(fetch_bytes)));
  return topic_reader{cluster, std::move(topic), std::move(scan), std::move(say)};
}

// Only a leader tells how far it has compacted, so no follower is read.
client::result<topic_reader> topic_reader::open_at_cut(const client::cluster& cluster,
                                                       client::topic_info topic, const client::table_cut& cut,
                                                       size_t fetch_bytes,
                                                       std::function<void(const std::string&)> say) {
  auto options = scan_options_for(fetch_bytes);
  options.compaction = client::on_compaction::fail;
  options.settings["client.rack"] = "";
  PESSOA_TRY(auto scan, client::scan::open(cluster, std::move(options)));
  topic_reader out{cluster, std::move(topic), std::move(scan), std::move(say)};
  out.is_at_cut_ = true;
  PESSOA_CHECK(out.note_ends());
  auto ranges = out.ranges();
  for (auto& [at, range] : ranges) {
    const auto end = client::end_in(cut.ends, at.partition);
    if (end > range.end)
      return client::with_remedy(ec::leader_not_available,
                                 to_string(at) + " lacks records that " + out.topic_.owner + " has written",
                                 "if this lasts, start its owner, which writes them again");
    range.end = std::max(range.start, end);
  }
  PESSOA_CHECK(out.scan_.add(ranges));
  return out;
}

client::result<client::topic_info> topic_reader::find_same_topic() const {
  PESSOA_TRY(auto now, cluster_.topic(topic_.name));
  if (now.id != topic_.id)
    return client::with_remedy(ec::unknown_topic_id,
                               "topic " + topic_.name + " was deleted and created again",
                               "start the query again");
  return now;
}

client::result<void> topic_reader::note_ends() {
  PESSOA_TRY(topic_, find_same_topic());
  PESSOA_CHECK(scan_.add_to_end(reports::partitions_of({topic_}), client::on_open_transaction::wait));
  // The scan goes by the name at first, and notices only a later deletion.
  PESSOA_CHECK(find_same_topic());
  return {};
}

client::result<void> topic_reader::limit_to(const client::partition_ranges& limits) {
  auto ranges = scan_.ranges();
  for (auto& [at, range] : ranges)
    range.end = limits.contains(at) ? limits.at(at).end : range.start;
  return scan_.add(ranges);
}

client::result<void> topic_reader::read_batches(const batch_visitor& visit) {
  if (is_at_cut_
      && std::ranges::all_of(ranges(), [this](const auto& each) { return scan_.is_done(each.first); }))
    PESSOA_CHECK(finish_current_partitions());
  const auto records = scan_.poll(check_interval);
  if (!records && is_at_cut_ && records.error().reason == error_reason::overtaken_by_compaction)
    return client::with_remedy(
        ec::offset_out_of_range,
        "table " + topic_.name + " was compacted beyond the commit that the query was reading",
        "start it again; if this recurs, first run: "
            + command_for("topic alter", topic_.name, "-c min.compaction.lag.ms=600000"),
        error_reason::overtaken_by_compaction);
  if (!records && records.error().code == ec::offset_out_of_range)
    return client::with_remedy(ec::offset_out_of_range, records.error().message,
                               "records were deleted before the query had read them: start it again");
  if (!records) return records.error();
  visit({records->begin(), records->end()});
  if (records->empty() && !is_done()) return explain_wait();
  quiet_since_.reset();
  has_explained_ = has_explained_ && !is_done();
  return {};
}

// Compaction has not passed the end of a partition in which the newest cut is still the same. The scan checks the others.
client::result<void> topic_reader::finish_current_partitions() {
  PESSOA_TRY(const auto cuts, find_cuts(cluster_, {topic_}));
  for (const auto& [name, cut] : cuts)
    for (const auto& [at, range] : client::partition_ranges{ranges()})
      if (client::end_in(cut.ends, at.partition) <= range.end) scan_.finish(at);
  return {};
}

client::result<bool> topic_reader::are_ends_stable() {
  PESSOA_TRY(const auto blocked, scan_.find_blocked());
  if (blocked.empty()) return true;
  PESSOA_CHECK(explain_wait());
  std::this_thread::sleep_for(check_interval);
  return false;
}

// Asking for the offsets also ends the wait, with an error, if a partition has no leader.
client::result<void> topic_reader::explain_wait() {
  const auto now = clock::now();
  if (!quiet_since_) quiet_since_ = now;
  if (now - *quiet_since_ < silent_wait_max) return {};
  quiet_since_ = now;
  PESSOA_CHECK(find_same_topic());
  PESSOA_TRY(const auto blocked, scan_.find_blocked());
  if (!blocked.empty() && !std::exchange(has_explained_, true))
    say_(reports::describe_wait(client::admin{cluster_}, blocked));
  if (const auto troubles = scan_.source().troubles();
      !troubles.empty() && !std::exchange(has_explained_, true))
    say_("waiting: " + troubles.back());
  return {};
}

} // namespace pessoa::query
