#include "simulations/workload/queue_owner.hpp"

#include "schema/base/joined.hpp"

#include <algorithm>

namespace pessoa::sim {

namespace {

constexpr world_time owner_pause = 500 * millisecond;
// Above an abandoned transaction's life, a request's longest timeout, and a delay that has doubled during all faults.
constexpr world_time queue_silence_max = 100 * second;

std::map<std::string, std::string> queue_settings(const queue_plan& plan) {
  std::map<std::string, std::string> out{
      {"share.auto.offset.reset", "earliest"},
      {"share.isolation.level", plan.read_committed ? "read_committed" : "read_uncommitted"},
      {"share.delivery.count.limit", joined(plan.delivery_limit)},
      {"share.record.lock.duration.ms", joined(plan.lock / millisecond)},
      {"share.partition.max.record.locks", joined(plan.locks_max)},
      {"share.retry.backoff.ms", joined(plan.backoff / millisecond)},
      {"share.order", plan.by_key ? "key" : "none"}};
  out["errors.deadletterqueue.topic.name"] = plan.has_letters ? letter_topic : "";
  out["errors.deadletterqueue.copy.record.enable"] = plan.copies ? "true" : "false";
  return out;
}

} // namespace

queue_owner::queue_owner(program& in, const history& past, queue_history& jobs, int32_t partitions,
                         std::function<void()> created)
    : program_(in), history_(jobs),
      cluster_(in, past, draw_queue_session(in.of(), {job_topic, letter_topic})),
      created_(std::move(created)) {
  for (int32_t i = 0; i < partitions; ++i)
    read_[{job_topic, i}] = 0;
  read_[{letter_topic, 0}] = 0;
  cluster_.begin();
  create();
}

void queue_owner::create() {
  constexpr int8_t group_resource = 32;
  constexpr int16_t too_old = 35, not_controller = 41, disk_is_full = 56;
  const auto again = [this] { program_.after(100 * millisecond, [this] { create(); }); };
  const auto& nodes = cluster_.sessions();
  auto& to = *nodes[program_.of().random().workload.below(nodes.size())];
  if (!to.up()) return again();
  kafka::incremental_alter_configs_request request;
  auto& resource = request.resources.emplace_back();
  resource.resource_type = group_resource;
  resource.resource_name = queue_name;
  for (const auto& [name, value] : queue_settings(history_.plan()))
    resource.configs.push_back({name, 0, value});
  program_.run(
      to.ask(request).then([this, &to, again](const result<kafka::incremental_alter_configs_response>& got) {
        if (!got) return again();
        const auto& told = got->responses.at(0);
        if (told.error_code == 0) return created_();
        if (told.error_code != too_old && told.error_code != not_controller && told.error_code != disk_is_full
            && !queue_coordinator::is_retriable(told.error_code))
          to.wrong(joined("a queue's settings are refused with error ", told.error_code, ": ",
                          told.error_message.value_or("")));
        again();
      }));
}

// -- the end ---

void queue_owner::watch() {
  watched_since_ = program_.of().now();
  look();
}

void queue_owner::look_later(std::string why) {
  open_ = std::move(why);
  program_.after(owner_pause, [this] { look(); });
}

// The progress comes first: the letters of all that it calls finished are then in their topic.
void queue_owner::look() {
  auto* to = coordinator_.session();
  if (to == nullptr) return look_later("the queue has no coordinator");
  kafka::describe_share_group_offsets_request request;
  auto& group = request.groups.emplace_back();
  group.group_id = queue_name;
  group.topics = std::nullopt;
  program_.run(to->ask(request).then([this](const result<kafka::describe_share_group_offsets_response>& got) {
    if (!got || got->groups.at(0).error_code != 0) {
      coordinator_.forget();
      return look_later("the queue's coordinator does not tell its progress");
    }
    starts_.clear();
    for (const auto& topic : got->groups.front().topics)
      for (const auto& partition : topic.partitions)
        if (partition.error_code == 0)
          starts_[{topic.topic_name, partition.partition_index}] = partition.start_offset;
    read_logs(read_.begin());
  }));
}

void queue_owner::read_logs(std::map<place, int64_t>::iterator log) {
  if (log == read_.end()) return judge();
  const auto unread = [this, log] {
    cluster_.refresh();
    look_later(joined(log->first.topic, "[", log->first.partition, "] cannot be read"));
  };
  auto* replica = cluster_.replica_of(log->first);
  if (replica == nullptr) return unread();
  const bool at_leader = replica == cluster_.leader_of(log->first);
  kafka::fetch_request request;
  auto& topic = request.topics.emplace_back();
  topic.topic = log->first.topic;
  auto& partition = topic.partitions.emplace_back();
  partition.partition = log->first.partition;
  partition.fetch_offset = log->second;
  partition.partition_max_bytes = 1'000'000;
  program_.run(cluster_.fetch(*replica, request)
                   .then([this, log, unread, at_leader](const result<kafka::fetch_response>& got) {
                     if (!got || got->error_code != 0) return unread();
                     const auto& told = got->topics.at(0).partitions.at(0);
                     if (told.preferred_read_replica < 0 && !take_log(log->first, told)) return unread();
                     if (log->second < told.high_watermark) return read_logs(log);
                     // Only the leader knows the end.
                     cluster_.return_to_leader(log->first);
                     read_logs(at_leader ? std::next(log) : log);
                   }));
}

// Whether the reading goes on.
bool queue_owner::take_log(const place& at, const kafka::fetch_response::topic::partition& got) {
  const auto records = read_fetched_jobs(got.records ? got.records->view() : byte_view{});
  if (got.error_code != 0 || !records) return false;
  auto& next = read_.at(at);
  for (const auto& one : *records) {
    if (one.offset < next) continue;
    next = one.offset + 1;
    if (at.topic == letter_topic)
      history_.found_letter(one.offset, one.record);
    else
      history_.found_in_log(history_.id_of(at, one.offset, one.epoch), one.record.content);
  }
  return !records->empty() || next >= got.high_watermark;
}

// A finished record without an explanation fails only after the silence too: a progress that lies beyond a shortened log
// is cut at the next claim.
void queue_owner::judge() {
  history_.add_transactional_records();
  const auto* check = queue_history::complete;
  auto why = history_.unfinished();
  if (!why) {
    check = queue_history::retries;
    why = history_.unfinished_retry();
  }
  for (const auto& [at, end] : history_.ends())
    if (starts_[at] < end) {
      check = queue_history::drains;
      why = joined("the queue stands at offset ", starts_[at], " of ", at.topic, "[", at.partition,
                   "], which has records up to ", end - 1);
    }
  if (!why) {
    history_.check_end();
    open_.reset();
    // Transactions may still be committed.
    return program_.after(4 * owner_pause, [this] { look(); });
  }
  if (!open_) watched_since_ = program_.of().now();
  if (program_.of().now() - std::max(watched_since_, history_.last_delivery()) > queue_silence_max)
    program_.of().fail(check, *why);
  look_later(*why);
}

} // namespace pessoa::sim
