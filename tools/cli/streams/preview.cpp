#include "tools/cli/streams/preview.hpp"

#include "client/scan.hpp"
#include "client/worker/remedy.hpp"
#include "pessoa/streams/test_driver.hpp"
#include "pessoa/streams/topology.hpp"
#include "services/program/values.hpp"
#include "services/streams/core/plan.hpp"

#include <algorithm>
#include <set>

namespace pessoa::cli {

namespace {

using namespace std::chrono;

class previewer {
public:
  previewer(client::scan reader, const preview_options& options, program::console& term,
            const program::interrupts& signals)
      : reader_(std::move(reader)), options_(options), term_(term), signals_(signals),
        decoding_(options.decoding, [&term](const std::string& text) { term.warn(text); }) {}

  // Returns the greatest number of partitions.
  client::result<int32_t> assign(const client::cluster& cluster) {
    std::vector<client::topic_partition> partitions;
    int32_t most = 1;
    for (const auto& name : options_.from) {
      PESSOA_TRY(const auto topic, cluster.topic(name));
      most = std::max(most, static_cast<int32_t>(topic.partitions.size()));
      for (const auto& each : topic.partitions)
        partitions.push_back({name, each.index});
    }
    PESSOA_TRY(const auto logs, reader_.source().offsets_of(partitions));
    client::partition_ranges ranges;
    for (size_t i = 0; i < partitions.size(); ++i) {
      ranges[partitions[i]] = {logs[i].start, client::scan::no_end};
      ends_[partitions[i]] = logs[i].end;
      behind_.insert(partitions[i]);
    }
    PESSOA_CHECK(reader_.add(ranges));
    return most;
  }

  // From now on, a partition with an open transaction counts as behind, and so never as idle.
  client::result<void> watch_transactions(const client::cluster& cluster) {
    PESSOA_TRY(uncommitted_, create_lone_consumer(cluster, {{"isolation.level", "read_uncommitted"}}));
    return {};
  }

  client::result<void> run(streams::test_driver& driver, const std::string& dead_letter_topic) {
    for (auto advanced_to = steady_clock::now(); !signals_.raised() && !term_.reader_gone();) {
      auto polled = reader_.poll(milliseconds{100});
      if (!polled && polled.error().code == ec::offset_out_of_range)
        return client::with_remedy(ec::offset_out_of_range, polled.error().message,
                                   "records were deleted before they were read: start it again");
      PESSOA_TRY(const auto records, std::move(polled));
      empty_polls_ = records.empty() ? empty_polls_ + 1 : 0;
      report_troubles();
      PESSOA_CHECK(enqueue(records, driver));
      const auto passed = duration_cast<milliseconds>(steady_clock::now() - advanced_to);
      advanced_to += passed;
      driver.advance(passed);
      resume_processed(driver);
      print(driver);
      driver.records(dead_letter_topic); // a preview only counts them
      if (options_.check) PESSOA_CHECK(options_.check(driver.metrics(), driver.stored_bytes()));
    }
    return {};
  }

  void print(streams::test_driver& driver) {
    for (const auto& record : driver.records(options_.to)) {
      const client::received stored{
          {},
          0,
          0,
          0,
          options_.prints_keys ? std::optional<std::string_view>{record.key} : std::nullopt,
          record.value,
          {}};
      if (!decoding_.await(stored, [this] { return !signals_.raised(); })) break;
      const auto decoded = decoding_.to_text(stored);
      const auto& shown = decoded ? *decoded : stored;
      if (options_.prints_keys) term_.write(std::string{shown.key.value_or("")} + "\t");
      term_.data_line(shown.value.value_or("null"));
    }
    term_.flush();
  }

private:
  void report_troubles() {
    constexpr int64_t quiet_polls = 10;
    if (empty_polls_ == 0 || empty_polls_ % quiet_polls != 0) return;
    if (const auto troubles = reader_.source().troubles();
        !troubles.empty() && std::exchange(last_trouble_, troubles.back()) != troubles.back())
      term_.warn("waiting: " + last_trouble_);
  }

