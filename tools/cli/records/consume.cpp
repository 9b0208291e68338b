// pessoa consume TOPIC...: prints records. Follows, unless -e, -n or an end in -o says where to stop.
#include "tools/cli/records/consume.hpp"
#include "schema/table_growth.hpp"
#include "schema/topic_config.hpp"
#include "services/connect/runtime/topic_patterns.hpp"
#include "services/program/interrupt.hpp"
#include "services/program/state_topics.hpp"
#include "services/program/values.hpp"
#include "tools/cli/records/consume_filter.hpp"
#include "tools/cli/records/consume_plan.hpp"
#include "tools/cli/records/early_end.hpp"
#include "tools/cli/records/growth_watch.hpp"
#include "tools/cli/records/latest_records.hpp"
#include "tools/cli/records/transaction_watch.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <ranges>
#include <set>

namespace pessoa::cli {

namespace {

// Without those in which workers keep their state.
client::result<std::vector<client::topic_info>> find_matches(const client::cluster& cluster,
                                                             const std::vector<std::string>& names) {
  PESSOA_TRY(const auto all, cluster.topics());
  const program::state_topics states{all};
  std::vector<client::topic_info> out;
  for (const auto& topic : all)
    if (std::ranges::any_of(names, [&](const std::string& name) {
          return name == topic.name
                 || (connect::matches_topic(name, topic.name) && !states.owner_of(topic.name));
        }))
      out.push_back(topic);
  return out;
}

bool has_pattern(const std::vector<std::string>& names) {
  return std::ranges::any_of(names, connect::is_topic_pattern);
}

} // namespace

client::result<opened_topics> open_topics(const client::settings& settings,
                                          const std::vector<std::string>& names) {
  PESSOA_TRY(auto cluster, client::cluster::connect(settings));
  std::vector<client::topic_info> topics;
  if (has_pattern(names)) {
    PESSOA_TRY(topics, find_matches(cluster, names));
  }
  for (auto& name : names) {
    if (std::ranges::any_of(topics,
                            [&name](const auto& each) { return connect::matches_topic(name, each.name); }))
      continue;
    if (connect::is_topic_pattern(name))
      return {ec::unknown_topic, "no topic matches " + pessoa::quoted(name)};
    PESSOA_TRY(auto topic, cluster.topic(name));
    topics.push_back(std::move(topic));
  }
  return opened_topics{std::move(cluster), std::move(topics)};
}

void set_reading_options(client::settings& settings, const consume_options& o) {
  if (o.uncommitted) settings.set("isolation.level", "read_uncommitted").value();
  if (o.rack) settings.set("client.rack", *o.rack).value();
}

void warn_of_unknown_rack(program::console& term, const client::cluster& cluster, const consume_options& o) {
  if (!o.rack) return;
  const auto described = cluster.info();
  if (described && std::ranges::count(described->nodes, *o.rack, &client::node_info::rack) == 0)
    term.warn("no node is in rack " + pessoa::quoted(*o.rack)
              + ", so the leaders are read\n  try: 'pessoa cluster info' shows the racks");
}

namespace {

// Compaction may replace the only record of a key in the range by one beyond it. A plain range shows what the log has there.
client::on_compaction compaction_for(const consume_options& o) {
  if (o.range.to && o.range.to->of != formats::place::kind::end)
    return o.latest ? client::on_compaction::fail : client::on_compaction::ignore;
  return o.range.to || o.stop_at_end || o.latest ? client::on_compaction::read_past
                                                 : client::on_compaction::ignore;
}

constexpr std::chrono::milliseconds trouble_interval{1000};

class consume_run {
public:
  consume_run(program::console& term, const consume_options& o, client::cluster cluster, client::scan reader,
              const schemas::decoding_setup& decoding)
      : term_(term), o_(o), cluster_(std::move(cluster)), reader_(std::move(reader)),
        printer_(term, o.output, decoding) {
    if (o.where) filter_.emplace(term, cluster_, *o.where, decoding);
  }

  // Decides where each partition begins and ends.
  client::result<void> prepare(const opened_topics& opened, const program::interrupts& signals) {
    printer_.note_topics(opened.topics);
    const auto exists = [&opened](const std::string& name) { return opened.cluster.topic(name).ok(); };
    for (auto& topic : opened.topics) {
      sizes_[topic.name] = topic.partitions.size();
      if (filter_) PESSOA_CHECK(filter_->add_topic(topic.name));
      if (o_.latest && is_workers_changelog(topic.name, exists)) latest_.keep_partitions_apart(topic.name);
    }
    const auto wait = announced_wait(term_, opened.cluster, signals);
    PESSOA_TRY(auto all, reports::select_partitions(opened.topics, o_.partitions));
    PESSOA_TRY(plan_, plan_consume(opened.cluster, o_, all, wait));
    if (printer_.takes_samples() && !plan_.waits && !o_.latest)
      PESSOA_CHECK(sample_ranges(opened.cluster, wait.is_cancelled));
    if (signals.raised()) return {};
    auto ranges = plan_.ranges;
    // Retention may move the start before the first fetch.
    for (auto& [at, range] : ranges)
      if (o_.range.from == formats::place{} && range.start < range.end) range.start = client::scan::log_start;
    follows_ = !o_.range.to && !o_.stop_at_end;
    return reader_.add(ranges);
  }

