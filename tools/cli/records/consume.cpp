// pessoa consume TOPIC...: prints records. Follows, unless -e, -n or an end in -o says where to stop.
#include "tools/cli/records/consume.hpp"
#include "tools/cli/records/growth_watch.hpp"
#include "tools/cli/records/latest_records.hpp"
#include "tools/common/program/interrupt.hpp"
#include "tools/common/program/values.hpp"
#include "tools/common/reports/compaction_catch_up.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>

namespace pessoa::cli {

consume_printer::consume_printer(console& term, const consume_options& o)
    : term_(term), o_(o),
      explain_tombstone_(term.error_is_terminal() && !o.null_text && o.format->has_verb('v')) {}

void consume_printer::append(std::string& out, const client::received& r) {
  if (!r.value && std::exchange(explain_tombstone_, false))
    term_.say(fmt::format(
        "offset {} of {}-{} is a tombstone, which prints like an empty value; -Z NULL would mark it",
        r.offset, r.topic, r.partition));
  auto null = o_.null_text ? std::optional{as_bytes(*o_.null_text)} : std::nullopt;
  record_view view;
  view.time = timestamp{r.timestamp_ms};
  view.key = r.key ? std::optional{as_bytes(*r.key)} : null;
  view.value = r.value ? std::optional{as_bytes(*r.value)} : null;
  for (auto& h : r.headers)
    view.headers.push_back({h.key, h.value ? std::optional{as_bytes(*h.value)} : std::nullopt});
  o_.format->append(out, {r.topic, partition_id{r.partition}, offset{r.offset}, &view});
}

client::result<opened_topics> open_topics(const client::settings& settings,
                                          const std::vector<std::string>& names) {
  PESSOA_TRY(auto cluster, client::cluster::connect(settings));
  std::vector<client::topic_info> topics;
  for (auto& name : names) {
    PESSOA_TRY(auto topic, cluster.topic(name));
    topics.push_back(std::move(topic));
  }
  PESSOA_TRY(auto reader, client::consumer::create(cluster, settings));
  return opened_topics{std::move(cluster), std::move(topics), std::move(reader)};
}

namespace {

// One partition's share of the run.
struct share {
  int64_t begin = 0;
  std::optional<int64_t> end; // none: follow
  [[nodiscard]] bool done_at(int64_t position) const { return end && position >= *end; }
};

class consume_run {
public:
  consume_run(console& term, const consume_options& o, client::consumer consumer)
      : term_(term), o_(o), consumer_(std::move(consumer)), printer_(term, o) {}

  // Decides where each partition begins and ends.
  client::result<void> prepare(const std::vector<client::topic_info>& topics, const interrupts& signals) {
    for (auto& topic : topics)
      sizes_.push_back(topic.partitions.size());
    PESSOA_TRY(auto all, select_partitions(topics, o_.partitions));
    PESSOA_CHECK(consumer_.assign(all));
    if (o_.range.from == place{} && !o_.range.to && !o_.stop_at_end) return follow_from_start(all);
    PESSOA_TRY(auto logs, consumer_.offsets_of(all));
    PESSOA_TRY(auto begins, places_in(o_.range.from, all, logs));
    std::vector<int64_t> ends;
    if (o_.range.to) {
      PESSOA_TRY(ends, places_in(*o_.range.to, all, logs));
    }
    if (signals.raised()) return {};
    // Reading begins with the first seek: nothing may be left to ask by then.
    for (size_t i = 0; i < all.size(); ++i) {
      auto& log = logs[i];
      if (begins[i] < log.start || begins[i] > log.end)
        return client::error{ec::offset_out_of_range,
                             fmt::format("offset {} is not in partition {} of {}, which holds {} to {}",
                                         begins[i], all[i].partition, all[i].topic, log.start, log.end)};
      share s{begins[i], std::nullopt};
      if (o_.range.to) s.end = ends[i];
      if (o_.stop_at_end) s.end = std::min(s.end.value_or(log.end), log.end);
      if (s.done_at(s.begin))
        PESSOA_CHECK(consumer_.pause({all[i]}));
      else
        open_[all[i]] = s;
      // Retention may move the start before the first fetch.
      PESSOA_CHECK(o_.range.from == place{} ? consumer_.seek_to_start(all[i])
                                            : consumer_.seek(all[i], s.begin));
    }
    follows_ = std::any_of(open_.begin(), open_.end(), [](auto& s) { return !s.second.end; });
    return {};
  }

