#include "services/query/topic_reader.hpp"

#include "client/worker/remedy.hpp"
#include "schema/base/shell_word.hpp"
#include "services/reports/partition_choice.hpp"

#include <algorithm>
#include <ranges>
#include <thread>

namespace pessoa::query {

namespace {

constexpr std::chrono::milliseconds check_interval{50}, silent_wait_max{1000};

} // namespace

bool is_temporary(const client::error& why) {
  if (why.code == ec::unknown_topic || why.code == ec::unknown_topic_id) return false;
  return why.code == ec::timed_out || why.code == ec::disconnected || why.retriable();
}

client::result<topic_reader> topic_reader::open(const client::cluster& cluster, client::topic_info topic,
                                                size_t fetch_bytes,
                                                std::function<void(const std::string&)> say) {
  PESSOA_TRY(auto scan,
             client::scan::open(
                 cluster, {.deleted = client::on_deleted::fail,
                           .compaction = client::on_compaction::read_past,
                           .settings = {{"isolation.level", "read_committed"},
                                        {"fetch.max.bytes", std::to_string(fetch_bytes)},
                                        {"max.partition.fetch.bytes", std::to_string(fetch_bytes / 8)}}}));
  return topic_reader{cluster, std::move(topic), std::move(scan), std::move(say)};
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
  const bool is_first = scan_.ranges().empty();
  PESSOA_TRY(topic_, find_same_topic());
  PESSOA_CHECK(scan_.add_to_end(reports::partitions_of({topic_}), client::on_open_transaction::wait));
  for (const auto& [at, range] : scan_.ranges())
    starts_.try_emplace(at, range.start);
  // The scan goes by the name at first, and notices only a later deletion.
  if (is_first) PESSOA_CHECK(find_same_topic());
  return {};
}

client::result<void> topic_reader::check_starts() const {
  const auto partitions = std::ranges::to<std::vector>(starts_ | std::views::keys);
  PESSOA_TRY(const auto logs, scan_.source().offsets_of(partitions));
  for (size_t i = 0; i < logs.size(); ++i)
    if (logs[i].start > starts_.at(partitions[i]))
      return client::with_remedy(
          ec::offset_out_of_range, "topic " + topic_.name + " has lost records that the results still have",
          "start the query again; if retention has deleted them, first run: "
              + command_for("topic alter", topic_.name, "-c retention.ms=-1 -c retention.bytes=-1"));
  return {};
}

client::result<void> topic_reader::limit_to(const client::partition_ranges& limits) {
  auto ranges = scan_.ranges();
  for (auto& [at, range] : ranges)
    range.end = limits.contains(at) ? limits.at(at).end : range.start;
  return scan_.add(ranges);
}

client::result<void> topic_reader::read(const record_visitor& visit) {
  const auto records = scan_.poll(check_interval);
  if (!records && records.error().code == ec::offset_out_of_range)
    return client::with_remedy(ec::offset_out_of_range, records.error().message,
                               "records were deleted before the query had read them: start it again");
  if (!records) return records.error();
  std::ranges::for_each(*records, std::cref(visit));
  if (records->empty() && !is_done()) return explain_wait();
  quiet_since_.reset();
  has_explained_ = has_explained_ && !is_done();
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