  client::result<void> enqueue(const client::records& records, streams::test_driver& driver) {
    bool has_new_records = false;
    for (const auto& record : records) {
      const client::topic_partition at{std::string{record.topic}, record.partition};
      has_new_records = has_new_records || record.offset >= ends_.at(at);
      driver.enqueue(at.topic, record.to_record(), record.offset);
      if (driver.waiting_records(at) > waiting_records_max && paused_.insert(at).second)
        reader_.pause(at, true);
    }
    if (has_new_records && options_.from.size() > 1) PESSOA_CHECK(note_ends(reader_.source()));
    if (uncommitted_ && steady_clock::now() >= probe_at_ && reader_.source().troubles().empty()) {
      std::ignore = note_ends(*uncommitted_); // the fetches report a leader that cannot be asked
      probe_at_ = steady_clock::now() + probe_interval;
    }
    std::erase_if(behind_, [&](const client::topic_partition& at) {
      const bool is_behind = reader_.position(at) < ends_.at(at);
      driver.set_behind(at, is_behind);
      return !is_behind;
    });
    return {};
  }

  // Topics are merged by time, so a record must wait for those that the others had when it was read.
  client::result<void> note_ends(const client::consumer& by) {
    const auto partitions = reader_.source().assignment();
    PESSOA_TRY(const auto ranges, by.offsets_of(partitions));
    for (size_t i = 0; i < partitions.size(); ++i)
      move_end(partitions[i], ranges[i].end);
    return {};
  }

  void move_end(const client::topic_partition& at, int64_t to) {
    if (auto& end = ends_[at]; end < to) {
      end = to;
      behind_.insert(at);
    }
  }

  void resume_processed(const streams::test_driver& driver) {
    for (const auto& at : std::exchange(paused_, {}))
      if (driver.waiting_records(at) > waiting_records_max)
        paused_.insert(at);
      else
        reader_.pause(at, false);
  }

  static constexpr size_t waiting_records_max = 1000;
  static constexpr milliseconds probe_interval{400};

  client::scan reader_;
  std::optional<client::consumer> uncommitted_;
  steady_clock::time_point probe_at_;
  const preview_options& options_;
  program::console& term_;
  const program::interrupts& signals_;
  schemas::record_decoding decoding_;
  std::map<client::topic_partition, int64_t> ends_;
  std::set<client::topic_partition> behind_; // not read up to their ends
  std::set<client::topic_partition> paused_; // their records wait for another input
  std::string last_trouble_;
  int64_t empty_polls_ = 0;
};

void report_skipped(const streams::metrics& counted, program::console& term) {
  const std::pair<uint64_t, const char*> kinds[] = {
      {counted.late_records, "late records: "},
      {counted.null_records, "records skipped for a null key or value: "},
      {counted.bad_records, "bad records skipped: "}};
  for (const auto& [count, subject] : kinds)
    if (count > 0) term.warn(subject + program::format_count(count));
}

} // namespace

client::result<void> preview(const streams::topology& app, const client::cluster& cluster,
                             const preview_options& options, program::console& term,
                             const program::interrupts& signals) {
  PESSOA_TRY(auto reader, client::scan::open(cluster, {.deleted = client::on_deleted::fail,
                                                       .compaction = client::on_compaction::ignore,
                                                       .settings = {}}));
  previewer input{std::move(reader), options, term, signals};
  PESSOA_TRY(const auto partitions, input.assign(cluster));
  if (const auto plan = streams::plan::make(app.internals()); plan && (*plan)->uses_event_time)
    PESSOA_CHECK(input.watch_transactions(cluster));
  auto settings = options.settings;
  if (settings.on_bad_record == streams::bad_record_policy::dead_letter)
    settings.on_bad_record = streams::bad_record_policy::skip;
  const auto wall = duration_cast<milliseconds>(system_clock::now().time_since_epoch());
  std::optional<streams::test_driver> driver;
  try {
    driver.emplace(app, streams::driver_options{partitions, settings, wall.count()});
    auto ended = input.run(*driver, app.internals().application + ".dead");
    report_skipped(driver->metrics(), term);
    return ended;
  } catch (const streams::stopped& e) {
    if (driver) input.print(*driver);
    if (e.error.code != ec::shutting_down || !signals.raised()) return e.error;
    return {};
  }
}

} // namespace pessoa::cli