  // Prints until it is done, is told to stop, or stdout is closed. The signals' watch calls stop().
  client::result<void> print_all(const growth_watch* growth) {
    if (follows_ && term_.error_is_terminal() && !o_.count)
      term_.say("following " + join(o_.topics, ", ") + "; Ctrl-C stops, -e would stop at the end");
    while (!open_.empty() && !stopped_ && !enough()) {
      for (size_t topic = 0; growth != nullptr && topic < sizes_.size(); ++topic)
        if (auto size = growth->partitions(topic); size > sizes_[topic]) PESSOA_CHECK(take_in(topic, size));
      // Takes available records without waiting; before a wait everything is written out.
      auto batch = consumer_.poll(std::chrono::milliseconds{0});
      if (batch && batch->empty()) {
        if (!term_.flush()) return {};
        batch = consumer_.poll(std::chrono::seconds{1});
        if (batch && batch->empty()) idle();
      }
      if (!batch) return batch.error();
      for (auto& record : *batch) {
        if (!take(record)) return {};
      }
    }
    return {};
  }

  // Reads to the end, and further while compaction may have removed the only record of a key in the range.
  client::result<void> print_latest(compaction_catch_up catch_up) {
    while (!open_.empty() && !stopped_) {
      compaction_catch_up::ranges read;
      for (const auto& [at, part] : open_)
        read[at] = {part.begin, part.end.value_or(part.begin)};
      PESSOA_CHECK(print_all(nullptr));
      if (o_.range.to || !open_.empty()) break;
      PESSOA_TRY(const auto more, catch_up.next_ranges(read));
      for (const auto& [at, range] : more) {
        open_[at] = {range.start, range.end};
        PESSOA_CHECK(consumer_.seek(at, range.start));
        PESSOA_CHECK(consumer_.resume({at}));
      }
    }
    // After an interruption the values that were found may not be the newest.
    if (stopped_) return {};
    latest_.for_each([this](const client::received& r) { return print(r) && !enough() && !stopped_; });
    if (auto count = latest_.without_key(); count > 0)
      term_.warn("--latest leaves out records without a key: " + format_count(count));
    return {};
  }

  // From the watch's thread.
  void stop() {
    stopped_ = true;
    consumer_.stop();
  }
  // Of all partitions, without an end: those that come later belong to it.
  [[nodiscard]] bool grows() const { return follows_ && o_.partitions.empty(); }

private:
  // The end is not asked for: a leader that has lost its followers cannot report it, and still serves records.
  client::result<void> follow_from_start(const std::vector<client::topic_partition>& all) {
    for (auto& at : all)
      open_[at] = {};
    follows_ = true;
    return consumer_.seek_to_start();
  }

  // The offsets that a place means in partitions whose logs are known.
  client::result<std::vector<int64_t>> places_in(const place& where,
                                                 const std::vector<client::topic_partition>& partitions,
                                                 const std::vector<client::offset_range>& logs) {
    std::vector<std::optional<int64_t>> found;
    if (where.of == place::kind::time) {
      PESSOA_TRY(found, consumer_.offsets_at_time(partitions, where.number));
    }
    std::vector<int64_t> out;
    for (size_t i = 0; i < partitions.size(); ++i) {
      log_bounds log{logs[i].start, logs[i].end};
      auto known = where.of == place::kind::time ? found[i] : locate(where, log);
      out.push_back(known.value_or(log.end));
    }
    return out;
  }

