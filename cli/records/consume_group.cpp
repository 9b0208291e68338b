// pessoa consume TOPIC -g GROUP: prints the records of the partitions that the group gives to this member.
//
// An offset is committed only when its record's bytes were accepted by write: before each poll() everything
// is written out, and at the end the position goes back to the first record that was not.
#include "cli/command/interrupt.hpp"
#include "cli/records/consume.hpp"

#include <fmt/format.h>

#include <atomic>
#include <map>
#include <set>

namespace pessoa::cli {

namespace {

constexpr size_t write_bytes = 64 << 10;

class member_run {
public:
  member_run(console& term, const consume_options& o, client::consumer consumer)
      : term_(term), o_(o), consumer_(std::move(consumer)) {}

  client::result<void> join(const client::topic_info& topic) {
    if (o_.stop_at_end) {
      std::vector<client::topic_partition> all;
      for (auto& partition : topic.partitions)
        all.push_back({o_.topic, partition.index});
      PESSOA_TRY(auto logs, consumer_.offsets_of(all));
      for (size_t i = 0; i < all.size(); ++i)
        ends_[all[i].partition] = logs[i].end;
    }
    consumer_.begin_at([this](const client::topic_partition& at) -> client::result<int64_t> {
      auto bounds = consumer_.offsets(at);
      if (!bounds) return bounds.error();
      return offset_of(consumer_, o_.range.from, at, {bounds->start, bounds->end});
    });
    return consumer_.subscribe({o_.topic});
  }

  // Prints until it is done, is told to stop, or stdout is closed.
  client::result<void> print_all() {
    if (!o_.stop_at_end && !o_.count && term_.error_is_terminal())
      term_.say("reading " + o_.topic + " as a member of " + *o_.group + "; Ctrl-C leaves it");
    int idle = 0; // seconds
    while (!stopped_ && !enough()) {
      auto batch = consumer_.poll(std::chrono::seconds{1});
      if (!batch) return batch.error();
      idle = batch->empty() ? idle + 1 : 0;
      if (!print(*batch)) return {};
      if (o_.stop_at_end && is_at_end(idle)) return {};
      if (idle > 1) tell_troubles(); // in the first second connections are made
    }
    return {};
  }

  client::result<void> leave() { return consumer_.drain(); }

  // From the watch's thread.
  void stop() {
    stopped_ = true;
    consumer_.stop();
  }

private:
  [[nodiscard]] bool enough() const { return o_.count && printed_ >= *o_.count; }

  // Returns false if stdout is closed.
  bool print(const client::records& batch) {
    size_t accepted = 0, next = 0;
    bool open = true;
    for (; next < batch.size() && open && !stopped_ && !enough(); ++next) {
      auto& record = batch[next];
      if (is_beyond(record)) continue;
      append(*o_.format, term_.buffer(), record);
      ++printed_;
      if (term_.buffer().size() < write_bytes) continue;
      open = term_.flush();
      if (open) accepted = next + 1;
    }
    open = open && term_.flush();
    if (open) accepted = next;
    put_back(batch, accepted);
    return open;
  }

  // With -e: records written after the start are left to the other members.
  [[nodiscard]] bool is_beyond(const client::received& record) const {
    if (!o_.stop_at_end) return false;
    auto end = ends_.find(record.partition);
    return end == ends_.end() || record.offset >= end->second;
  }

  // Records that were not written are the group's again.
  void put_back(const client::records& batch, size_t from) {
    std::set<int32_t> done;
    for (size_t i = 0; i < batch.size(); ++i) {
      auto& record = batch[i];
      if ((i < from && !is_beyond(record)) || !done.insert(record.partition).second) continue;
      client::topic_partition at{o_.topic, record.partition};
      // A partition that the group has taken back meanwhile needs neither.
      (void)consumer_.seek(at, record.offset);
      if (is_beyond(record)) (void)consumer_.pause({at});
    }
  }

  [[nodiscard]] bool is_at_end(int idle) {
    constexpr int patience = 2; // a partition may be on its way from another member
    if (!consumer_.in_group()) return false;
    auto mine = consumer_.assignment();
    if (mine.empty()) return idle >= patience;
    for (auto& at : mine) {
      auto end = ends_.find(at.partition);
      auto position = consumer_.position(at);
      if (end != ends_.end() && (!position || *position < end->second)) return false;
    }
    return true;
  }

  void tell_troubles() {
    auto troubles = consumer_.troubles();
    if (troubles.empty() || troubles.back() == told_) return;
    told_ = troubles.back();
    term_.warn("waiting: " + told_);
  }

  console& term_;
  const consume_options& o_;
  client::consumer consumer_;
  std::map<int32_t, int64_t> ends_; // with -e
  int64_t printed_ = 0;
  std::atomic<bool> stopped_{false};
  std::string told_;
};

} // namespace

int consume_in_group(console& term, const consume_options& o) {
  if (o.group->empty()) return term.usage("-g names no group", "pessoa consume");
  if (!o.partitions.empty())
    return term.usage("-p cannot be used with -g: the group assigns the partitions", "pessoa consume");
  if (o.range.to)
    return term.usage("-o A:B cannot be used with -g: give only the start offset, and stop with -n or -e",
                      "pessoa consume");
  auto to = resolve(o.connection, term);
  if (!to) return term.fail(to.error());
  auto settings = settings_for(*to);
  for (auto& [key, value] : std::map<std::string, std::string>{
           {"group.id", *o.group}, {"auto.offset.reset", "earliest"}, {"max.poll.records", "10000"}})
    if (auto set = settings.set(key, value); !set) return fail(term, set.error());
  auto opened = open_topic(settings, o.topic);
  if (!opened) return fail(term, opened.error());

  interrupts signals;
  member_run run{term, o, opened->reader};
  if (auto joined = run.join(opened->topic); !joined) return fail(term, joined.error());
  auto ended = [&] {
    end_watch watch{signals, term.output(), [&run] { run.stop(); }};
    return run.print_all();
  }();
  auto left = run.leave();
  if (!ended && !signals.raised()) return fail(term, ended.error());
  if (!left) return fail(term, left.error());
  return exit_ok;
}

} // namespace pessoa::cli
