// pessoa consume TOPIC: prints records. Follows, unless -e, -n or an end in -o says where to stop.
#include "cli/records/consume.hpp"
#include "cli/command/interrupt.hpp"
#include "cli/command/values.hpp"
#include "cli/records/growth_watch.hpp"
#include "cli/topic/topic.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <mutex>

namespace pessoa::cli {

void append(const record_printer& format, std::string& out, const client::received& r) {
  record_view view;
  view.time = timestamp{r.timestamp_ms};
  view.key = r.key ? std::optional{as_bytes(*r.key)} : std::nullopt;
  view.value = r.value ? std::optional{as_bytes(*r.value)} : std::nullopt;
  for (auto& h : r.headers)
    view.headers.push_back({h.key, h.value ? std::optional{as_bytes(*h.value)} : std::nullopt});
  format.append(out, {r.topic, partition_id{r.partition}, offset{r.offset}, &view});
}

client::result<opened_topic> open_topic(const client::settings& settings, const std::string& name) {
  PESSOA_TRY(auto cluster, client::cluster::connect(settings));
  PESSOA_TRY(auto topic, cluster.topic(name));
  PESSOA_TRY(auto reader, client::consumer::create(cluster, settings));
  return opened_topic{std::move(cluster), std::move(topic), std::move(reader)};
}

client::result<int64_t> offset_of(const client::consumer& reader, const place& where,
                                  const client::topic_partition& at, const log_bounds& log) {
  if (auto known = locate(where, log)) return *known;
  auto found = reader.offset_at_time(at, where.number);
  if (!found) return found.error();
  return found->value_or(log.end);
}

namespace {

timestamp wall_clock() {
  auto now = std::chrono::system_clock::now().time_since_epoch();
  return timestamp{std::chrono::duration_cast<std::chrono::milliseconds>(now).count()};
}

// One partition's share of the run.
struct share {
  int64_t begin = 0;
  std::optional<int64_t> end; // none: follow
  [[nodiscard]] bool done_at(int64_t position) const { return end && position >= *end; }
};

class consume_run {
public:
  consume_run(console& term, const consume_options& o, client::consumer consumer)
      : term_(term), o_(o), consumer_(std::move(consumer)) {}

