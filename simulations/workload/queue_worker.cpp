#include "simulations/workload/queue_worker.hpp"

#include "schema/base/joined.hpp"

#include <algorithm>

namespace pessoa::sim {

namespace {

constexpr int32_t share_closing_epoch = -1;
constexpr int16_t first_version_with_renewal = 2;
constexpr world_time worker_retry_pause = 200 * millisecond;

bool is_session_error(int16_t code) {
  constexpr int16_t not_found = 122, wrong_epoch = 123, too_many = 133;
  return code == not_found || code == wrong_epoch || code == too_many;
}

bool asks_for_metadata(int16_t code) {
  constexpr int16_t unknown_partition = 3, not_leader = 6, unknown_topic_id = 100;
  return code == unknown_partition || code == not_leader || code == unknown_topic_id;
}

template <class Topics>
auto& share_topic_in(Topics& topics, const topic_id& id) {
  const auto found = std::ranges::find_if(topics, [&](const auto& topic) { return topic.topic_id == id; });
  if (found != topics.end()) return *found;
  topics.emplace_back().topic_id = id;
  return topics.back();
}

template <class Topics>
auto& share_partition_in(Topics& topics, const topic_id& id, int32_t index) {
  auto& partitions = share_topic_in(topics, id).partitions;
  const auto found =
      std::ranges::find_if(partitions, [&](const auto& one) { return one.partition_index == index; });
  if (found != partitions.end()) return *found;
  partitions.emplace_back().partition_index = index;
  return partitions.back();
}

// Adjacent offsets share a batch, which has one type for all of them or one for each.
template <class Batch>
void append_verdicts(const std::vector<acknowledged_job>& verdicts, std::vector<Batch>& to) {
  for (const auto& [id, says, asked] : verdicts) {
    if (to.empty() || to.back().last_offset + 1 != id.offset) to.emplace_back().first_offset = id.offset;
    to.back().last_offset = id.offset;
    to.back().acknowledge_types.push_back(static_cast<int8_t>(says));
  }
  for (auto& batch : to)
    if (auto& types = batch.acknowledge_types; std::ranges::count(types, types.front()) == std::ssize(types))
      types.resize(1);
}

bool has_renewal(const std::map<place, std::vector<acknowledged_job>>& verdicts) {
  return std::ranges::any_of(verdicts, [](const auto& partition) {
    return std::ranges::any_of(partition.second,
                               [](const auto& one) { return one.says == job_verdict::renew; });
  });
}

} // namespace

queue_worker::queue_worker(program& in, const history& past, queue_history& jobs)
    : program_(in), history_(jobs), cluster_(in, past, draw_queue_session(in.of(), jobs.plan().topics)),
      // A late acknowledgement names only an offset, at which another record may lie by then.
      keeps_jobs_(!jobs.plan().loses_tails && chance(in.of().random().knobs, 40)) {
  for (const auto& node : cluster_.sessions()) {
    node->on_down = [this, at = node.get()] {
      sessions_.erase(cluster_.place_of(*at));
      if (!keeps_jobs_) std::erase_if(held_, [at](const auto& job) { return job.second.first == at; });
      cluster_.refresh();
    };
    serve_after(*node, worker_retry_pause);
  }
  cluster_.begin();
  heartbeat();
}

std::string queue_worker::member() const { return joined(program_.name(), " life ", life_); }

std::string queue_worker::topic_named(const topic_id& id) const {
  const auto found = std::ranges::find_if(topic_ids_, [&](const auto& topic) { return topic.second == id; });
  return found == topic_ids_.end() ? std::string{} : found->first;
}

void queue_worker::restart() {
  ++life_;
  member_epoch_ = 0;
  closing_ = false;
  assigned_.clear();
  sessions_.clear();
  held_.clear();
  heartbeat();
}

void queue_worker::hurry() {
  hurries_ = true;
  for (auto& [id, job] : held_)
    job.second.due = 0;
}

// -- membership ---

void queue_worker::heartbeat() {
  const auto again = [this, life = life_](world_time pause) {
    program_.after(pause, [this, life] {
      if (life == life_) heartbeat();
    });
  };
  auto* to = coordinator_.session();
  if (to == nullptr) return again(worker_retry_pause);
  kafka::share_group_heartbeat_request request;
  request.group_id = queue_name;
  request.member_id = member();
  request.member_epoch = member_epoch_;
  if (member_epoch_ == 0) request.subscribed_topic_names = history_.plan().topics;
  program_.run(to->ask(request).then(
      [this, to, again, life = life_](const result<kafka::share_group_heartbeat_response>& got) {
        if (life != life_) return;
        if (!got) coordinator_.forget();
        again(got ? take_heartbeat(*to, *got) : worker_retry_pause);
      }));
}

// Returns the time until the next one.
world_time queue_worker::take_heartbeat(kafka_session& from,
                                        const kafka::share_group_heartbeat_response& got) {
  constexpr int16_t unknown_member = 25;
  if (got.error_code == 0) {
    member_epoch_ = got.member_epoch;
    if (got.assignment) assigned_ = got.assignment->topic_partitions;
    return got.heartbeat_interval_ms * millisecond;
  }
  if (got.error_code == unknown_member)
    member_epoch_ = 0;
  else if (queue_coordinator::is_retriable(got.error_code))
    coordinator_.forget();
  else
    from.wrong(joined("ShareGroupHeartbeat is answered with error ", got.error_code));
  return worker_retry_pause;
}

void queue_worker::leave() {
  if (auto* to = coordinator_.session()) {
    kafka::share_group_heartbeat_request request;
    request.group_id = queue_name;
    request.member_id = member();
    request.member_epoch = share_closing_epoch;
    program_.run(to->ask(request).ignoreResult());
  }
  restart();
}

// -- requests ---

void queue_worker::serve_after(kafka_session& node, world_time pause) {
  program_.after(pause, [this, &node] { serve(node); });
}

std::set<place> queue_worker::led_by(const kafka_session& node) {
  for (const auto& [name, topic] : cluster_.view().topics)
    topic_ids_[name] = topic.id;
  std::set<place> out;
  for (const auto& topic : assigned_)
    for (const auto index : topic.partitions) {
      const place at{topic_named(topic.topic_id), index};
      const auto* leader = cluster_.leader_of(at);
      if (leader == nullptr) cluster_.refresh();
      if (leader == &node) out.insert(at);
    }
  return out;
}

queue_worker::verdicts queue_worker::take_due(kafka_session& node) {
  const auto now = program_.of().now();
  const bool renews = node.version<kafka::share_acknowledge_request>() >= first_version_with_renewal;
  verdicts out;
  for (auto each = held_.begin(); each != held_.end();) {
    const auto& id = each->first;
    auto& [from, job] = each->second;
    const bool is_here = (keeps_jobs_ ? cluster_.leader_of(id.at) : from) == &node;
    if (is_here && job.due <= now) {
      out[id.at].push_back({id, job.says, job.asked});
      each = held_.erase(each);
      continue;
    }
    if (is_here && renews && !closing_ && job.renewal && *job.renewal <= now) {
      out[id.at].push_back({id, job_verdict::renew, job.asked});
      job.renewal = now + history_.plan().lock / 3;
    }
    ++each;
  }
  return out;
}

void queue_worker::serve(kafka_session& node) {
  const auto epoch = sessions_[cluster_.place_of(node)].epoch;
  if (closing_ && std::ranges::all_of(sessions_, [](const auto& one) { return one.second.epoch == 0; }))
    leave();
  if (!node.up() || (closing_ && epoch == 0)) return serve_after(node, worker_retry_pause);
  // The request that opens a session may not acknowledge.
  auto due = epoch == 0 ? verdicts{} : take_due(node);
  if (closing_) return acknowledge(node, std::move(due), share_closing_epoch);
  const auto wanted = led_by(node);
  if (!due.empty() && (wanted.empty() || has_renewal(due) || chance(random(), 20)))
    return acknowledge(node, std::move(due), epoch);
  if (wanted.empty()) return serve_after(node, 2 * worker_retry_pause);
  fetch(node, std::move(due), wanted);
}

template <class Request>
Request queue_worker::begin_request(const exchange& sent, int32_t epoch) {
  Request out;
  out.group_id = queue_name;
  out.member_id = member();
  out.share_session_epoch = epoch;
  for (const auto& [at, each] : sent.acknowledged) {
    append_verdicts(
        each, share_partition_in(out.topics, topic_ids_.at(at.topic), at.partition).acknowledgement_batches);
    for (const auto& [id, says, asked] : each)
      history_.sent(id, says);
  }
  return out;
}

void queue_worker::acknowledge(kafka_session& node, verdicts due, int32_t epoch) {
  const exchange sent{&node, life_, history_.now(), std::move(due)};
  auto request = begin_request<kafka::share_acknowledge_request>(sent, epoch);
  request.is_renew_ack = has_renewal(sent.acknowledged);
  program_.run(
      node.ask(request).then([this, sent, epoch](const result<kafka::share_acknowledge_response>& got) {
        if (!take_session_result(sent, got)) return serve_after(*sent.with, worker_retry_pause);
        if (epoch == share_closing_epoch) sessions_.erase(cluster_.place_of(*sent.with));
        for (const auto& topic : got->responses)
          for (const auto& partition : topic.partitions)
            take_verdict_result(sent, {topic_named(topic.topic_id), partition.partition_index},
                                partition.error_code);
        serve(*sent.with);
      }));
}

void queue_worker::fetch(kafka_session& node, verdicts due, const std::set<place>& wanted) {
  constexpr int32_t records_many = 500, wait_ms = 500;
  auto& session = sessions_[cluster_.place_of(node)];
  const bool is_modest = !hurries_ && chance(random(), 25);
  const exchange sent{&node, life_, history_.now(), std::move(due),
                      is_modest ? static_cast<int32_t>(between(random(), 1, 4)) : records_many};
  auto request = begin_request<kafka::share_fetch_request>(sent, session.epoch);
  request.max_wait_ms = wait_ms;
  request.min_bytes = 1;
  request.max_records = request.batch_size = sent.records_max;
  if (!hurries_ && chance(random(), 15)) request.max_bytes = static_cast<int32_t>(between(random(), 1, 1500));
  if (node.version<kafka::share_fetch_request>() >= first_version_with_renewal && is_modest)
    request.share_acquire_mode = 1;
  // A partition with acknowledgements is part of the session too.
  auto partitions = wanted;
  for (const auto& [at, each] : sent.acknowledged)
    partitions.insert(at);
  for (const auto& at : partitions)
    if (!session.partitions.contains(at))
      share_partition_in(request.topics, topic_ids_.at(at.topic), at.partition);
  for (const auto& at : session.partitions)
    if (!partitions.contains(at))
      share_topic_in(request.forgotten_topics_data, topic_ids_.at(at.topic))
          .partitions.push_back(at.partition);
  session.partitions = std::move(partitions);
  program_.run(
      node.ask(request, wait_ms * millisecond)
          .then([this, sent](const result<kafka::share_fetch_response>& got) {
            if (!take_session_result(sent, got)) return serve_after(*sent.with, worker_retry_pause);
            const bool has_records = take_fetched(sent, *got) > 0;
            serve_after(*sent.with,
                        around(random(), hurries_ && has_records ? 10 * millisecond : history_.plan().pause));
          }));
}

// -- answers ---

// Whether the answer has results for partitions.
template <class Response>
bool queue_worker::take_session_result(const exchange& sent, const result<Response>& got) {
  if (sent.life != life_) return false;
  const auto node = cluster_.place_of(*sent.with);
  if (got && got->error_code == 0) {
    ++sessions_[node].epoch;
    return true;
  }
  sessions_.erase(node);
  if (!got) return false;
  if (!is_session_error(got->error_code))
    sent.with->wrong(joined(Response::message_name, " has the error ", got->error_code));
  for (const auto& [at, each] : sent.acknowledged)
    for (const auto& [id, says, asked] : each)
      history_.refused(id, says);
  return false;
}

void queue_worker::take_verdict_result(const exchange& sent, const place& at, int16_t code) {
  constexpr int16_t timed_out = 7, not_the_holder = 121;
  const auto found = sent.acknowledged.find(at);
  if (found == sent.acknowledged.end()) return;
  if (asks_for_metadata(code))
    cluster_.refresh();
  else if (code != 0 && code != timed_out && code != not_the_holder)
    sent.with->wrong(joined("an acknowledgement is answered with error ", code));
  for (const auto& [id, says, asked] : found->second) {
    if (code == 0) history_.confirmed(id, says, asked);
    // Of several acknowledgements, the valid ones count.
    if (code == not_the_holder && found->second.size() == 1) history_.refused(id, says);
  }
}

// Returns the number of records.
size_t queue_worker::take_fetched(const exchange& sent, const kafka::share_fetch_response& got) {
  const auto answered = history_.now();
  size_t records = 0;
  for (const auto& topic : got.responses)
    for (const auto& partition : topic.partitions) {
      const place at{topic_named(topic.topic_id), partition.partition_index};
      if (at.topic.empty()) {
        sent.with->wrong("ShareFetch tells of a topic that nobody asked for");
        return records;
      }
      take_verdict_result(sent, at, partition.acknowledge_error_code);
      if (asks_for_metadata(partition.error_code))
        cluster_.refresh();
      else if (partition.error_code != 0)
        sent.with->wrong(joined("ShareFetch is answered with error ", partition.error_code));
      records += take_records(sent, answered, at, partition);
    }
  if (std::cmp_greater(records, sent.records_max))
    program_.of().fail(queue_history::answers, joined(program_.name(), " asked for ", sent.records_max,
                                                      " records, and got ", records));
  return records;
}

size_t queue_worker::take_records(const exchange& sent, queue_moment answered, const place& at,
                                  const kafka::share_fetch_response_partition& got) {
  const auto fail = [&](const std::string& what) {
    program_.of().fail(queue_history::answers, joined(at.topic, "[", at.partition, "]: ", what));
    return size_t{0};
  };
  const auto records = read_fetched_jobs(got.records.view());
  if (!records) return fail(to_string(records.error()));
  auto next = records->begin();
  for (const auto& range : got.acquired_records)
    for (auto offset = range.first_offset; offset <= range.last_offset; ++offset, ++next) {
      if (next == records->end() || next->offset > offset)
        return fail(joined("offset ", offset, " is acquired, and not in the answer"));
      if (next->offset < offset)
        return fail(joined("offset ", next->offset, " is in the answer, and not acquired"));
      const auto id = history_.id_of(at, offset, next->epoch);
      history_.delivered(id, next->record.content, range.delivery_count, sent.asked, answered);
      held_[id] = {sent.with, draw_job(id)};
      held_[id].second.asked = sent.asked;
    }
  if (next != records->end())
    return fail(joined("offset ", next->offset, " is in the answer, and not acquired"));
  return records->size();
}

queue_worker::held_job queue_worker::draw_job(const job_id& id) {
  const auto& plan = history_.plan();
  const auto now = program_.of().now();
  if (hurries_) return {job_verdict::accept, now};
  held_job out{draw_verdict(random(), plan, id), now};
  if (!chance(random(), 3)) return out;
  out.due += between(random(), plan.lock / 2, 2 * plan.lock);
  if (chance(random(), 50)) out.renewal = now + plan.lock / 3;
  return out;
}

} // namespace pessoa::sim
