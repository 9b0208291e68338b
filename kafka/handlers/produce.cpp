// Produce: one batch to each partition, stored as it came. Record bytes are not copied: a batch goes to its
// partition where it lies in the request, and the request's memory lives until the last of them is on disk.
#include "api/unacknowledged_batches.hpp"
#include "kafka/handlers/handlers.hpp"
#include "kafka/handlers/leader_hints.hpp"
#include "schema/base/joined.hpp"
#include "schema/error_reasons.hpp"

#include <atomic>

namespace pessoa::kafka {

namespace {

using outcome = result<protocol::produced>;
using partition_entry = produce_response::topic::partition;

constexpr int16_t first_with_batch_v2 = 3, first_with_zstd = 7, first_with_record_errors = 8,
                  first_that_adds_partitions = 12;
// UNKNOWN_PRODUCER_ID: the only error at which librdkafka both aborts its transaction and begins a new epoch.
constexpr int16_t reused_sequences = 59;
// A client's timeout is often small, because Kafka applies it only to other replicas under acks=all. Every other write gets at
// least this much.
constexpr int32_t own_disk_ms = 30'000;

bool has_one_replica(const actors::topic_route& route, int32_t partition) {
  auto index = static_cast<size_t>(partition);
  return partition >= 0 && index < route.partitions.size() && route.partitions[index].replicas.size() == 1;
}

// Kafka removes the mark of LogAppendTime, and takes every negative producer id for none. A damaged batch stays as it is.
void normalize_header(std::span<uint8_t> batch, batch_header& header) {
  constexpr int16_t append_time_mark = 0x08;
  if (!header.log_append_time() && header.producer >= no_producer) return;
  if (header.size() != batch.size() || !batch_crc_matches(batch)) return;
  header.attributes = static_cast<int16_t>(header.attributes & ~append_time_mark);
  header.producer = std::max(header.producer, no_producer);
  write_batch_header(batch.data(), header);
  seal_batch(batch);
}

partition_entry entry_of(const exchange& x, int32_t index, const outcome& done) {
  partition_entry out;
  out.index = index;
  out.base_offset = -1;
  if (!done) {
    out.error_code = x.number_of(done.error().code);
    if (x.version >= first_with_record_errors) out.error_message = client_text(done.error());
    return out;
  }
  out.base_offset = done->base.value();
  out.log_append_time_ms = done->append_time.value();
  out.log_start_offset = done->log_start.value();
  return out;
}

// Most clients show only the name of an error's number, and that tells nobody what to change.
void note_refusal(const caller& from, const std::string& topic, const error& why) {
  constexpr duration shown_for = std::chrono::minutes{15};
  const bool is_about_access =
      why.code == ec::denied || why.code == ec::topic_denied || why.code == ec::transactional_id_denied;
  const bool is_about_transaction =
      why.code == ec::invalid_transaction_state || why.code == ec::transaction_aborted;
  const bool needs_a_change =
      why.category() == error_category::request || why.reason == error_reason::too_many_producers;
  if (!needs_a_change || is_about_access || is_about_transaction) return;
  const auto routes = from.to->routes();
  const auto* route = routes->find(topic);
  if (route == nullptr) return;
  // Its message has the key, which readers of the log may have no right to see.
  const std::string reason = why.reason != error_reason::key_misplaced
                                 ? why.message
                                 : "index.keys wants each key in the partition that murmur2 gives it: name "
                                   "no partition, and with librdkafka set partitioner=murmur2_random";
  from.to->note({.subject = joined("refusal/", route->id, '/', why.code, '/', static_cast<int>(why.reason)),
                 .message = joined("topic ", topic, " has refused records of the Kafka client ",
                                   pessoa::quoted(from.to->who().client_id), ": ", reason),
                 .topic = route->id},
                shown_for);
}

// Formats of before 2017. Their versions are advertised and refused, which tells an old client more than a closed
// connection does.
answer refuse_old_format(const exchange& x, const produce_request& asked) {
  error why{ec::unsupported_version,
            "Produce before version 3 carries message formats that are not stored here"};
  if (asked.acks == 0) return closing(why);
  produce_response out;
  answer_each(asked.topics, out.topics, [](auto& partition, auto& refused) {
    refused.index = partition.index;
    refused.error_code = +number::unsupported_for_message_format;
    refused.base_offset = -1;
  });
  return reply(x, out);
}

// A request from its beginning on the connection's loop until the last of its partitions has answered.
//
// Outcomes come on any thread, each to a place of its own; the last of them posts the answer to the loop.
class open_produce final : public std::enable_shared_from_this<open_produce> {
public:
  open_produce(exchange x, produce_request asked, std::shared_ptr<answer_listener> to, size_t partitions)
      : exchange_(std::move(x)), loop_(exchange_.to().loop()), asked_(std::move(asked)), to_(std::move(to)),
        slots_(partitions > 1 ? partitions : 0), open_(partitions + 1) {}

