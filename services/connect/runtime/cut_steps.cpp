#include "services/connect/runtime/cut_steps.hpp"

#include "schema/base/joined.hpp"
#include "services/connect/runtime/stepping_sink.hpp"

#include <algorithm>
#include <ranges>

namespace pessoa::connect {

namespace {

using namespace std::chrono_literals;

// No fetch announces a cut while a task holds records, so it is asked for again and again.
constexpr duration ask_pause_min = 2ms, ask_pause_max = 200ms;
constexpr duration report_interval = 3s;

pending<client::table_cuts> ask_cuts(client::cluster_access& cluster,
                                     std::vector<client::topic_info> topics) {
  return cluster.call<client::table_cuts>(
      [topics = std::move(topics)](client::engine& core) { return find_cuts(core, topics); });
}

int64_t end_at(const client::table_cuts& cut, const client::topic_partition& at) {
  return client::end_in(cut.at(at.topic).ends, at.partition);
}

bool is_missing(const client::table_cuts::value_type& table) { return !table.second.exists; }

} // namespace

routine<partitions_by_owner> find_partitions_with_cuts(client::cluster_access& cluster,
                                                       std::vector<std::string> topics) {
  std::vector<pending<client::known_topic>> answers;
  answers.reserve(topics.size());
  for (const auto& name : topics)
    answers.push_back(find_topic(cluster, name));
  std::map<std::string, std::vector<client::topic_info>> owned;
  for (const auto& answer : answers) {
    PESSOA_AWAIT(const auto found, answer);
    if (!found && !client::is_permanent(found.error())) co_return found.error();
    if (found && !found->info.owner.empty()) owned[found->info.owner].push_back(found->info);
  }
  partitions_by_owner out;
  for (const auto& [owner, tables] : owned) {
    PESSOA_AWAIT(const auto cuts, ask_cuts(cluster, tables));
    if (!cuts && !client::is_permanent(cuts.error())) co_return cuts.error();
    for (const auto& table : tables)
      for (const auto& each : table.partitions)
        if (!cuts || cuts->contains(table.name)) // the first step reports the error
          out[owner].insert({table.name, each.index});
  }
  co_return out;
}

cut_steps::cut_steps(context& shared, std::shared_ptr<sink_share> share, std::string owner,
                     partition_set partitions)
    : staging(shared), share_(std::move(share)), owner_(std::move(owner)),
      partitions_(std::move(partitions)) {}

// -- the tasks ---

uint64_t cut_steps::join(const client::topic_info& topic, const client::topic_partition& at, int64_t offset) {
  PESSOA_ASSERT(partitions_.contains(at) && !readers_.contains(at) && !cut_, to_string(at));
  topics_[at.topic] = topic;
  readers_[at] = {.position = offset};
  return generation_;
}

void cut_steps::leave(const client::topic_partition& at) {
  if (readers_.erase(at) == 0) return;
  progress_.erase(at);
  is_sound_ = false;
  if (cut_) start_again("task " + to_string(at) + " has left the step");
}

// Ends the sessions of all tasks, with the error that it returns.
error cut_steps::start_again(std::string why) {
  auto outcome = starts_again(std::move(why));
  cut_.reset();
  readers_.clear();
  is_committing_ = false;
  end_generation(outcome);
  context_.calls.post(
      [to = share_->destination, owner = owner_] { dynamic_cast<stepping_sink&>(*to).drop_step(owner); });
  return outcome;
}

std::optional<int64_t> cut_steps::end_of(const client::topic_partition& at) const {
  return cut_ && !is_committing_ ? std::optional{end_at(*cut_, at)} : std::nullopt;
}

std::string cut_steps::describe_wait() const {
  if (failed_task_.empty()) return awaited_;
  return joined("the tables of ", owner_, " are written together, and task ", failed_task_, " has failed");
}

// -- steps ---

// Offsets without a record, such as those of markers, are passed also beyond the cut, so that an idle sink has no lag.
bool cut_steps::is_short_of(const client::table_cuts& cut) const {
  return std::ranges::any_of(readers_, [&](const auto& entry) {
    const auto& [at, reader] = entry;
    return progress_.at(at).staged < std::max(reader.position, end_at(cut, at));
  });
}

bool cut_steps::has_news() const {
  return std::ranges::any_of(readers_, [this](const auto& entry) {
    return entry.second.holds_records || entry.second.position > progress_.at(entry.first).staged;
  });
}

routine<void> cut_steps::advance() {
  auto& cluster = context_.cluster;
  if (!is_complete() || (cut_ && is_short_of(*cut_))) co_return result<void>{};
  if (cut_ && !has_met_compaction_) {
    PESSOA_AWAIT_CHECK(commit());
  } else if (!cut_ && !has_news()) {
    if (std::ranges::all_of(readers_ | std::views::values, &reading::is_at_end)) note_soundness();
  } else if (cluster.now() < ask_at_) {
    cluster.step_within(ask_at_ - cluster.now());
  } else {
    PESSOA_AWAIT_CHECK(aim_at_newest_cut());
  }
  co_return result<void>{};
}

bool cut_steps::fits_partitions(const client::table_cuts& cut) const {
  return std::ranges::all_of(topics_, [&](const auto& entry) {
    const auto& [name, topic] = entry;
    const auto table = cut.find(name);
    return topic.owner == owner_ && table != cut.end()
           && partitions_.contains({name, static_cast<int32_t>(table->second.ends.size()) - 1});
  });
}

// None: the owner's cuts now cover other partitions of the sink. A table enters them no later than the cut that has its rows.
routine<std::optional<client::table_cuts>> cut_steps::find_cut() {
  auto& cluster = context_.cluster;
  PESSOA_AWAIT_TRY(auto cut,
                   ask_cuts(cluster, topics_ | std::views::values | std::ranges::to<std::vector>()));
  PESSOA_AWAIT_TRY(const auto further, find_partitions_with_cuts(cluster, share_->topics_without_cuts));
  const bool fits = fits_partitions(cut) && !further.contains(owner_);
  co_return fits ? std::optional{std::move(cut)} : std::nullopt;
}

// Compaction never passes the newest cut. So the records that have replaced those which a task has missed lie below this one.
routine<void> cut_steps::aim_at_newest_cut() {
  auto& cluster = context_.cluster;
  const auto generation = generation_;
  has_met_compaction_ = false;
  PESSOA_AWAIT_TRY(auto newest, find_cut());
  PESSOA_CO_CHECK(check(generation));
  cluster.step_within(duration::zero());
  if (!newest) {
    share_->is_placement_outdated = true;
    ask_at_ = cluster.now() + ask_pause_max;
    co_return start_again(owner_ + " has other tables");
  }
  const bool exists = std::ranges::none_of(*newest, is_missing);
  if (cut_ && !exists) co_return start_again(owner_ + " has begun anew");
  if (!is_complete()) co_return result<void>{};
  if (cut_ || (exists && is_short_of(*newest))) {
    cut_ = std::move(newest);
    waiting_since_.reset();
    awaited_.clear();
  } else {
    await_later_cut(*newest);
  }
  co_return result<void>{};
}

void cut_steps::await_later_cut(const client::table_cuts& newest) {
  const auto now = context_.cluster.now();
  const auto missing = std::ranges::find_if(newest, is_missing);
  if (!waiting_since_) {
    waiting_since_ = now;
    report_at_ = missing != newest.end() ? now : now + report_interval;
  }
  ask_at_ = now + std::clamp<duration>((now - *waiting_since_) / 4, ask_pause_min, ask_pause_max);
  note_soundness();
  if (now < report_at_) return;
  report_at_ = now + report_interval;
  const auto& [name, table] = *std::ranges::max_element(newest, {}, [](const auto& each) {
    return std::pair{is_missing(each), each.second.written_beyond()};
  });
  auto reason = !table.exists
                    ? describe_missing_cut(topics_.at(name), table)
                    : joined(owner_, " has written about ", table.written_beyond(), " rows to table ", name,
                             " for a transaction or a snapshot that it has not finished");
  if (reason != awaited_) context_.options.log("waiting: " + reason);
  awaited_ = std::move(reason);
}

routine<void> cut_steps::commit() {
  for (const auto& [at, reader] : readers_)
    PESSOA_ASSERT(progress_.at(at).staged == reader.position && reader.position >= end_at(*cut_, at),
                  to_string(at), reader.position);
  const auto generation = generation_;
  is_committing_ = true;
  const auto content = begin_commit();
  const std::function<result<void>()> store = [to = share_->destination, owner = owner_] {
    return dynamic_cast<stepping_sink&>(*to).commit_step(owner);
  };
  PESSOA_AWAIT_CHECK(context_.call<void>(store));
  PESSOA_CO_CHECK(check(generation));
  end_commit(content);
  cut_.reset();
  is_committing_ = false;
  note_soundness();
  context_.cluster.step_within(duration::zero());
  co_return result<void>{};
}

void cut_steps::note_soundness() {
  is_sound_ = true;
  failed_task_.clear();
}

} // namespace pessoa::connect
