#include "client/core/work_plan.hpp"

#include "schema/probes.hpp"

namespace pessoa::client {

namespace {

using std::chrono::milliseconds;

constexpr duration demand_grace = std::chrono::seconds{1};
constexpr duration turn_wait = milliseconds{25}; // time for the node to read the next batch
constexpr duration acknowledgement_linger =
    milliseconds{1}; // for the next fetch, so that one store does for both
constexpr size_t jobs_per_fetch_max = 10'000, jobs_held_max = 20'000;

} // namespace

void work_plan::retry_pause::extend(instant now) {
  span = std::clamp<duration>(2 * span, milliseconds{10}, milliseconds{250});
  until = now + span;
}

// -- the program ---

std::vector<job_ptr> work_plan::collect(size_t count, instant now, instant until) {
  std::vector<job_ptr> out;
  for (; out.size() < count && !ready_.empty(); ready_.pop_front()) {
    const auto& job = out.emplace_back(ready_.front());
    find(job)->is = held_job::stage::running;
    job->is_running = true;
  }
  unfinished_ += out.size();
  wanted_ = std::min(count - out.size(), jobs_held_max - std::min(unfinished_, jobs_held_max));
  wanted_until_ = (out.empty() ? until : now) + demand_grace;
  return out;
}

void work_plan::finish(const job_ptr& job, job_end says, std::string reason, instant now) {
  if (!std::exchange(job->is_running, false)) return;
  --unfinished_;
  auto* held = find(job);
  if (held == nullptr) return;
  end(*held, says, std::move(reason));
  if (linger_until_ == instant::min()) linger_until_ = now + acknowledgement_linger;
}

void work_plan::release_all(const std::string& reason, instant now) {
  want_none();
  for (auto& [key, partition] : partitions_)
    for (auto& [at, held] : partition.jobs) {
      if (held.is != held_job::stage::running) continue;
      held.job->is_lost = true;
      finish(held.job, job_end::release, reason, now);
    }
}

void work_plan::lose_all() {
  want_none();
  set_leaders({});
}

// -- jobs ---

work_plan::held_job* work_plan::find(const job_ptr& job) {
  const auto partition = partitions_.find(job->partition);
  if (partition == partitions_.end()) return nullptr;
  const auto found = partition->second.jobs.find(job->record.offset);
  return found != partition->second.jobs.end() && found->second.job == job ? &found->second : nullptr;
}

void work_plan::end(held_job& held, job_end says, std::string reason) {
  held.is = held_job::stage::finished;
  held.says = says;
  held.reason = std::move(reason);
  partitions_.at(held.job->partition).unsent.insert(held.job->record.offset);
  ++unconfirmed_;
}

void work_plan::forget(const job_ptr& which, bool confirmed) {
  auto& partition = partitions_.at(which->partition);
  const auto held = std::move(partition.jobs.extract(which->record.offset).mapped());
  const auto& job = held.job;
  partition.unsent.erase(job->record.offset);
  if (held.is == held_job::stage::ready) {
    std::erase(ready_, job);
    return;
  }
  if (held.is != held_job::stage::running) --unconfirmed_;
  if (!confirmed) job->is_lost = true;
  if (held.says == job_end::give_back) return;
  ++(!confirmed                      ? counts_.lost
     : held.says == job_end::accept  ? counts_.accepted
     : held.says == job_end::release ? counts_.released
                                     : counts_.rejected);
  if (on_settled_ && held.is != held_job::stage::running) on_settled_(*job, held.says, confirmed);
}

void work_plan::lose_jobs(partition_state& partition) {
  while (!partition.jobs.empty())
    forget(partition.jobs.begin()->second.job, false);
}

void work_plan::repeat(partition_state& partition, held_job& held) {
  if (held.is != held_job::stage::sent) return;
  PESSOA_PROBE("queue_acknowledgement_repeated");
  held.is_repeated = true;
  held.is = held_job::stage::finished;
  partition.unsent.insert(held.job->record.offset);
}

work_plan::held_job& work_plan::take_job(partition_state& partition, const job_ptr& job) {
  // The answer with a released record can overtake the answer to its release.
  if (const auto earlier = partition.jobs.find(job->record.offset); earlier != partition.jobs.end())
    forget(earlier->second.job, earlier->second.says == job_end::release);
  return partition.jobs.emplace(job->record.offset, held_job{held_job::stage::ready, job}).first->second;
}

// After a return or a retry the delivery count comes again, so a repeated acknowledgement may end this delivery too.
void work_plan::take_readable(partition_state& partition, const job_ptr& job) {
  const auto earlier = partition.jobs.find(job->record.offset);
  const bool is_in_doubt = earlier != partition.jobs.end() && earlier->second.is_repeated
                           && earlier->second.job->deliveries == job->deliveries;
  auto& held = take_job(partition, job);
  if (is_in_doubt) return end(held, job_end::give_back, {});
  ready_.push_back(job);
}

void work_plan::give_surplus_back(instant now) {
  if (now >= wanted_until_) want_none();
  for (; ready_.size() > wanted_; ready_.pop_back()) {
    PESSOA_PROBE("queue_surplus_returned");
    end(*find(ready_.back()), job_end::give_back, {});
  }
}

// -- leaders ---

void work_plan::set_leaders(const std::map<partition_key, int32_t>& leaders) {
  for (auto& [key, partition] : partitions_)
    if (!leaders.contains(key)) lose_jobs(partition);
  std::erase_if(partitions_, [&](const auto& entry) { return !leaders.contains(entry.first); });
  for (auto& [id, node] : nodes_)
    node.partitions.clear();
  for (const auto& [key, leader] : leaders) {
    auto& partition = partitions_[key];
    if (leader >= 0) nodes_[leader].partitions.push_back(key);
    if (std::exchange(partition.leader, leader) == leader) continue;
    partition.pause = {};
    partition.needs_renewal = true;
    // The former leader may never answer.
    for (auto& [at, held] : partition.jobs)
      repeat(partition, held);
  }
}

// -- requests ---

std::vector<work_plan::request> work_plan::take_requests(instant now, const connection_test& is_connected) {
  std::vector<request> out;
  give_surplus_back(now);
  if (now >= renew_at_) {
    renew_at_ = instant::max();
    for (auto& [key, partition] : partitions_) {
      if (partition.jobs.empty()) continue;
      partition.needs_renewal = true;
      renew_at_ = now + renewal_interval_;
    }
  }
  plan_fetches(now, is_connected, out);
  if (now >= linger_until_) linger_until_ = instant::min();
  for (const auto& [id, node] : nodes_) {
    if (linger_until_ == instant::min())
      if (auto next = begin(id, request::lane::acknowledge, now, is_connected)) {
        add_acknowledgements(*next);
        send(std::move(*next), out);
      }
    if (auto next = begin(id, request::lane::renew, now, is_connected)) {
      add_renewals(*next);
      send(std::move(*next), out);
    }
  }
  return out;
}

void work_plan::plan_fetches(instant now, const connection_test& is_connected, std::vector<request>& out) {
  const auto room = std::min(wanted_ - ready_.size(), jobs_per_fetch_max);
  if (room == 0) return;
  auto last = turn_;
  for (auto left = nodes_.size(); left > 0 && !is_turn_running_; --left) {
    const auto after = nodes_.upper_bound(last);
    const auto& [id, node] = after != nodes_.end() ? *after : *nodes_.begin();
    last = id;
    auto next = node.has_records ? begin(id, request::lane::fetch, now, is_connected) : std::nullopt;
    if (!next) continue;
    turn_ = id;
    next->is_turn = is_turn_running_ = true;
    next->records = room;
    next->wait = turn_wait;
    add_acknowledgements(*next);
    send(std::move(*next), out);
  }
  for (const auto& [id, node] : nodes_) {
    auto next = !node.has_records ? begin(id, request::lane::fetch, now, is_connected) : std::nullopt;
    if (!next) continue;
    // Beside a turn, one record shows that this node needs turns too.
    next->records = is_turn_running_ ? 1 : room;
    next->wait = fetch_wait_;
    send(std::move(*next), out);
  }
}

bool work_plan::has_due(const node_state& node, request::lane lane, instant now) const {
  return std::ranges::any_of(node.partitions, [&](const partition_key& key) {
    const auto& partition = partitions_.at(key);
    if (now < partition.pause.until) return false;
    return lane == request::lane::fetch
           || (lane == request::lane::renew ? partition.needs_renewal : !partition.unsent.empty());
  });
}

std::optional<work_plan::request> work_plan::begin(int32_t node, request::lane lane, instant now,
                                                   const connection_test& is_connected) {
  const auto& state = nodes_.at(node);
  if (state.busy.contains(lane) || now < state.pause.until || !has_due(state, lane, now)
      || !is_connected(node, state.partitions.front()))
    return std::nullopt;
  request out{lane, node};
  for (const auto& key : state.partitions)
    if (now >= partitions_.at(key).pause.until) out.partitions[key];
  return out;
}

void work_plan::add_acknowledgements(request& to) {
  for (auto& [key, acknowledgements] : to.partitions) {
    auto& partition = partitions_.at(key);
    for (const auto at : std::exchange(partition.unsent, {})) {
      auto& held = partition.jobs.at(at);
      held.is = held_job::stage::sent;
      acknowledgements.push_back({held.job, held.says, held.reason});
    }
  }
}

void work_plan::add_renewals(request& to) {
  for (auto& [key, renewals] : to.partitions) {
    auto& partition = partitions_.at(key);
    if (!std::exchange(partition.needs_renewal, false)) continue;
    for (const auto& [at, held] : partition.jobs)
      if (held.is != held_job::stage::sent) renewals.push_back({held.job});
  }
}

void work_plan::send(request what, std::vector<request>& out) {
  nodes_.at(what.node).busy.insert(what.in);
  out.push_back(std::move(what));
}

instant work_plan::next_deadline(instant now) const {
  auto out = ready_.empty() ? renew_at_ : std::min(renew_at_, wanted_until_);
  const auto consider = [&](instant at) {
    if (at > now) out = std::min(out, at);
  };
  consider(linger_until_);
  for (const auto& [id, node] : nodes_)
    consider(node.pause.until);
  for (const auto& [key, partition] : partitions_)
    consider(partition.pause.until);
  return out;
}

// -- answers ---

void work_plan::on_outcome(const request& sent, result<answer> outcome, instant now) {
  auto& node = nodes_.at(sent.node);
  node.busy.erase(sent.in);
  if (sent.is_turn) is_turn_running_ = false;
  if (outcome.ok())
    node.pause = {};
  else
    node.pause.extend(now);
  size_t taken = 0;
  for (const auto& [key, acknowledgements] : sent.partitions) {
    const auto known = partitions_.find(key);
    if (known == partitions_.end()) continue;
    auto& partition = known->second;
    auto* part = outcome.ok() ? &(*outcome)[key] : nullptr;
    const bool is_answered = part != nullptr && !part->acknowledge_error;
    settle(sent, acknowledgements, partition, is_answered ? &part->refused : nullptr);
    if (partition.leader != sent.node) continue;
    if (is_answered && !part->fetch_error) {
      partition.pause.span = duration{0};
      continue;
    }
    partition.needs_renewal = true;
    if (part != nullptr) partition.pause.extend(now);
  }
  // A waiting request also gets records of partitions that a later request has added.
  if (outcome.ok())
    for (const auto& [key, part] : *outcome) {
      const auto known = partitions_.find(key);
      if (known == partitions_.end() || (part.jobs.empty() && part.unreadable.empty())) continue;
      auto& partition = known->second;
      for (const auto& job : part.jobs)
        take_readable(partition, job);
      for (const auto& job : part.unreadable)
        end(take_job(partition, job), job_end::release, "the worker cannot read the record");
      taken += part.jobs.size();
      partition.needs_renewal = partition.needs_renewal || partition.leader != sent.node;
      renew_at_ = std::min(renew_at_, now + renewal_interval_);
    }
  if (sent.in == request::lane::fetch) node.has_records = taken >= sent.records;
}

// A deposed leader cannot confirm anything, but it may refuse what its successor would take.
void work_plan::settle(const request& sent, const std::vector<acknowledgement>& acknowledgements,
                       partition_state& partition, const std::set<int64_t>* refused) {
  const bool is_leader = partition.leader == sent.node;
  for (const auto& [job, says, reason] : acknowledgements) {
    auto* held = find(job);
    if (held == nullptr) continue;
    const bool is_refused = refused != nullptr && refused->contains(job->record.offset);
    if (says == job_end::renew) {
      if (is_refused && is_leader && held->is <= held_job::stage::running) forget(job, false);
    } else if (refused == nullptr) {
      if (is_leader) repeat(partition, *held);
    } else if (!is_refused || is_leader) {
      forget(job, !is_refused);
    }
  }
}

std::optional<std::string> work_plan::check_invariants() const {
  size_t ready = 0, running = 0, unconfirmed = 0;
  for (const auto& [key, partition] : partitions_)
    for (const auto& [at, held] : partition.jobs) {
      ++(held.is == held_job::stage::ready     ? ready
         : held.is == held_job::stage::running ? running
                                               : unconfirmed);
      if ((held.is == held_job::stage::finished) != partition.unsent.contains(at))
        return "a worker's list of unsent acknowledgements differs from its finished jobs";
    }
  if (ready != ready_.size() || running > unfinished_ || unconfirmed != unconfirmed_)
    return "a worker's counts differ from its jobs";
  if (ready + running > 0 && renew_at_ == instant::max()) return "a worker holds jobs, and plans no renewal";
  return std::nullopt;
}

} // namespace pessoa::client