  void begin();

private:
  // A reply to one partition's batch; keeps the request until it has answered.
  struct held_reply {
    // The captures are small enough to be stored inside the function object.
    held_reply(std::shared_ptr<open_produce> request, size_t place)
        : of(std::move(request)),
          reply([to = of.get(), place](outcome done) { to->heard(place, std::move(done)); },
                actors::leader_has_ended()) {}

    std::shared_ptr<open_produce> of;
    actors::responder<protocol::produced> reply;
  };

  struct batch_slot {
    std::optional<outcome> done;
    api::unacknowledged_batches::ticket ticket;
    bool is_transactional = false;
  };

  result<void> send(const produce_request::topic& topic, const produce_request::topic::partition& in,
                    const actors::routing_snapshot& routes, size_t place);
  void heard(size_t place, outcome done);
  [[nodiscard]] batch_slot& slot_at(size_t place) { return slots_.empty() ? only_slot_ : slots_[place]; }
  [[nodiscard]] std::optional<outcome>& outcome_at(size_t place) { return slot_at(place).done; }
  static void track_outcome(caller& from, batch_slot& slot);
  void finish();
  void note_refusals();
  [[nodiscard]] answer build();
  void add_leader_hints(produce_response& out);

  exchange exchange_;
  std::weak_ptr<caller> caller_; // in place of exchange_.from, once the batches are sent
  io_loop& loop_;
  produce_request asked_;
  std::shared_ptr<answer_listener> to_;
  instant deadline_, own_disk_deadline_;
  duration pause_{0};                       // by the caller's quota
  std::map<size_t, int32_t> wrong_records_; // by place in the request: which record was it
  batch_slot only_slot_;                    // most requests have one partition
  std::vector<batch_slot> slots_;
  std::atomic<size_t> open_; // without an outcome, and begin() itself
};

void open_produce::begin() {
  deadline_ = exchange_.deadline_in(asked_.timeout_ms);
  own_disk_deadline_ = exchange_.deadline_in(std::max(asked_.timeout_ms, own_disk_ms));
  auto routes = exchange_.to().routes();
  if (!routes->access->quotas.empty())
    pause_ = exchange_.from->pause = exchange_.to().charge(quota_kind::produce_bytes, exchange_.frame.size);
  size_t place = 0;
  for (auto& topic : asked_.topics) {
    for (auto& partition : topic.partitions) {
      if (auto sent = send(topic, partition, *routes, place); !sent) heard(place, sent.error());
      partition.records.reset(); // the partition's now: it may be stamped on another thread
      ++place;
    }
  }
  exchange_.frame = {};
  caller_ = std::exchange(exchange_.from, nullptr); // the connection need not wait for its partitions
  if (open_.fetch_sub(1) == 1) finish();
}

result<void> open_produce::send(const produce_request::topic& topic,
                                const produce_request::topic::partition& in,
                                const actors::routing_snapshot& routes, size_t place) {
  auto& ticket = slot_at(place).ticket;
  api::produce_request request;
  if (in.records && !in.records->empty()) {
    auto* frame = exchange_.frame.data.get();
    request.batch = {exchange_.frame.data, frame + (in.records->view().data() - frame)};
    request.size = in.records->size();
    if (auto header = parse_batch_header(in.records->view())) {
      normalize_header({request.batch.get(), request.size}, *header);
      // Before anything can refuse the batch.
      if (asked_.acks != 0) ticket = exchange_.from->batches.sent(topic.name, in.index, *header);
      slot_at(place).is_transactional = header->transactional();
    }
  }
  PESSOA_TRY(auto* route, exchange_.topic_for(api::rights::produce, routes, topic.name));
  request.follows_unacknowledged = ticket.follows_unacknowledged;
  request.to = {route->id, partition_id{in.index}};
  request.charge = exchange_.frame.charge;
  request.acks = asked_.acks;
  bool own_disk_only = asked_.acks != -1 || has_one_replica(*route, in.index);
  request.deadline = own_disk_only ? own_disk_deadline_ : deadline_;
  request.transactional_id =
      asked_.transactional_id ? std::string_view{*asked_.transactional_id} : std::string_view{};
  request.kafka_checks = true;
  request.zstd_allowed = exchange_.version >= first_with_zstd;
  request.adds_partition = exchange_.version >= first_that_adds_partitions;
  auto size = request.size;
  auto held = std::make_shared<held_reply>(shared_from_this(), place);
  auto admitted = exchange_.to().produce(std::move(request), {held, &held->reply});
  if (admitted.wrong_record >= 0) wrong_records_.emplace(place, admitted.wrong_record);
  if (auto* counted = exchange_.options->counted; counted != nullptr && admitted.accepted)
    counted->produced_bytes_in_place.fetch_add(size, std::memory_order_relaxed);
  return {};
}

void open_produce::heard(size_t place, outcome done) {
  outcome_at(place) = std::move(done);
  if (open_.fetch_sub(1) == 1) loop_.post([self = shared_from_this()] { self->finish(); });
}

void open_produce::finish() {
  note_refusals();
  auto told = build();
  if (told.close) exchange_.options->count_refused();
  // A partition may hold its reply for a moment longer.
  std::exchange(to_, nullptr)->answered(std::move(told));
}

void open_produce::track_outcome(caller& from, batch_slot& slot) {
  if (slot.ticket.number == 0) return;
  auto& done = *slot.done;
  if (done)
    from.batches.stored(slot.ticket);
  else
    done = from.batches.refused(slot.ticket, done.error());
}

void open_produce::note_refusals() {
  size_t place = 0;
  for (const auto& topic : asked_.topics)
    for (size_t i = 0; i < topic.partitions.size(); ++i)
      if (const auto& done = outcome_at(place++); done && !*done)
        if (const auto from = caller_.lock()) note_refusal(*from, topic.name, done->error());
}

answer open_produce::build() {
  if (asked_.acks == 0) {
    // The client waits for no answer, so closing the connection is the only way to report an error.
    for (size_t place = 0; place < std::max<size_t>(slots_.size(), 1); ++place)
      if (auto& done = outcome_at(place); done && !*done)
        return closing({done->error().code, "acks=0: " + done->error().message, done->error().reason});
    return {};
  }
  // The client goes on over a new connection, which is the newest then.
  for (size_t place = 0; place < std::max<size_t>(slots_.size(), 1); ++place)
    if (auto& done = outcome_at(place);
        slot_at(place).is_transactional && done && !*done && done->error().code == ec::disconnected)
      return closing(done->error());
  produce_response out;
  out.throttle_time_ms = throttle_ms(pause_);
  size_t place = 0;
  const auto from = caller_.lock();
  answer_each(asked_.topics, out.topics, [&](auto& partition, auto& told) {
    if (from) track_outcome(*from, slot_at(place));
    auto& done = *outcome_at(place);
    told = entry_of(exchange_, partition.index, done);
    if (!done && done.error().code == ec::invalid_transaction_state && slot_at(place).is_transactional
        && exchange_.version < first_that_adds_partitions) {
      told.error_code = reused_sequences;
      told.log_start_offset = 0; // Java repeats the batch while it is -1
    }
    auto wrong = wrong_records_.find(place++);
    if (wrong != wrong_records_.end() && exchange_.version >= first_with_record_errors
        && done.error().code != ec::not_leader && done.error().code != ec::leader_not_available)
      told.record_errors.push_back({wrong->second, done.error().message});
  });
  add_leader_hints(out);
  return reply(exchange_, out);
}

void open_produce::add_leader_hints(produce_response& out) {
  exchange_.from = caller_.lock();
  if (!exchange_.from) return; // the connection has ended, and its front with it
  KJ_DEFER(exchange_.from.reset());
  leader_hints hints{exchange_};
  for (auto& topic : out.topics)
    for (auto& partition : topic.partitions)
      hints.add(topic.name, partition.index, partition);
  hints.write_endpoints(out.node_endpoints);
}

// Requests that are refused as a whole.
std::optional<answer> refuse(const exchange& x, const produce_request& asked, size_t partitions) {
  if (auto checked = check_partition_count(partitions); !checked) return closing(checked.error());
  if (x.version < first_with_batch_v2) return refuse_old_format(x, asked);
  return std::nullopt;
}

} // namespace

void serve_produce(exchange x, produce_request asked, const std::shared_ptr<answer_listener>& to) {
  size_t partitions = 0;
  for (auto& topic : asked.topics)
    partitions += topic.partitions.size();
  if (auto refused = refuse(x, asked, partitions)) {
    if (refused->close) x.options->count_refused();
    return to->answered(std::move(*refused));
  }
  std::make_shared<open_produce>(std::move(x), std::move(asked), to, partitions)->begin();
}

} // namespace pessoa::kafka
