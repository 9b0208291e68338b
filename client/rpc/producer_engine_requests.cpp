// Puts a producer's batches into requests, one for each node as far as they fit, and takes the answers.
#include "client/rpc/producer_engine.hpp"

#include "schema/error_reasons.hpp"
#include "schema/limits.hpp"
#include "schema/wire/convert.hpp"

#include <capnp/orphan.h>

namespace pessoa::client {

namespace {

// The node answers a request that took too long; only when it does not, the connection is given up.
constexpr duration produce_answer_grace = std::chrono::seconds{1};
// Batches on their way to one node from which those that are not full wait and grow, and how many then leave together.
constexpr size_t batches_in_flight_busy = 96, batches_per_burst = 32;
// A batch is a segment of its message, of which a node takes few. Smaller ones cost less as a copy.
constexpr size_t referenced_bytes_min = 2048;
constexpr size_t referenced_batches_max = rpc_segments_max - 4;
constexpr size_t produce_request_words = 16; // beside the batch
constexpr size_t many_bytes_max = 1u << 20;  // the node begins with a request only when it has all of it

template <class Reader>
result<stored> stored_of(const Reader& in) {
  if (in.hasError()) return error_of(in.getError());
  return stored{in.getResult().getBaseOffset(), in.getResult().getAppendTime()};
}

} // namespace

void producer_engine::together(kj::FunctionParam<void()> work) {
  if (collecting_) return work();
  {
    collecting_ = true;
    KJ_DEFER(collecting_ = false);
    work();
  }
  const auto collected = outgoing_.take();
  for (const auto& [at, batches] : collected) {
    const auto now = cluster_->now();
    auto& gate = gates_.at(at);
    gate.await_answer(batches.front().number, now);
    if (const auto until = gate.held_until(now); until && !gate.busy() && config_.linger == duration{0})
      for (const auto& batch : batches)
        wait_at_gate(batch.sink, gate, *until);
  }
  for (const auto& [at, batches] : collected)
    send_to(at, batches);
}

// Requires: within together().
void producer_engine::send(const sink_ptr& sink, const partition_queue::send& what,
                           const std::shared_ptr<link>& at) {
  auto topic = sink->topic.lock();
  PESSOA_ASSERT(topic && at, sink->index);
  (what.number == 1 ? batches_sent_ : batches_repeated_) += 1;
  bytes_sent_ += what.size;
  auto& gate = gates_.try_emplace(at, batches_in_flight_busy, batches_per_burst).first->second;
  outgoing_.add(at, {sink, what, topic->known.id, epoch_of(*topic, *sink), gate.sent()});
}

void producer_engine::send_to(const std::shared_ptr<link>& at, std::span<const outgoing_batch> batches) {
  if (!at->ready()) // since they were collected
    return together([&] {
      for (const auto& batch : batches)
        take_outcome(at, batch,
                     error{ec::leader_not_available, "the connection to " + at->address() + " has ended"});
    });
  while (!batches.empty()) {
    size_t count = 0, bytes = 0, referenced = 0;
    for (; count < std::min<size_t>(rpc_requests_per_call_max, batches.size()); ++count) {
      const auto size = batches[count].what.size;
      bytes += size;
      referenced += size >= referenced_bytes_min ? 1 : 0;
      if (count > 0 && (bytes > many_bytes_max || referenced > referenced_batches_max)) break;
    }
    if (count == 1)
      send_one(at, batches.front());
    else
      send_many(at, batches.first(count));
    batches = batches.subspan(count);
  }
}

void producer_engine::write_request(const outgoing_batch& batch, bool copies,
                                    wire::ProduceRequest::Builder out) const {
  wire::write(batch.topic, out.initTopic());
  out.setPartition(batch.sink->index);
  out.setAcks(static_cast<int8_t>(config_.acks));
  out.setTimeoutMs(static_cast<uint32_t>(config_.request_timeout / std::chrono::milliseconds{1}));
  out.setEpoch(batch.epoch);
  auto& data = *batch.what.data;
  const auto size = batch.what.size;
  if (copies) return out.setBatch(capnp::Data::Reader{data.data(), size});
  // The padding up to the next word goes out too. The builder has left room for it.
  data.resize((size + 7) / 8 * 8, 0);
  data.resize(size);
  out.adoptBatch(capnp::Orphanage::getForMessageContaining(out).referenceExternalData({data.data(), size}));
}

void producer_engine::send_one(const std::shared_ptr<link>& at, const outgoing_batch& batch) {
  auto call = at->producer().produceRequest(capnp::MessageSize{64, 0});
  write_request(batch, false, call.initRequest());
  // Until the node has answered, the message may still be on its way out, also on a connection that fails.
  auto answered = std::make_shared<bool>(false);
  auto answer = call.send().then([answered](capnp::Response<wire::Producer::ProduceResults>&& in) {
    *answered = true;
    return stored_of(in);
  });
  cluster_->run(cluster_->guarded<stored>(at, kj::mv(answer), produce_answer_grace)
                    .then([self = shared_from_this(), at, batch, answered](result<stored> outcome) {
                      if (!*answered) at->keep(batch.what.data);
                      self->together([&] { self->take_outcome(at, batch, outcome); });
                    }));
}

void producer_engine::send_many(const std::shared_ptr<link>& at, std::span<const outgoing_batch> batches) {
  auto copies = [](const outgoing_batch& batch) { return batch.what.size < referenced_bytes_min; };
  size_t words = 0;
  for (const auto& batch : batches)
    words += produce_request_words + (copies(batch) ? batch.what.size / sizeof(capnp::word) : 0);
  auto call = at->producer().produceManyRequest(capnp::MessageSize{words + produce_request_words, 0});
  auto requests = call.initRequests(static_cast<unsigned>(batches.size()));
  for (unsigned i = 0; i < batches.size(); ++i)
    write_request(batches[i], copies(batches[i]), requests[i]);

  struct progress {
    std::vector<outgoing_batch> batches;
    std::vector<std::pair<size_t, result<stored>>> outcomes = {}; // of the current response
  };
  auto state = std::make_shared<progress>(progress{{batches.begin(), batches.end()}});
  using call_type = many_call<wire::ProduceOutcomes>;
  call_type::handlers to;
  to.answered = [state](size_t index, call_type::outcome_reader in) {
    state->outcomes.emplace_back(index, stored_of(in));
  };
  to.failed = [state, at](size_t index, const error& why) {
    at->keep(state->batches[index].what.data);
    state->outcomes.emplace_back(index, why);
  };
  to.after_response = [self = shared_from_this(), state, at] {
    self->together([&] {
      for (const auto& [index, outcome] : std::exchange(state->outcomes, {}))
        self->take_outcome(at, std::exchange(state->batches[index], {}), outcome);
    });
  };
  std::make_shared<call_type>(*cluster_, at, batches.size(), std::move(to), produce_answer_grace)
      ->await(call.send());
}

void producer_engine::take_outcome(const std::shared_ptr<link>& at, const outgoing_batch& batch,
                                   const result<stored>& outcome) {
  const auto& sink = batch.sink;
  partition_queue::actions actions;
  {
    std::lock_guard lock{sink->mutex};
    const auto of = sink->topic.lock();
    // Either the leader or this producer has not heard of the setting's last change, so fresh metadata decides.
    const bool disagrees =
        !outcome && outcome.error().reason == error_reason::index_missing && of && of->due_horizon_ms >= 0;
    actions = sink->queue.answered(
        batch.what.attempt,
        disagrees ? error{ec::leader_not_available, "the partition's leader has not heard of index.due yet"}
                  : outcome,
        true, cluster_->now(), random_);
    if (of && epoch_of(*of, *sink) != batch.epoch) sink->queue.leader_changed(); // while it was on its way
  }
  carry_out(sink, std::move(actions), nullptr);
  answered(at, batch.number, sink);
}

} // namespace pessoa::client