  // Prints until it is done, is told to stop, or stdout is closed. The signals' watch calls stop().
  client::result<void> print_all(const growth_watch* growth) {
    if (follows_ && term_.error_is_terminal() && !o_.count)
      term_.say("following " + program::join(o_.topics, ", ") + "; Ctrl-C stops, -e would stop at the end");
    while (!reader_.is_done() && !stopped_ && !enough()) {
      for (size_t topic = 0; growth != nullptr && topic < o_.topics.size(); ++topic)
        PESSOA_CHECK(take_in(o_.topics[topic], growth->partitions(topic)));
      if (follows_ && has_pattern(o_.topics)) PESSOA_CHECK(take_in_matches());
      // Takes available records without waiting; before a wait everything is written out.
      auto batch = reader_.poll({});
      if (batch && batch->empty()) {
        if (!term_.flush()) return {};
        batch = reader_.poll(trouble_interval);
        if (batch && batch->empty() && !reader_.is_done() && !stopped_) report_troubles();
        if (batch && batch->empty() && follows_ && filter_) filter_->warn_of_names();
      }
      if (!batch) return batch.error();
      if (!follows_ && !o_.latest) announce_later_records(*batch);
      if (printer_.takes_samples() && !o_.latest)
        for (auto& record : *batch)
          if (await_schemas(record)) printer_.add_sample(record);
      for (auto& record : *batch) {
        if (o_.latest)
          PESSOA_CHECK(latest_.add(record));
        else if (enough() || !print(record))
          return outcome_;
      }
    }
    return o_.latest ? client::result<void>{} : check_names();
  }

  client::result<void> print_latest() {
    PESSOA_CHECK(print_all(nullptr));
    // After an interruption the values that were found may not be the newest.
    if (stopped_) return {};
    if (printer_.takes_samples())
      latest_.for_each([this](const client::received& r) {
        const bool is_ready = await_schemas(r);
        if (is_ready) printer_.add_sample(r);
        return is_ready;
      });
    latest_.for_each([this](const client::received& r) { return print(r) && !enough() && !stopped_; });
    if (auto count = latest_.without_key(); count > 0)
      term_.warn("--latest leaves out records without a key: " + program::format_count(count));
    return outcome_ ? check_names() : outcome_;
  }

  // Ends the output, and reports the records that it lacks.
  void conclude() {
    term_.write(printer_.take_header()); // of a table without rows
    term_.flush();
    printer_.warn_of_omissions();
  }

  // From the watch's thread.
  void stop() {
    stopped_ = true;
    reader_.stop();
  }
  // Of all partitions, without an end: those that come later belong to it.
  [[nodiscard]] bool grows() const { return follows_ && o_.partitions.empty() && !has_pattern(o_.topics); }
  [[nodiscard]] bool waits() const { return plan_.waits; }

private:
  // A table's header comes before its rows, so the records are read twice.
  client::result<void> sample_ranges(const client::cluster& cluster,
                                     const client::cancel_check& is_cancelled) {
    PESSOA_TRY(auto reader, client::scan::open(cluster, {.deleted = client::on_deleted::skip,
                                                         .is_cancelled = is_cancelled}));
    PESSOA_CHECK(reader.add(plan_.ranges));
    std::map<client::topic_partition, int64_t> sampled;
    return reader.visit([&](const auto& at, const auto& record) {
      if (!printer_.await(record, std::not_fn(is_cancelled))) return false;
      printer_.add_sample(record);
      return !o_.count || filter_ || !record.value || ++sampled[at] < *o_.count;
    });
  }

  // Partitions that were added since: all that is in them is new.
  client::result<void> take_in(const std::string& name, size_t partitions) {
    if (partitions <= sizes_[name]) return {};
    auto first = static_cast<int32_t>(std::exchange(sizes_[name], partitions)),
         end = static_cast<int32_t>(partitions);
    if (first == 0 && filter_) PESSOA_CHECK(filter_->add_topic(name));
    client::partition_ranges added;
    for (auto index = first; index < end; ++index)
      added[{name, index}] = {client::scan::log_start, client::scan::no_end};
    PESSOA_CHECK(reader_.add(added));
    term_.say(
        fmt::format("{} has {} partitions now: {} is followed too", name, end,
                    first + 1 == end ? std::to_string(first) : fmt::format("{} to {}", first, end - 1)));
    return {};
  }

