// pessoa consume TOPIC... -g GROUP: prints the records of the partitions that the group gives to this member.
//
// An offset is committed only when the reader of stdout has taken its record (tools/cli/records/output_queue.hpp).
#include "client/table_completion.hpp"
#include "services/program/interrupt.hpp"
#include "services/program/values.hpp"
#include "services/reports/open_transactions.hpp"
#include "services/reports/place_offsets.hpp"
#include "tools/cli/records/assignment_wait.hpp"
#include "tools/cli/records/consume.hpp"
#include "tools/cli/records/early_end.hpp"
#include "tools/cli/records/output_queue.hpp"
#include "tools/cli/records/transaction_watch.hpp"

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstring>
#include <map>
#include <set>
#include <utility>

namespace pessoa::cli {

namespace {

class member_run {
public:
  member_run(program::console& term, const consume_options& o, const opened_topics& opened,
             client::consumer member, const program::interrupts& signals,
             const schemas::decoding_setup& decoding)
      : term_(term), o_(o), signals_(signals), cluster_(opened.cluster), consumer_(std::move(member)),
        topics_(opened.topics), printer_(term, o.output, decoding), output_(term.output()),
        wait_(opened.cluster, *o.group, o.topics) {
    printer_.note_topics(opened.topics);
  }
  member_run(const member_run&) = delete;
  member_run& operator=(const member_run&) = delete;
  ~member_run() { cluster_.close(); } // ends a request of wait_

  client::result<void> join() {
    if (o_.stop_at_end) {
      auto all = reports::partitions_of(topics_);
      PESSOA_CHECK(check_right_to_read(cluster_, all));
      PESSOA_TRY(const auto logs, await_ends(consumer_, all, announced_wait(term_, cluster_, signals_)));
      for (size_t i = 0; i < all.size(); ++i)
        plan_.set(all[i], {client::scan::log_start, logs[i].end});
      completion_ = {plan_, client::on_compaction::read_past};
    } else if (!o_.uncommitted) {
      transactions_.emplace(term_, cluster_, o_.topics, o_.partitions);
    }
    consumer_.on_gap([this](const client::offset_gap& gap) { term_.warn(gap_message(gap)); }, false);
    output_.push_header(printer_.take_header());
    if (o_.has_start)
      consumer_.begin_at([this](const client::topic_partition& at) -> client::result<int64_t> {
        PESSOA_TRY(const auto log, consumer_.offsets(at));
        PESSOA_TRY(const auto found, reports::offsets_of_place(cluster_, o_.range.from, {at}, {log},
                                                               [this] { return signals_.raised(); }));
        return found.front();
      });
    auto release = [this](const std::vector<client::topic_partition>& partitions) {
      revoked_ = true;
      for (const auto& at : partitions)
        completion_.restart(plan_, at);
      return output_.release(partitions);
    };
    consumer_.set_backlog({[this] { return output_.unprocessed(); }, release});
    return consumer_.subscribe(o_.topics);
  }

  // Prints until it is done, is told to stop, or stdout is closed.
  client::result<void> print_all() {
    constexpr std::chrono::milliseconds output_timeout{100}; // then the group is served
    if (!o_.stop_at_end && !o_.count && term_.error_is_terminal())
      term_.say("reading " + program::join(o_.topics, ", ") + " as a member of " + *o_.group
                + "; Ctrl-C leaves it");
    while (!stopped_ && !output_.closed()) {
      bool written = output_.write(output_timeout);
      bool done = written && (!outcome_.ok() || enough() || (o_.stop_at_end && is_at_end()));
      if (done && output_.wait_until_read(output_timeout)) break;
      if (done || !written) on_unread_output();
      auto step = written && !done ? poll() : consumer_.keep_alive();
      if (!step && step.error().code != ec::unknown_topic && step.error().code != ec::unknown_topic_id)
        return step;
      // The group may revoke the partitions of a deleted topic before a fetch has failed.
      if (std::exchange(revoked_, false) || !step) PESSOA_CHECK(check_topics());
    }
    printer_.warn_of_omissions();
    return outcome_;
  }

  // The records that the reader has not taken go back to the group.
  client::result<void> leave() {
    for (auto& [at, offset] : output_.release(consumer_.assignment()))
      PESSOA_CHECK(consumer_.seek(at, offset));
    return consumer_.drain();
  }

  // From the watch's thread.
  void stop() {
    stopped_ = true;
    consumer_.stop();
  }

