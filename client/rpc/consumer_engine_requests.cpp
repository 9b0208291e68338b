// Puts a consumer's fetches into requests, one for each node as far as they fit, and takes the answers.
#include "client/rpc/consumer_engine.hpp"

#include "client/rpc/wire_words.hpp"
#include "schema/batch/record_batch.hpp"
#include "schema/limits.hpp"
#include "schema/wire/convert.hpp"

namespace pessoa::client {

namespace {

constexpr duration fetch_answer_grace = std::chrono::seconds{1};
constexpr duration part_download_pause = std::chrono::milliseconds{100};
constexpr size_t fetch_request_words = 16;

std::vector<epoch_start> epochs_in(byte_view batches) {
  std::vector<epoch_start> out;
  int64_t end = 0; // an epoch begins where the batch before it ends, because the node skips gaps
  while (!batches.empty()) {
    auto header = parse_batch_header(batches);
    if (!header.ok() || header->size() > batches.size()) break; // poll() will tell
    if (out.empty() || out.back().epoch != header->epoch.value())
      out.push_back({header->epoch.value(), out.empty() ? header->base_offset.value() : end});
    end = header->next_offset().value();
    batches = batches.subspan(header->size());
  }
  return out;
}

} // namespace

void consumer_engine::send_fetches(const std::shared_ptr<link>& at, std::span<const call_ptr> calls) {
  while (!calls.empty()) {
    const auto count = std::min<size_t>(rpc_requests_per_call_max, calls.size());
    if (count == 1)
      fetch_one(calls.front());
    else
      fetch_many(at, calls.first(count));
    calls = calls.subspan(count);
  }
}

void consumer_engine::write_request(const fetch_call& call, wire::FetchRequest::Builder out) const {
  auto position = out.initPosition();
  wire::write(call.topic, position.initTopic());
  position.setPartition(call.partition);
  position.setEpoch(call.what.epoch);
  position.setOffset(call.what.offset);
  out.setBytesMin(static_cast<uint32_t>(config_.fetch_bytes_min));
  out.setBytesMax(static_cast<uint32_t>(call.what.bytes_max));
  out.setWaitMs(static_cast<uint32_t>(call.what.wait / std::chrono::milliseconds{1}));
  out.setDetectTruncation(true);
  out.setCommitted(config_.read_committed);
  out.setPartAt(static_cast<int64_t>(call.parts.size()));
  if (call.what.target.names_rack) out.setRack(text(config_.rack));
}

// While `call.parts` is not empty afterwards, the result says only whether the node is downloading.
result<fetched> consumer_engine::read_fetched(fetch_call& call, wire::Fetched::Reader in) const {
  fetched out;
  out.downloading = in.getDownloading();
  // The parts so far are kept, so each download brings at least one more.
  if (out.downloading && !call.parts.empty()) return out;
  auto data = in.getBatches(); // once: each look is charged
  byte_view got{data.begin(), data.size()};
  if (size_t whole = in.getBatchBytes(); whole > 0) {
    if (got.empty() || whole > message_bytes_max || got.size() + call.parts.size() > whole)
      return error{ec::malformed_message, "the node sent parts that do not form a batch"};
    call.parts.reserve(whole);
    call.parts.insert(call.parts.end(), got.begin(), got.end());
    if (call.parts.size() < whole) return out;
    out.batches = bytes::take(std::exchange(call.parts, {}));
  } else {
    call.parts.clear();
    out.batches = bytes::copy(got); // the message stays on the loop, the copy goes to the thread that polls
  }
  out.epochs = epochs_in(out.batches); // the position passes aborted batches too
  out.batches = without_aborted(std::move(out.batches), in);
  out.high_watermark = in.getHighWatermark();
  out.readable_end = config_.read_committed ? in.getLastStable() : out.high_watermark;
  out.log_start = in.getLogStart();
  out.next_offset = in.getNextOffset();
  if (in.getReadReplica() >= 0) out.read_replica = in.getReadReplica();
  out.marks = marks_of(in);
  return out;
}

template <class Reader>
result<fetched> consumer_engine::read_outcome(fetch_call& call, const Reader& in) const {
  if (!in.hasError()) return read_fetched(call, in.getResult());
  const int64_t next = in.hasResult() ? in.getResult().getNextOffset() : -1;
  if (next < 0 || next >= call.what.offset) return error_of(in.getError());
  call.parts.clear();
  fetched out;
  out.truncated_at = next;
  return out;
}

void consumer_engine::fetch_one(const call_ptr& call) {
  auto answer = kj::evalNow([&] {
    KJ_REQUIRE(call->at->ready(), "the connection has ended");
    auto request = call->at->consumer().fetchRequest(capnp::MessageSize{48, 0});
    write_request(*call, request.initRequest());
    return request.send().then([self = shared_from_this(),
                                call](capnp::Response<wire::Consumer::FetchResults>&& in) -> result<fetched> {
      return self->read_outcome(*call, in);
    });
  });
  const auto wait = call->what.wait;
  cluster_->run(cluster_->guarded<fetched>(call->at, kj::mv(answer), wait + fetch_answer_grace, wait)
                    .then([self = shared_from_this(), call](result<fetched> outcome) {
                      fetch_plan::effect effect;
                      self->take_outcome(call, outcome, effect);
                      self->follow_up(effect);
                    }));
}

void consumer_engine::fetch_many(const std::shared_ptr<link>& at, std::span<const call_ptr> calls) {
  struct progress {
    std::vector<call_ptr> calls;
    fetch_plan::effect effect = {}; // of the current response
  };
  auto state = std::make_shared<progress>(progress{{calls.begin(), calls.end()}});
  auto self = shared_from_this();
  using call_type = many_call<wire::FetchOutcomes>;
  call_type::handlers to;
  to.answered = [self, state](size_t index, call_type::outcome_reader in) {
    const auto& call = state->calls[index];
    self->take_outcome(call, self->read_outcome(*call, in), state->effect);
  };
  to.failed = [self, state](size_t index, const error& why) {
    self->take_outcome(state->calls[index], why, state->effect);
  };
  to.after_response = [self, state] { self->follow_up(std::exchange(state->effect, {})); };

  duration wait{0};
  auto sent = kj::evalNow([&]() -> kj::Promise<capnp::Response<wire::FetchOutcomes>> {
    KJ_REQUIRE(at->ready(), "the connection has ended");
    auto request =
        at->consumer().fetchManyRequest(capnp::MessageSize{(calls.size() + 1) * fetch_request_words, 0});
    auto requests = request.initRequests(static_cast<unsigned>(calls.size()));
    for (unsigned i = 0; i < calls.size(); ++i) {
      write_request(*calls[i], requests[i]);
      wait = std::max(wait, calls[i]->what.wait);
    }
    return request.send();
  });
  std::make_shared<call_type>(*cluster_, at, calls.size(), std::move(to), wait + fetch_answer_grace, wait)
      ->await(kj::mv(sent));
}

void consumer_engine::take_outcome(const call_ptr& call, const result<fetched>& outcome,
                                   fetch_plan::effect& effect) {
  std::unique_lock lock{mutex_};
  if (outcome.ok() && !call->parts.empty()) {
    if (closed_ || !plan_.part_arrived(call->question, cluster_->now(), outcome->downloading)) return;
    lock.unlock();
    if (!outcome->downloading) return fetch_one(call);
    auto pause = cluster_->loop().timer().afterDelay(part_download_pause.count() * kj::NANOSECONDS);
    return cluster_->run(pause.then([self = shared_from_this(), call] { self->fetch_one(call); }));
  }
  const auto more = plan_.fetch_answered(call->question, outcome, cluster_->now(), cluster_->random());
  effect.refresh |= more.refresh;
  effect.ready |= more.ready;
}

} // namespace pessoa::client