  // After an outage, the next look finds them.
  client::result<void> take_in_matches() {
    if (std::chrono::steady_clock::now() < next_look_at_) return {};
    if (const auto topics = find_matches(cluster_, o_.topics)) {
      printer_.note_topics(*topics);
      for (const auto& each : *topics)
        PESSOA_CHECK(take_in(each.name, each.partitions.size()));
    }
    next_look_at_ = std::chrono::steady_clock::now() + 2 * trouble_interval;
    return {};
  }

  [[nodiscard]] client::result<void> check_names() const {
    return filter_ && !stopped_ && !enough() ? filter_->check_names() : client::result<void>{};
  }

  void announce_later_records(const client::records& batch) {
    client::topic_partition at;
    int64_t end = 0;
    for (const auto& record : batch) {
      if (record.partition != at.partition || record.topic != at.topic) {
        at = {std::string{record.topic}, record.partition};
        end = plan_.ranges.at(at).end;
      }
      if (record.offset >= end && overtaken_.insert(at).second) warn_of_later_records(term_, at);
    }
  }

  [[nodiscard]] bool enough() const { return o_.count && printed_ >= *o_.count; }

  // Returns false if the run ends meanwhile.
  bool await_schemas(const client::received& r) {
    return !o_.schemas.decode.any()
           || (!stopped_ && printer_.await(r, [this] { return term_.flush() && !stopped_; }));
  }

  // Returns false if stdout is closed, or if the record cannot be shown.
  bool print(const client::received& r) {
    if (!await_schemas(r)) return false;
    if (const auto passes = filter_ ? filter_->passes(r) : client::result<bool>{true}; !passes || !*passes) {
      if (!passes) outcome_ = passes.error();
      return passes.ok();
    }
    term_.buffer() += printer_.take_header();
    const auto appended = printer_.append(term_.buffer(), r);
    if (!appended) outcome_ = appended.error();
    if (appended && *appended) ++printed_;
    return appended && term_.settle();
  }

  void report_troubles() {
    auto troubles = reader_.source().troubles();
    if (!troubles.empty() && troubles.back() != told_) {
      told_ = troubles.back();
      term_.warn("waiting: " + told_);
    }
  }

  program::console& term_;
  const consume_options& o_;
  client::cluster cluster_;
  client::scan reader_;
  std::optional<consume_filter> filter_;
  std::chrono::steady_clock::time_point next_look_at_;
  consume_printer printer_;
  consume_plan plan_;
  latest_records latest_;
  std::set<client::topic_partition> overtaken_; // read beyond the plan's ends
  std::map<std::string, size_t> sizes_;         // the number of partitions of each topic
  client::result<void> outcome_;                // an error after a record that the format cannot show
  int64_t printed_ = 0;
  bool follows_ = false;
  std::atomic<bool> stopped_{false};
  std::string told_;
};

} // namespace

int consume_alone(program::console& term, const consume_options& o) {
  auto to = program::resolve(o.connection, term);
  if (!to) return term.fail(to.error());
  auto settings = program::settings_for(*to);
  if (!settings.get("group.id").value().empty())
    term.warn("the group.id of the client settings is ignored; give -g to read in a group");
  set_reading_options(settings, o);
  auto opened = open_topics(settings, o.topics);
  if (!opened) return program::fail(term, opened.error());
  warn_of_unknown_rack(term, opened->cluster, o);
  const auto schemas = schemas::open_record_schemas(o.schemas, opened->cluster, term);
  if (!schemas) return program::fail(term, schemas.error());
  const auto reader = client::scan::open(opened->cluster, {.deleted = client::on_deleted::fail,
                                                           .compaction = compaction_for(o),
                                                           .settings = {{"max.poll.records", "10000"}}});
  if (!reader) return program::fail(term, reader.error());

  program::interrupts signals;
  consume_run run{term, o, opened->cluster, *reader, schemas->decoding};
  const auto status = [&]() -> int {
    if (!signals.raised() || (!o.stop_at_end && !o.range.to)) return program::exit_ok;
    return program::fail(term, interrupted_before_end());
  };
  const auto ready = [&] {
    const auto watch =
        program::exit_soon_after_signal(signals); // a leader may need the controller to confirm its end
    return run.prepare(*opened, signals);
  }();
  if (!ready) return signals.raised() ? status() : program::fail(term, ready.error());
  auto ended = [&] {
    std::optional<growth_watch> growth;
    if (run.grows()) growth.emplace(opened->cluster, o.topics);
    const auto names =
        opened->topics | std::views::transform(&client::topic_info::name) | std::ranges::to<std::vector>();
    std::optional<transaction_watch> transactions;
    if (run.waits() && !o.uncommitted) transactions.emplace(term, opened->cluster, names, o.partitions);
    program::end_watch watch{signals, term.output(), [&run] { run.stop(); }};
    if (o.latest) return run.print_latest();
    return run.print_all(growth ? &*growth : nullptr);
  }();
  if (!ended && !signals.raised()) return program::fail(term, ended.error());
  run.conclude();
  return status();
}

} // namespace pessoa::cli