  // Decides where each partition begins and ends.
  client::result<void> prepare(const client::topic_info& topic, const interrupts& signals) {
    std::vector<client::topic_partition> all;
    if (o_.partitions.empty()) {
      for (auto& p : topic.partitions)
        all.push_back({o_.topic, p.index});
    }
    for (auto index : o_.partitions) {
      client::topic_partition at{o_.topic, static_cast<int32_t>(index)};
      if (static_cast<size_t>(index) >= topic.partitions.size())
        return client::error{ec::unknown_partition,
                             fmt::format("{} has no partition {}: its partitions are 0 to {}", o_.topic,
                                         index, static_cast<int64_t>(topic.partitions.size()) - 1)};
      if (std::find(all.begin(), all.end(), at) == all.end()) all.push_back(at);
    }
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
                                         begins[i], all[i].partition, o_.topic, log.start, log.end)};
      share s{begins[i], std::nullopt};
      if (o_.range.to) s.end = ends[i];
      if (o_.stop_at_end) s.end = std::min(s.end.value_or(log.end), log.end);
      if (s.done_at(s.begin))
        PESSOA_CHECK(consumer_.pause({all[i]}));
      else
        open_[all[i].partition] = s;
      PESSOA_CHECK(consumer_.seek(all[i], s.begin));
    }
    follows_ = std::any_of(open_.begin(), open_.end(), [](auto& s) { return !s.second.end; });
    return {};
  }

  // Prints until it is done, is told to stop, or stdout is closed. The signals' watch calls stop().
  client::result<void> print_all(const growth_watch* growth) {
    if (follows_ && term_.error_is_terminal() && !o_.count)
      term_.say("following " + o_.topic + "; Ctrl-C stops, -e would stop at the end");
    while (!open_.empty() && !stopped_ && !enough()) {
      if (growth != nullptr && growth->partitions() > open_.size())
        PESSOA_CHECK(take_in(growth->partitions()));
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
      open_[at.partition] = {};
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
  client::result<void> take_in(size_t partitions) {
    auto first = static_cast<int32_t>(open_.size()), end = static_cast<int32_t>(partitions);
    std::vector<client::topic_partition> all;
    for (int32_t index = 0; index < end; ++index)
      all.push_back({o_.topic, index});
    PESSOA_CHECK(consumer_.assign(all));
    for (auto index = first; index < end; ++index) {
      PESSOA_CHECK(consumer_.seek_to_start({o_.topic, index}));
      open_[index] = {};
    }
    term_.say(
        fmt::format("{} has {} partitions now: {} is followed too", o_.topic, end,
                    first + 1 == end ? std::to_string(first) : fmt::format("{} to {}", first, end - 1)));
    return {};
  }

  [[nodiscard]] bool enough() const { return o_.count && printed_ >= *o_.count; }

  // Returns false if stdout is closed or enough was printed.
  bool take(const client::received& r) {
    auto found = open_.find(r.partition);
    // A partition that is done may have had more in the same batch.
    if (found == open_.end() || found->second.done_at(r.offset)) return true;
    if (enough()) return false;
    append(*o_.format, term_.buffer(), r);
    ++printed_;
    if (found->second.done_at(r.offset + 1)) finish(found);
    return term_.settle();
  }

  std::map<int32_t, share>::iterator finish(std::map<int32_t, share>::iterator at) {
    // The partition is done; a failure here only means that some more is fetched and ignored.
    (void)consumer_.pause({client::topic_partition{o_.topic, at->first}});
    return open_.erase(at);
  }

  // No record for a while: the end may lie behind offsets without records, and connection problems are
  // reported.
  void idle() {
    for (auto at = open_.begin(); at != open_.end();) {
      auto position =
          at->second.end ? consumer_.position({o_.topic, at->first}) : client::result<int64_t>{-1};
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
  std::map<int32_t, share> open_; // partitions that are not done
  int64_t printed_ = 0;
  bool follows_ = false;
  std::atomic<bool> stopped_{false};
  std::string told_;
};

int consume(console& term, const consume_options& o) {
  if (o.group) return consume_in_group(term, o);
  auto to = resolve(o.connection, term);
  if (!to) return term.fail(to.error());
  auto settings = settings_for(*to);
  settings.set("auto.offset.reset", "none").value(); // records that are gone are told, not skipped
  settings.set("max.poll.records", "10000").value();
  auto opened = open_topic(settings, o.topic);
  if (!opened) return fail(term, opened.error());

  interrupts signals;
  consume_run run{term, o, opened->reader};
  if (auto ready = run.prepare(opened->topic, signals); !ready) return fail(term, ready.error());
  std::optional<growth_watch> growth;
  if (run.grows()) growth.emplace(opened->cluster, o.topic);
  auto ended = [&] {
    end_watch watch{signals, term.output(), [&run] { run.stop(); }};
    return run.print_all(growth ? &*growth : nullptr);
  }();
  if (growth) growth->stop();
  if (!ended && !signals.raised()) return fail(term, ended.error());
  term.flush();
  return exit_ok;
}

} // namespace

void add_consume(command parent, invocation& inv) {
  auto app = parent.add_subcommand("consume", "Print records of a topic");
  app.footer(
      "Formats: %t topic, %p partition, %o offset, %k key, %v value, %h headers, %d timestamp in "
      "milliseconds;\n"
      "\\n \\t \\r \\0 \\\\ and %% stand for themselves. json prints one object per line.\n"
      "Offsets: start, end, N, +N (from the start), -N (from the end), @TIME (RFC 3339, seconds or "
      "milliseconds since 1970, or\n"
      "@-1h for an hour ago), A:B (from A up to, not including, B; B is taken as it is at the start).\n"
      "Example: pessoa consume orders -o @-1h -e -f '%o %k %v\\n'");
  auto o = std::make_shared<consume_options>();
  o->format = record_printer::parse("%v\\n").value();
  add_topic_name(app, o->topic);
  app.add_parsed(
      "-o,--offset", o->range, [](const std::string& t) { return parse_offset(t, wall_clock()); },
      "Start offset, or range of offsets (start)");
  app.add_each_taken(
      "-p,--partition",
      [o](const std::string& text) -> result<void> {
        PESSOA_TRY(auto index, parse_integer(text, 0, INT32_MAX, "a partition"));
        o->partitions.push_back(index);
        return {};
      },
      "Only this partition; may be repeated (all)");
  app.add_parsed(
      "-n,--count", o->count,
      [](const std::string& t) { return parse_integer(t, 1, INT64_MAX, "a number of records"); },
      "Stop after this many records");
  app.add_flag("-e,--end", o->stop_at_end, "Stop at the current end of the topic");
  app.add_text("-g,--group", o->group, "Join this consumer group, and resume from its committed offsets");
  app.add_parsed(
      "-f,--format", o->format, [](const std::string& t) { return record_printer::parse(t); },
      "How to print a record, or json ('%v\\n')");
  add_connection(app, o->connection);
  app.callback([&inv, o] { inv.run = [&term = inv.term, o] { return consume(term, *o); }; });
}

} // namespace pessoa::cli