  [[nodiscard]] int output_error() const { return output_.error() == EPIPE ? 0 : output_.error(); }

private:
  [[nodiscard]] bool enough() const { return o_.count && output_.records() >= *o_.count; }

  client::result<void> poll() {
    PESSOA_TRY(auto batch, consumer_.poll(std::chrono::seconds{1}));
    idle_seconds_ = batch.empty() ? idle_seconds_ + 1 : 0;
    if (o_.stop_at_end) batch = cut_at_ends(std::move(batch));
    enqueue(batch);
    if (idle_seconds_ > 1) report_troubles(); // in the first second connections are made
    if (idle_seconds_ > 0 && consumer_.assignment().empty())
      report_wait();
    else
      unneeded_ = false;
    return {};
  }

  // The first records of the batch whose schemas are there within a short time. The others are fetched again, so that the
  // group is served during an outage of the registry.
  std::span<const client::received> await_schemas(const client::records& batch) {
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::milliseconds{500};
    const std::function<bool()> goes_on = [&] {
      return !stopped_ && std::chrono::steady_clock::now() < deadline;
    };
    return {batch.begin(), std::ranges::find_if(batch, [&](const client::received& record) {
              return !printer_.await(record, goes_on);
            })};
  }

  void enqueue(const client::records& batch) {
    const auto ready = await_schemas(batch);
    std::set<client::topic_partition> rewound;
    client::topic_partition at;
    if (printer_.takes_samples()) {
      for (auto& record : ready)
        printer_.add_sample(record);
      output_.push_header(printer_.take_header());
    }
    std::string text;
    for (size_t index = 0; auto& record : batch) {
      const bool is_ready = index++ < ready.size();
      at.topic = record.topic;
      at.partition = record.partition;
      if (is_ready && !enough() && outcome_.ok() && print(record, text)) continue;
      if (!rewound.insert(at).second) continue;
      completion_.restart(plan_, at);
      // Both fail only for a partition that is not assigned.
      (void)consumer_.seek(at, record.offset);
      (void)consumer_.resume({at});
    }
  }

  // Returns false for a record that the format cannot show: it goes back to the group. `text` is a buffer.
  bool print(const client::received& record, std::string& text) {
    text.clear();
    const auto appended = printer_.append(text, record);
    if (!appended) outcome_ = appended.error();
    if (appended && *appended) output_.push(record, text);
    return appended.ok();
  }

  // With -e: records written after the start are left to the other members.
  client::records cut_at_ends(client::records batch) {
    if (auto whole = completion_.check_tombstones(*consumer_.internals()); !whole)
      outcome_ = std::move(whole);
    auto cut = plan_.cut(std::move(batch));
    for (const auto& [at, offset] : cut.beyond) {
      // Both fail only for a partition that is not assigned.
      (void)consumer_.seek(at, offset);
      (void)consumer_.pause({at});
    }
    completion_.count(cut.kept);
    return std::move(cut.kept);
  }

  [[nodiscard]] bool is_at_end() {
    if (!consumer_.in_group()) return false;
    const auto mine = consumer_.assignment();
    if (mine.empty()) return unneeded_;
    const bool has_read_all = std::ranges::all_of(mine, [this](const client::topic_partition& at) {
      plan_.reopen(at); // a partition can come back from another member
      if (const auto position = consumer_.position(at)) plan_.advance(at, *position);
      return !plan_.unread().contains(at);
    });
    if (!has_read_all) return false;
    const auto extended = completion_.read_on(*consumer_.internals(), plan_, mine);
    if (extended)
      for (const auto& at : *extended)
        warn_of_later_records(term_, at);
    outcome_ = extended ? consumer_.resume(*extended) : extended.error();
    return !outcome_ || extended->empty();
  }

  // A member that follows its topics goes on when a deleted one is created again.
  client::result<void> check_topics() {
    for (auto& topic : topics_) {
      auto now = await_topic(topic.name);
      if (!now && now.error().code == ec::unknown_topic) return now.error();
      if (!now || now->id == topic.id) continue; // the consumer reports problems of the connection
      if (o_.stop_at_end)
        return client::error{ec::unknown_topic_id, "topic " + topic.name + " was deleted and recreated"};
      term_.warn("topic " + topic.name + " was deleted and recreated: the new one is read from its start");
      topic = std::move(*now);
    }
    return {};
  }

