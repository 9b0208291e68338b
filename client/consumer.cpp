#include "pessoa/consumer.hpp"

#include "client/consumer_state.hpp"
#include "client/hand_out.hpp"
#include "client/rpc/place_questions.hpp"
#include "client/runtime.hpp"
#include "client/transaction_wait.hpp"
#include "schema/base/joined.hpp"

#include <algorithm>
#include <set>

namespace pessoa::client {

namespace {
constexpr duration wait_step = std::chrono::milliseconds{500};

// For the loop.
auto ending(std::shared_ptr<consumer_engine> core, std::shared_ptr<group_engine> group,
            std::shared_ptr<engine> of) {
  return [core = std::move(core), group = std::move(group), of = std::move(of)] {
    const client::error why{ec::shutting_down, "the consumer was closed"};
    core->end(why);
    of->remove(core.get());
    if (!group) return;
    group->end(why);
    of->remove(group.get());
  };
}
} // namespace

std::string gap_message(const offset_gap& gap) {
  const auto count = gap.to - gap.from;
  return joined("skipped ", count, count == 1 ? " offset of " : " offsets of ", to_string(gap.at), " (",
                gap.from, " to ", gap.to - 1, "), because offset ", gap.from,
                " was deleted before it was read");
}

std::string omission_message(const omission& left_out) {
  const auto& [at, missing, cause] = left_out;
  if (cause == omission_cause::deleted) return gap_message(offset_gap{at, missing.start, missing.end});
  return joined("stopped before an open transaction, without offsets ", missing.start, " to ",
                missing.end - 1, " of ", to_string(at));
}

consumer::state::~state() {
  if (home->orphaned()) {
    leave_behind(std::move(core));
    leave_behind(std::move(group));
  } else if (core) {
    const std::lock_guard lock{stopping};
    end();
  }
}

void consumer::state::end() {
  home->loop->post(ending(core, group, home->core));
  // The loop may hold the last reference, never this thread.
  home->loop->post([core = std::move(core), group = std::move(group)] {});
  core = nullptr;
  group = nullptr;
}

result<consumer> consumer::create(const cluster& cluster, const settings& settings) {
  return state::create(cluster, settings, true);
}

result<consumer> consumer::state::create(const cluster& on, const settings& changes, bool may_join) {
  auto merged = on.settings();
  PESSOA_CHECK(merged.set_all(changes.changed()));
  PESSOA_TRY(auto config, client_config::from(merged));
  const auto& shared = on.internals();
  using engines = std::pair<std::shared_ptr<consumer_engine>, std::shared_ptr<group_engine>>;
  PESSOA_TRY(
      auto made, shared->wait<engines>([config, may_join](engine& core) -> kj::Promise<result<engines>> {
        auto reader = std::make_shared<consumer_engine>(core.shared_from_this(), config);
        core.add(reader);
        if (!may_join || config.group.empty()) return result<engines>{engines{reader, nullptr}};
        auto member =
            std::make_shared<group_engine>(core.shared_from_this(), config, [reader] { reader->changed(); });
        core.add(member);
        return result<engines>{engines{reader, member}};
      }));
  return consumer{std::make_shared<consumer::state>(shared, std::move(made.first), std::move(made.second))};
}

result<consumer> consumer::create(const cluster& cluster) { return create(cluster, client::settings{}); }

// -- what to read ---

result<known_topic> consumer::state::find_topic(const std::string& name) const {
  return home->wait<known_topic>([name](engine& on) {
    return on.topic(name).then([&on, name](result<known_topic> found) {
      if (found.ok()) on.follow(name);
      return found;
    });
  });
}

result<void> check_partition(const known_topic& topic, const topic_partition& at) {
  if (at.partition >= 0 && static_cast<size_t>(at.partition) < topic.info.partitions.size()) return {};
  return {ec::unknown_partition, joined("topic ", at.topic, " has no partition ", at.partition, ", it has ",
                                        topic.info.partitions.size())};
}

result<void> consumer::assign(std::vector<topic_partition> partitions) {
  if (state_->group)
    return {ec::invalid_argument,
            "the group " + state_->core->config().group
                + " assigns this consumer's partitions: call subscribe(), or leave group.id out"};
  std::set<std::string> names;
  for (auto& at : partitions)
    names.insert(at.topic);
  std::map<std::string, known_topic> topics;
  for (auto& name : names) {
    PESSOA_TRY(topics[name], state_->find_topic(name));
  }
  std::vector<std::pair<topic_partition, topic_id>> wanted;
  for (auto& at : partitions) {
    auto& topic = topics.at(at.topic);
    PESSOA_CHECK(check_partition(topic, at));
    wanted.emplace_back(at, topic.id);
  }
  state_->core->assign(wanted);
  const std::lock_guard lock{state_->seeking};
  std::ranges::sort(partitions);
  for (const auto& [at, range] : state_->ends.ranges())
    if (!std::ranges::binary_search(partitions, at)) {
      state_->ends.finish(at);
      state_->completion.give_up(at);
    }
  std::erase_if(state_->sought, [&](const auto& at) { return !std::ranges::binary_search(partitions, at); });
  return {};
}

result<void> consumer::assign(std::string_view topic) {
  PESSOA_TRY(auto info, client::cluster{state_->home}.topic(topic));
  std::vector<topic_partition> all;
  for (auto& p : info.partitions)
    all.push_back({info.name, p.index});
  return assign(std::move(all));
}

std::vector<topic_partition> consumer::assignment() const {
  if (state_->home->in_fork()) return {};
  state_->home->yield();
  return state_->core->assignment();
}

result<void> consumer::pause(const std::vector<topic_partition>& partitions) {
  PESSOA_CHECK(state_->home->begin_call());
  for (auto& at : partitions) {
    PESSOA_CHECK(state_->core->pause(at, true));
    state_->overrun.erase(at);
  }
  return {};
}
result<void> consumer::resume(const std::vector<topic_partition>& partitions) {
  PESSOA_CHECK(state_->home->begin_call());
  for (auto& at : partitions)
    PESSOA_CHECK(state_->core->pause(at, false));
  return {};
}

// -- where to read ---

namespace {

// until_end() pauses a partition that has passed its end. After a seek back, the loop would wait for it for ever.
template <class Place>
result<void> seek_and_release(consumer::state& state, const topic_partition& at, Place place) {
  PESSOA_CHECK(state.core->seek(at, place));
  state.ends.reopen(at);
  state.completion.restart(state.ends, at);
  if (!state.group) {
    const std::lock_guard lock{state.seeking};
    state.sought.insert(at);
  }
  if (state.overrun.erase(at) == 0) return {};
  return state.core->pause(at, false);
}

} // namespace

result<void> consumer::seek(const topic_partition& at, int64_t offset) {
  PESSOA_CHECK(state_->home->begin_call());
  return seek_and_release(*state_, at, offset);
}
result<void> consumer::seek_to_start(const topic_partition& at) {
  PESSOA_CHECK(state_->home->begin_call());
  return seek_and_release(*state_, at, at_start{});
}
result<void> consumer::seek_to_end(const topic_partition& at) {
  PESSOA_CHECK(state_->home->begin_call());
  return seek_and_release(*state_, at, at_end{});
}
result<void> consumer::seek_to_time(const topic_partition& at, int64_t timestamp_ms) {
  PESSOA_CHECK(state_->home->begin_call());
  return seek_and_release(*state_, at, at_time{timestamp_ms});
}
result<void> consumer::seek_to_start() {
  PESSOA_CHECK(state_->home->begin_call());
  for (auto& at : assignment())
    PESSOA_CHECK(seek_to_start(at));
  return {};
}
result<void> consumer::seek_to_end() {
  PESSOA_CHECK(state_->home->begin_call());
  for (auto& at : assignment())
    PESSOA_CHECK(seek_to_end(at));
  return {};
}
result<void> consumer::seek_to_time(int64_t timestamp_ms) {
  PESSOA_CHECK(state_->home->begin_call());
  for (auto& at : assignment())
    PESSOA_CHECK(seek_to_time(at, timestamp_ms));
  return {};
}

result<int64_t> consumer::position(const topic_partition& at) {
  PESSOA_CHECK(state_->home->begin_call());
  PESSOA_CHECK(state_->check_position(at));
  auto& time = *state_->home->time;
  auto deadline = time.now() + state_->core->config().api_timeout;
  for (;;) {
    auto seen = state_->core->changes();
    PESSOA_TRY(auto found, state_->core->position(at));
    if (found) return *found;
    state_->release_overrun(); // the position of a paused partition is not looked up
    auto now = time.now();
    if (now >= deadline || state_->home->on_loop()) {
      client::error why{ec::timed_out, "the position of " + to_string(at) + " could not be found"};
      why.last_causes = troubles();
      return why;
    }
    state_->core->wait_for_change(seen, std::min(deadline - now, wait_step));
  }
}

// -- questions ---

namespace {

result<std::vector<place_found>> ask_places(const consumer::state& state, std::vector<place_question> asked) {
  return state.home->wait<std::vector<place_found>>(
      [asked = std::move(asked)](engine& core) { return find_places(core, asked); });
}

} // namespace

result<offset_range> consumer::offsets(const topic_partition& at) const {
  PESSOA_TRY(auto found, offsets_of({at}));
  return found.front();
}

result<std::vector<offset_range>> consumer::offsets_of(const std::vector<topic_partition>& partitions) const {
  return state_->find_offsets(partitions, state_->core->config().read_committed);
}

result<std::vector<offset_range>>
consumer::state::find_offsets(const std::vector<topic_partition>& partitions, bool stable) const {
  std::vector<place_question> asked;
  for (auto& at : partitions) {
    asked.push_back({at, at_start{}, stable});
    asked.push_back({at, at_end{}, stable});
  }
  PESSOA_TRY(auto found, ask_places(*this, std::move(asked)));
  std::vector<offset_range> out;
  for (size_t i = 0; i < partitions.size(); ++i) {
    auto &start = found[2 * i].offset, &end = found[2 * i + 1].offset;
    if (!start || !end)
      return {ec::malformed_message, "the node gave no offsets of " + to_string(partitions[i])};
    out.push_back({*start, *end});
  }
  return out;
}

result<readable_logs> consumer::state::find_readable(const std::vector<topic_partition>& partitions) const {
  // The high watermarks come first. Otherwise a plain write between the two requests would look like a transaction.
  PESSOA_TRY(const auto written, find_offsets(partitions, false));
  if (!core->config().read_committed) return readable_logs{written, {}};
  readable_logs out;
  PESSOA_TRY(out.ranges, find_offsets(partitions, true));
  for (size_t i = 0; i < partitions.size(); ++i)
    if (out.ranges[i].end < written[i].end)
      out.blocked.push_back({partitions[i], {out.ranges[i].end, written[i].end}});
  return out;
}

result<std::optional<int64_t>> consumer::offset_at_time(const topic_partition& at,
                                                        int64_t timestamp_ms) const {
  PESSOA_TRY(auto found, offsets_at_time({at}, timestamp_ms));
  return found.front();
}

result<std::vector<std::optional<int64_t>>>
consumer::offsets_at_time(const std::vector<topic_partition>& partitions, int64_t timestamp_ms) const {
  std::vector<place_question> asked;
  for (auto& at : partitions)
    asked.push_back({at, at_time{timestamp_ms}, state_->core->config().read_committed});
  PESSOA_TRY(auto found, ask_places(*state_, std::move(asked)));
  std::vector<std::optional<int64_t>> out;
  for (auto& place : found)
    out.push_back(place.offset);
  return out;
}

// -- reading ---

result<records> consumer::poll(std::chrono::milliseconds timeout) { return state_->poll(timeout, false); }

result<records> consumer::state::poll(duration timeout, bool is_bounded) {
  PESSOA_CHECK(home->begin_call());
  stopped = false;
  if (!is_bounded) release_overrun();
  return next_batch(timeout, is_bounded);
}

result<records> consumer::state::next_batch(duration timeout, bool is_bounded) {
  const auto deadline = home->time->now() + timeout;
  while (!is_bounded || !is_at_ends()) {
    // Not after take(), whose records an error would lose. Python polls without a timeout on its event loop.
    if (is_bounded && !is_scan) PESSOA_CHECK(follow_compaction(timeout > duration::zero()));
    if (is_bounded && ends.is_done()) break;
    const auto seen = core->changes();
    PESSOA_CHECK(tend());
    PESSOA_TRY(auto taken, take());
    const bool has_taken = !taken.empty();
    if (is_bounded) {
      taken = cut_at_ends(std::move(taken));
      completion.count(taken);
      follow_positions();
    }
    if (!taken.empty()) return taken;
    if (has_taken || (is_bounded && ends.is_done())) continue;
    const auto now = home->time->now();
    if (now >= deadline || stopped || home->on_loop()) break;
    core->wait_for_change(seen, std::min(deadline - now, wait_step));
  }
  return records{};
}

result<records> consumer::state::take() {
  auto taken = core->take();
  report_gaps();
  return taken;
}

void consumer::state::report_gaps() {
  for (const auto& gap : core->take_gaps()) {
    ends.note_gap(gap);
    report_gap(gap);
  }
}

void consumer::state::report_gap(const offset_gap& gap) const {
  if (logs_gaps) current_runtime().log_warning("the consumer " + gap_message(gap));
  if (gap_handler) gap_handler(gap);
}

void consumer::on_gap(std::function<void(const offset_gap&)> report, bool logs) {
  state_->gap_handler = std::move(report);
  state_->logs_gaps = logs;
}

void consumer::stop() {
  if (state_->home->in_fork()) return;
  auto& own = *state_;
  const std::lock_guard lock{own.stopping};
  own.stopped = true;
  own.core->changed();
}

std::vector<std::string> consumer::troubles() const {
  if (state_->home->in_fork()) return {};
  state_->home->yield();
  return state_->core->troubles();
}

void consumer::close() {
  if (state_->home->orphaned()) return;
  state_->home->run_on_loop(ending(state_->core, state_->group, state_->home->core));
}

result<void> consumer::process(size_t credit, const std::function<void(task)>& take) {
  PESSOA_CHECK(state_->home->begin_call());
  if (credit == 0)
    return {ec::invalid_argument, "with a credit of 0 no record is ever delivered: give 1 or more"};
  if (state_->home->on_loop() || state_->processing)
    return {ec::invalid_argument, "process() waits for records: call it outside of callbacks"};
  state_->stopped = false;
  state_->release_overrun();
  return hand_out{*state_}.run(credit, take);
}

// -- range-for ---

bool consumer::state::begin_loop() {
  failure.reset();
  stopped = false;
  if (auto here = home->begin_call(); !here.ok()) failure = here.error();
  if (!failure) release_overrun();
  return !failure;
}

consumer::range consumer::follow() {
  range r;
  if (!state_->begin_loop()) return r;
  r.begin_.from_ = this;
  r.begin_.fill();
  return r;
}

consumer::range consumer::until_end() {
  range r;
  state_->ends = {};
  if (!state_->begin_loop()) return r;
  const auto noted = state_->note_ends([this] { return state_->stopped.load(); });
  if (!noted) state_->failure = noted.error();
  if (!noted || !*noted) return r;
  r.begin_.bounded_ = true;
  r.begin_.from_ = this;
  r.begin_.fill();
  return r;
}

const std::vector<omission>& consumer::omissions() const { return state_->ends.omissions; }

result<bool> consumer::state::note_ends(const cancel_check& is_cancelled) {
  if (group) return {ec::invalid_argument, "a group has no end of its own: use follow()"};
  PESSOA_CHECK(check_lone_beginning());
  release_overrun();
  const auto assigned = core->assignment();
  ends = {};
  completion = {};
  missed.clear();
  const auto patience = std::chrono::ceil<std::chrono::milliseconds>(core->config().api_timeout);
  const auto logs = await_ends(consumer{shared_from_this()}, assigned,
                               {.is_cancelled = is_cancelled, .patience = patience});
  if (!logs && logs.error().code == ec::shutting_down && is_cancelled()) return false;
  PESSOA_CHECK(logs);
  for (size_t i = 0; i < assigned.size(); ++i)
    ends.set(assigned[i], {scan::log_start, (*logs)[i].end});
  follow_positions();
  completion = {ends, on_compaction::read_past};
  return true;
}

result<void> consumer::state::follow_compaction(bool may_block) {
  PESSOA_CHECK(completion.check_tombstones(*this));
  if (!may_block || !ends.is_done()) return {};
  PESSOA_TRY(const auto extended, completion.read_on(*this, ends));
  if (!extended.empty()) release_overrun();
  return {};
}

void consumer::state::collect_missed_deletions() {
  for (auto& each : core->take_missed_deletions())
    if (each.is_certain) missed.push_back(std::move(each));
}

records consumer::state::cut_at_ends(records batch) {
  auto cut = ends.cut(std::move(batch));
  for (const auto& [at, offset] : cut.beyond) {
    const auto watch = core->deletions(at);
    // The seek drops the findings that are not taken, and the watch does not repeat those that it has made.
    collect_missed_deletions();
    // Both fail only for a partition that is not assigned.
    (void)core->pause(at, true);
    (void)core->seek(at, offset, -1, watch);
    overrun.insert(at);
  }
  return std::move(cut.kept);
}

void consumer::state::follow_positions() {
  std::vector<std::pair<topic_partition, int64_t>> moved;
  for (const auto& [at, known] : ends.unread())
    if (const auto now = core->position(at); now.ok() && now->value_or(known) != known)
      moved.emplace_back(at, **now);
  report_gaps(); // those that the positions have passed
  // Likewise: an answer without records can move a position to its end, and then no further poll asks.
  collect_missed_deletions();
  for (const auto& [at, position] : moved)
    if (ends.advance(at, position) && is_scan) (void)core->pause(at, true);
}

void consumer::state::release_overrun() {
  for (auto& at : std::exchange(overrun, {}))
    (void)core->pause(at, false); // it may not be assigned any more
}

void consumer::state::add_ends(const records& batch, places& ends) const {
  const received* before = nullptr;
  for (auto& record : batch) {
    bool same = before && before->partition == record.partition && before->topic == record.topic;
    before = &record;
    if (same) continue;
    topic_partition at{std::string{record.topic}, record.partition};
    if (auto next = core->position(at); next.ok()) ends[at] = *next;
  }
}

void consumer::state::read_again(const first_unread& unread, const places& ends) const {
  for (auto& [at, offset] : unread) {
    auto end = ends.find(at);
    if (end == ends.end()) continue;
    auto now = core->position(at);
    if (now.ok() && *now == end->second) (void)core->seek(at, std::min(offset, now->value_or(offset)));
  }
}

consumer::in_hand::~in_hand() {
  auto from = of.lock();
  if (!from || from->home->orphaned()) return;
  state::first_unread rest;
  for (size_t i = index + 1; i < batch.size(); ++i)
    rest.emplace(topic_partition{std::string{batch[i].topic}, batch[i].partition}, batch[i].offset);
  from->read_again(rest, ends);
}

void consumer::iterator::fill() {
  auto& state = *from_->state_;
  hand_.reset();
  auto end = [&](const std::optional<client::error>& why) {
    state.failure = why;
    from_ = nullptr;
  };
  while (!state.stopped && !(bounded_ && state.is_at_ends())) {
    auto taken = state.next_batch(wait_step, bounded_);
    if (!taken.ok()) return end(taken.error());
    if (taken->empty()) continue;
    hand_ = std::make_shared<in_hand>();
    hand_->batch = std::move(*taken);
    hand_->of = state.weak_from_this();
    state.add_ends(hand_->batch, hand_->ends);
    state.in_loop = hand_;
    return;
  }
  end({});
}

consumer::iterator& consumer::iterator::operator++() {
  if (++hand_->index == hand_->batch.size()) fill();
  return *this;
}

const std::optional<client::error>& consumer::error() const { return state_->failure; }

} // namespace pessoa::client
