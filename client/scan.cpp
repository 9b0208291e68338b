#include "client/scan.hpp"

#include "client/consumer_state.hpp"
#include "client/rpc/place_questions.hpp"
#include "client/worker/remedy.hpp"
#include "schema/base/joined.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace pessoa::client {

namespace {

constexpr duration cancel_check_time = std::chrono::milliseconds{50};

} // namespace

bool is_compacted(const topic_info& topic) {
  const auto policy = topic.config.find("cleanup.policy");
  return policy != topic.config.end() && policy->second.find("compact") != std::string::npos;
}

result<consumer> create_lone_consumer(const cluster& on, const std::map<std::string, std::string>& changes) {
  settings own;
  PESSOA_CHECK(own.set_all(changes));
  return consumer::state::create(on, own, false);
}

result<readable_logs> find_readable_logs(const cluster& on, const std::vector<topic_partition>& partitions) {
  PESSOA_TRY(const auto reader, create_lone_consumer(on));
  return reader.internals()->find_readable(partitions);
}

result<void> check_right_to_read(const cluster& on, const std::vector<topic_partition>& partitions) {
  std::set<std::string> asked;
  for (const auto& at : partitions)
    if (asked.insert(at.topic).second)
      PESSOA_CHECK(on.internals()->wait<bool>([at](engine& core) { return check_right_to_read(core, at); }));
  return {};
}

struct scan::state {
  cluster on;
  scan_options options;
  consumer reader;
  consumer::state& own = *reader.internals();
  scan_plan& plan = own.ends;
  std::map<std::string, known_topic> topics =
      {}; // as first seen, so that no topic of the same name is taken for one
  std::vector<topic_partition> starting = {}; // paused until the next poll
  table_completion completion = {};

  result<void> find_partition(const topic_partition& at) {
    const auto known = topics.find(at.topic);
    if (known != topics.end() && known->second.info.partitions.size() > static_cast<size_t>(at.partition))
      return {};
    PESSOA_TRY(auto found, own.find_topic(at.topic));
    if (known != topics.end() && known->second.id != found.id)
      return {ec::unknown_topic_id, "topic " + at.topic + " was deleted and recreated"};
    return check_partition(topics[at.topic] = std::move(found), at);
  }

  result<void> place(const partition_ranges& ranges) {
    for (const auto& [at, range] : ranges)
      PESSOA_CHECK(find_partition(at));
    const auto count_before = plan.ranges().size();
    for (const auto& [at, range] : ranges)
      plan.set(at, range);
    if (plan.ranges().size() > count_before) {
      std::vector<std::pair<topic_partition, topic_id>> all;
      all.reserve(plan.ranges().size());
      for (const auto& [at, range] : plan.ranges())
        all.emplace_back(at, topics.at(at.topic).id);
      own.core->assign(all);
    }
    for (const auto& [at, range] : ranges) {
      PESSOA_CHECK(own.core->pause(at, true));
      PESSOA_CHECK(range.start == log_start ? own.core->seek(at, at_start{})
                                            : own.core->seek(at, range.start));
      starting.push_back(at);
    }
    return {};
  }

  void extend(const topic_partition& at, int64_t end) {
    plan.extend(at, end);
    starting.push_back(at);
  }

  void begin_pass() { completion = {plan, options.compaction}; }

  result<void> read_past_compaction() {
    PESSOA_TRY(const auto extended, completion.read_on(own, plan));
    starting.insert(starting.end(), extended.begin(), extended.end());
    return {};
  }
};

result<scan> scan::open(const cluster& on, scan_options options) {
  options.settings["auto.offset.reset"] = options.deleted == on_deleted::skip ? "earliest" : "none";
  PESSOA_TRY(auto reader, create_lone_consumer(on, options.settings));
  reader.on_gap({}, false);
  reader.internals()->is_scan = true;
  return scan{std::make_shared<state>(state{on, std::move(options), std::move(reader)})};
}

result<void> scan::add(const partition_ranges& ranges) {
  PESSOA_CHECK(state_->place(ranges));
  state_->begin_pass();
  return {};
}

result<void> scan::add_to_end(const std::vector<topic_partition>& partitions, on_open_transaction choice) {
  readable_logs logs;
  if (choice == on_open_transaction::wait) {
    PESSOA_TRY(logs.ranges, state_->own.find_offsets(partitions, false));
  } else {
    PESSOA_TRY(logs, state_->own.find_readable(partitions));
  }
  partition_ranges added;
  for (size_t i = 0; i < partitions.size(); ++i)
    if (!ranges().contains(partitions[i])) added[partitions[i]] = logs.ranges[i];
  PESSOA_CHECK(state_->place(added));
  // Keys may expire at any moment, and a reader that begins has missed nothing by that.
  for (const auto& [at, range] : added)
    if (const auto& config = state_->topics.at(at.topic).info.config;
        config.contains("index.keys") && config.at("index.keys") == "true")
      PESSOA_CHECK(state_->own.core->seek(at, at_start{}));
  for (size_t i = 0; i < partitions.size(); ++i)
    state_->extend(partitions[i], logs.ranges[i].end);
  auto& omissions = state_->plan.omissions;
  omissions.insert(omissions.end(), logs.blocked.begin(), logs.blocked.end());
  state_->begin_pass();
  return {};
}