  client::result<client::topic_info> await_topic(const std::string& name) {
    constexpr std::chrono::seconds timeout{5};
    auto deadline = std::chrono::steady_clock::now() + timeout;
    while (true) {
      auto found = cluster_.topic(name);
      if (found || found.error().code != ec::unknown_topic) return found;
      if (o_.stop_at_end || std::chrono::steady_clock::now() >= deadline
          || !signals_.wait_for(std::chrono::milliseconds{100}))
        return client::error{ec::unknown_topic, "topic " + name + " was deleted"};
    }
  }

  void report_troubles() {
    auto troubles = consumer_.troubles();
    if (troubles.empty() || troubles.back() == last_trouble_) return;
    last_trouble_ = troubles.back();
    term_.warn("waiting: " + last_trouble_);
  }

  void report_wait() {
    constexpr int quiet_seconds = 3; // an ordinary rebalance is over by then
    auto reason = wait_.check(consumer_.member_id());
    if (!reason) return;
    unneeded_ = !reason->rebalancing;
    if (reason->text.empty() || reason->text == last_wait_
        || (reason->rebalancing && idle_seconds_ < quiet_seconds))
      return;
    last_wait_ = reason->text;
    term_.say(last_wait_);
  }

  // Called after each timeout of the wait for the reader.
  void on_unread_output() {
    constexpr int quiet_timeouts = 50;
    if ((!o_.stop_at_end && !o_.count && outcome_.ok()) || ++unread_timeouts_ != quiet_timeouts) return;
    // A caller that reads the output only after this process has exited would wait for ever.
    if (output_.is_ignored_by_caller()) return output_.stop_tracking_reads();
    term_.say("waiting for the reader of the pipe: records are committed when it has taken them");
  }

  program::console& term_;
  const consume_options& o_;
  const program::interrupts& signals_;
  client::cluster cluster_;
  client::consumer consumer_;
  std::vector<client::topic_info> topics_;
  consume_printer printer_;
  output_queue output_;
  assignment_wait wait_;
  client::scan_plan plan_;                        // with -e
  client::table_completion completion_;           // likewise
  std::optional<transaction_watch> transactions_; // without -e
  client::result<void> outcome_;                  // an error that lets the printed records be committed
  int idle_seconds_ = 0, unread_timeouts_ = 0;
  bool unneeded_ = false; // the group has assigned all partitions to other members
  bool revoked_ = false;  // since the topics were checked
  std::atomic<bool> stopped_{false};
  std::string last_trouble_, last_wait_;
};

} // namespace

int consume_in_group(program::console& term, const consume_options& o) {
  if (o.group->empty()) return term.usage("-g names no group", "pessoa consume");
  if (!o.partitions.empty())
    return term.usage("-p cannot be used with -g: the group assigns the partitions", "pessoa consume");
  if (o.range.to)
    return term.usage("-o A:B cannot be used with -g: give only the start offset, and stop with -n or -e",
                      "pessoa consume");
  auto to = program::resolve(o.connection, term);
  if (!to) return term.fail(to.error());
  auto settings = program::settings_for(*to);
  for (auto& [key, value] :
       std::map<std::string, std::string>{{"group.id", *o.group}, {"max.poll.records", "10000"}})
    if (auto set = settings.set(key, value); !set) return program::fail(term, set.error());
  set_reading_options(settings, o);
  auto opened = open_topics(settings, o.topics);
  if (!opened) return program::fail(term, opened.error());
  const auto member = client::consumer::create(opened->cluster);
  if (!member) return program::fail(term, member.error());
  warn_of_unknown_rack(term, opened->cluster, o);
  const auto schemas = schemas::open_record_schemas(o.schemas, opened->cluster, term);
  if (!schemas) return program::fail(term, schemas.error());

  program::interrupts signals;
  member_run run{term, o, *opened, *member, signals, schemas->decoding};
  if (auto joined = run.join(); !joined) return program::fail(term, joined.error());
  auto ended = [&] {
    program::end_watch watch{signals, term.output(), [&run] { run.stop(); }};
    return run.print_all();
  }();
  auto left = run.leave();
  if (!ended && !signals.raised()) return program::fail(term, ended.error());
  if (!left) return program::fail(term, left.error());
  if (signals.raised() && o.stop_at_end) return program::fail(term, interrupted_before_end());
  if (run.output_error() == 0) return program::exit_ok;
  term.report_error(std::string{"cannot write to standard output: "} + std::strerror(run.output_error()));
  return program::exit_failed;
}

} // namespace pessoa::cli