  // Partitions that were added since: all that is in them is new.
  client::result<void> take_in(size_t topic, size_t partitions) {
    auto& name = o_.topics[topic];
    auto first = static_cast<int32_t>(std::exchange(sizes_[topic], partitions)),
         end = static_cast<int32_t>(partitions);
    auto all = consumer_.assignment();
    for (auto index = first; index < end; ++index)
      all.push_back({name, index});
    PESSOA_CHECK(consumer_.assign(all));
    for (auto index = first; index < end; ++index) {
      PESSOA_CHECK(consumer_.seek_to_start({name, index}));
      open_[{name, index}] = {};
    }
    term_.say(
        fmt::format("{} has {} partitions now: {} is followed too", name, end,
                    first + 1 == end ? std::to_string(first) : fmt::format("{} to {}", first, end - 1)));
    return {};
  }

  [[nodiscard]] bool enough() const { return o_.count && printed_ >= *o_.count; }

  // Returns false if stdout is closed or enough was printed.
  bool take(const client::received& r) {
    current_.topic = r.topic;
    current_.partition = r.partition;
    auto found = open_.find(current_);
    // A partition that is done may have had more in the same batch.
    if (found == open_.end()) return true;
    if (found->second.done_at(r.offset)) { // the last offsets before the end had no records
      finish(found);
      return true;
    }
    if (enough()) return false;
    if (found->second.done_at(r.offset + 1)) finish(found);
    if (!o_.latest) return print(r);
    latest_.add(r);
    return true;
  }

  // Returns false if stdout is closed.
  bool print(const client::received& r) {
    printer_.append(term_.buffer(), r);
    ++printed_;
    return term_.settle();
  }

  std::map<client::topic_partition, share>::iterator
  finish(std::map<client::topic_partition, share>::iterator at) {
    // The partition is done; a failure here only means that some more is fetched and ignored.
    (void)consumer_.pause({at->first});
    return open_.erase(at);
  }

  // No record for a while: the end may lie behind offsets without records, and connection problems are
  // reported.
  void idle() {
    for (auto at = open_.begin(); at != open_.end();) {
      auto position = at->second.end ? consumer_.position(at->first) : client::result<int64_t>{-1};
      if (position && at->second.done_at(*position))
        at = finish(at);
      else
        ++at;
    }
    auto troubles = consumer_.troubles();
    if (!troubles.empty() && troubles.back() != told_) {
      told_ = troubles.back();
      term_.warn("waiting: " + told_);
    }
  }

  console& term_;
  const consume_options& o_;
  client::consumer consumer_;
  consume_printer printer_;
  latest_records latest_;
  std::vector<size_t> sizes_;                     // the number of partitions of each topic
  client::topic_partition current_;               // reused, so that a record costs no allocation
  std::map<client::topic_partition, share> open_; // partitions that are not done
  int64_t printed_ = 0;
  bool follows_ = false;
  std::atomic<bool> stopped_{false};
  std::string told_;
};

} // namespace

int consume_alone(console& term, const consume_options& o) {
  auto to = resolve(o.connection, term);
  if (!to) return term.fail(to.error());
  auto settings = settings_for(*to);
  settings.set("auto.offset.reset", "none").value(); // records that are gone are told, not skipped
  settings.set("max.poll.records", "10000").value();
  if (o.uncommitted) settings.set("isolation.level", "read_uncommitted").value();
  auto opened = open_topics(settings, o.topics);
  if (!opened) return fail(term, opened.error());

  interrupts signals;
  consume_run run{term, o, opened->reader};
  if (auto ready = run.prepare(opened->topics, signals); !ready) return fail(term, ready.error());
  std::optional<growth_watch> growth;
  if (run.grows()) growth.emplace(opened->cluster, o.topics);
  auto ended = [&] {
    end_watch watch{signals, term.output(), [&run] { run.stop(); }};
    if (o.latest) return run.print_latest({opened->cluster, opened->topics});
    return run.print_all(growth ? &*growth : nullptr);
  }();
  if (growth) growth->stop();
  if (!ended && !signals.raised()) return fail(term, ended.error());
  term.flush();
  return exit_ok;
}

} // namespace pessoa::cli