void scan::finish(const topic_partition& at) {
  state_->plan.finish(at);
  state_->completion.give_up(at);
  pause(at, true);
}

void scan::pause(const topic_partition& at, bool paused) {
  // It fails only after the cluster's end, which the next poll reports.
  (void)state_->own.core->pause(at, paused || is_done(at));
}

result<records> scan::poll(std::chrono::milliseconds wait) {
  // Not at the end of the last poll, whose records an error would lose.
  if (state_->plan.is_done() && !state_->completion.is_complete())
    PESSOA_CHECK(state_->read_past_compaction());
  for (const auto& at : std::exchange(state_->starting, {}))
    pause(at, false);
  PESSOA_TRY(auto batch, state_->own.poll(wait, true));
  state_->completion.count(batch);
  PESSOA_CHECK(state_->completion.check_tombstones(state_->own));
  if (const auto at = std::exchange(state_->plan.went_back, std::nullopt))
    return with_remedy(ec::offset_out_of_range, to_string(*at) + " has lost records that were already read",
                       "start again");
  return batch;
}

result<records> scan::next() {
  auto& time = *state_->own.home->time;
  const auto& plan = state_->plan;
  const auto& options = state_->options;
  const duration patience = options.patience ? *options.patience : state_->own.core->config().api_timeout;
  const auto step =
      std::chrono::ceil<std::chrono::milliseconds>(options.is_cancelled ? cancel_check_time : patience);
  for (auto deadline = time.now() + patience;;) {
    if (options.is_cancelled && options.is_cancelled()) return {ec::shutting_down, "reading was interrupted"};
    const auto moves = plan.moves();
    auto batch = poll(step);
    if (!batch || !batch->empty() || is_done()) return batch;
    if (plan.moves() != moves) deadline = time.now() + patience;
    if (time.now() < deadline || plan.is_done()) continue;
    const auto& [at, position] = *plan.unread().begin();
    error why{ec::timed_out, joined("cannot read offsets ", std::max<int64_t>(position, 0), " to ",
                                    ranges().at(at).end - 1, " of ", to_string(at), " in time")};
    why.last_causes = source().troubles();
    return why;
  }
}

result<void>
scan::visit(const std::function<result<bool>(const topic_partition&, const received&)>& visitor) {
  while (!is_done()) {
    PESSOA_TRY(const auto batch, next());
    std::set<topic_partition> given_up;
    topic_partition at;
    for (const auto& record : batch) {
      if (record.partition != at.partition || record.topic != at.topic)
        at = {std::string{record.topic}, record.partition};
      if (given_up.contains(at)) continue;
      PESSOA_TRY(const bool goes_on, visitor(at, record));
      if (!goes_on) finish(*given_up.insert(at).first);
    }
  }
  return {};
}

result<void> scan::for_each(const std::function<result<void>(const received&)>& visitor) {
  return visit([&visitor](const topic_partition&, const received& record) -> result<bool> {
    PESSOA_CHECK(visitor(record));
    return true;
  });
}

void scan::stop() { state_->reader.stop(); }
bool scan::is_done() const { return state_->plan.is_done() && state_->completion.is_complete(); }
bool scan::is_done(const topic_partition& at) const { return !state_->plan.unread().contains(at); }
int64_t scan::position(const topic_partition& at) const { return state_->plan.position(at); }
const partition_ranges& scan::ranges() const { return state_->plan.ranges(); }
std::vector<omission> scan::take_omissions() { return std::exchange(state_->plan.omissions, {}); }
const consumer& scan::source() const { return state_->reader; }

scan_progress scan::progress() const {
  scan_progress out;
  for (const auto& [at, range] : ranges()) {
    out.read += position(at) - range.start;
    out.wanted += std::max<int64_t>(range.end - range.start, 0);
  }
  return out;
}

result<std::vector<omission>> scan::find_blocked() const {
  std::vector<topic_partition> waiting;
  for (const auto& [at, position] : state_->plan.unread())
    waiting.push_back(at);
  PESSOA_TRY(const auto stable, source().offsets_of(waiting));
  std::vector<omission> blocked;
  for (size_t i = 0; i < waiting.size(); ++i)
    if (const auto end = ranges().at(waiting[i]).end; stable[i].end < end)
      blocked.push_back({waiting[i], {stable[i].end, end}});
  return blocked;
}

} // namespace pessoa::client
