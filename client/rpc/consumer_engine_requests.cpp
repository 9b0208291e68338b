// Puts a consumer's fetches into requests, one for each node as far as they fit, and takes the answers.
#include "client/rpc/consumer_engine.hpp"

#include "client/core/truncation_search.hpp"
#include "client/rpc/wire_words.hpp"
#include "schema/batch/record_batch.hpp"
#include "schema/limits.hpp"
#include "schema/wire/convert.hpp"

namespace pessoa::client {

namespace {

constexpr duration fetch_answer_grace = std::chrono::seconds{1};
constexpr size_t fetch_request_words = 16;

int32_t last_epoch_in(byte_view batches) {
  int32_t epoch = -1;
  while (!batches.empty()) {
    auto header = parse_batch_header(batches);
    if (!header.ok() || header->size() > batches.size()) break; // poll() will tell
    epoch = header->epoch.value();
    batches = batches.subspan(header->size());
  }
  return epoch;
}

// A partition at one node.
struct searched_log {
  std::shared_ptr<engine> cluster;
  std::shared_ptr<link> at;
  topic_id topic;
  int32_t partition;
  std::string rack; // empty at the leader
};
using unseen_offset = result<std::optional<int64_t>>;

result<truncation_search> advance_search(truncation_search search, wire::Consumer::FetchResults::Reader in) {
  if (in.hasError()) {
    auto why = error_of(in.getError());
    if (why.code != ec::offset_out_of_range) return why;
    search.found_deleted();
    return search;
  }
  const auto answer = in.getResult();
  const auto data = answer.getBatches();
  if (answer.getDownloading() || answer.getReadReplica() >= 0)
    return error{ec::leader_not_available, "the records before the position cannot be compared yet"};
  if (const auto header = parse_batch_header({data.begin(), data.size()}))
    search.found_batch(header->epoch.value(), std::max(header->base_offset.value(), answer.getLogStart()));
  else
    search.found_nothing();
  return search;
}

kj::Promise<unseen_offset> find_unseen(const searched_log& log, truncation_search search) {
  constexpr std::chrono::milliseconds download_wait{100};
  const auto next = search.next();
  if (!next) return unseen_offset{search.first_unseen()};
  auto answer = kj::evalNow([&] {
    KJ_REQUIRE(log.at->ready(), "the connection has ended");
    auto call = log.at->consumer().fetchRequest();
    auto request = call.initRequest();
    auto position = request.initPosition();
    wire::write(log.topic, position.initTopic());
    position.setPartition(log.partition);
    position.setOffset(*next);
    request.setBytesMax(1);
    request.setWaitMs(download_wait.count());
    request.setPartAt(0);
    request.setRack(text(log.rack));
    return call.send().then(
        [search](capnp::Response<wire::Consumer::FetchResults>&& in) { return advance_search(search, in); });
  });
  return log.cluster->guarded<truncation_search>(log.at, kj::mv(answer), download_wait, download_wait)
      .then([log](const result<truncation_search>& further) -> kj::Promise<unseen_offset> {
        if (!further) return unseen_offset{further.error()};
        return find_unseen(log, *further);
      });
}

// For a position that is out of range: the log may have been cut, and have grown again since.
kj::Promise<unseen_offset> find_unseen_below_end(const searched_log& log, int32_t epoch, int64_t position) {
  auto call = kj::evalNow([&] { return offset_call(*log.at, log.topic, log.partition, at_end{}); });
  return log.cluster->guarded<place_found>(log.at, kj::mv(call))
      .then([log, epoch, position](const result<place_found>& end) -> kj::Promise<unseen_offset> {
        if (!end) return unseen_offset{end.error()};
        return find_unseen(log, {epoch, std::min(position, end->offset.value_or(0))});
      });
}

bool begins_after_epoch(const bytes& batches, int32_t epoch) {
  const auto header = parse_batch_header(batches.view());
  return header && header->epoch.value() > epoch;
}

} // namespace

void consumer_engine::send_fetches(const std::shared_ptr<link>& at, std::span<const call_ptr> calls) {
  const size_t count_max = at->takes_many_partitions() ? rpc_requests_per_call_max : 1;
  while (!calls.empty()) {
    const auto count = std::min(count_max, calls.size());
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
  out.setCommitted(config_.read_committed);
  out.setPartAt(static_cast<int64_t>(call.parts.size()));
  if (call.what.target.names_rack) out.setRack(text(config_.rack));
}

// While `call.parts` is not empty afterwards, the result says nothing.
result<fetched> consumer_engine::read_fetched(fetch_call& call, wire::Fetched::Reader in) const {
  fetched out;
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
  out.batches = without_aborted(std::move(out.batches), in);
  out.high_watermark = in.getHighWatermark();
  out.readable_end =
      in.getLastStable() >= 0 && config_.read_committed ? in.getLastStable() : out.high_watermark;
  out.log_start = in.getLogStart();
  out.next_offset = in.getNextOffset();
  out.last_epoch = last_epoch_in(out.batches);
  if (in.getReadReplica() >= 0) out.read_replica = in.getReadReplica();
  out.downloading = in.getDownloading();
  return out;
}

void consumer_engine::fetch_one(const call_ptr& call) {
  auto answer = kj::evalNow([&] {
    KJ_REQUIRE(call->at->ready(), "the connection has ended");
    auto request = call->at->consumer().fetchRequest(capnp::MessageSize{48, 0});
    write_request(*call, request.initRequest());
    return request.send().then([self = shared_from_this(),
                                call](capnp::Response<wire::Consumer::FetchResults>&& in) -> result<fetched> {
      if (in.hasError()) return error_of(in.getError());
      return self->read_fetched(*call, in.getResult());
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
    self->take_outcome(call,
                       in.hasError() ? result<fetched>{error_of(in.getError())}
                                     : self->read_fetched(*call, in.getResult()),
                       state->effect);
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
    if (!plan_.part_arrived(call->question, cluster_->now())) return;
    lock.unlock();
    return fetch_one(call);
  }
  const auto& asked = call->what;
  const bool may_be_truncated =
      asked.epoch >= 0
      && (outcome.ok() ? begins_after_epoch(outcome->batches, asked.epoch)
                       : outcome.error().code == ec::offset_out_of_range && !asked.target.follower);
  if (may_be_truncated) {
    lock.unlock();
    const searched_log log{cluster_, call->at, call->topic, call->partition,
                           asked.target.follower ? config_.rack : ""};
    auto search = outcome.ok() ? find_unseen(log, {asked.epoch, asked.offset})
                               : find_unseen_below_end(log, asked.epoch, asked.offset);
    // Valid records that are still to be polled come first: until then the question is only repeated.
    const auto go_back = [this, call](int64_t to, int32_t epoch) {
      const std::lock_guard held{mutex_};
      if (!plan_.part_arrived(call->question, cluster_->now())) return;
      for (const auto& at : plan_.assignment())
        if (const auto* known = cluster_->metadata().topic(at.topic);
            known != nullptr && known->id == call->topic && at.partition == call->partition
            && plan_.position(at) >= to)
          plan_.seek(at, to, epoch);
    };
    return cluster_->run(
        search.then([self = shared_from_this(), call, outcome, go_back](const unseen_offset& unseen) {
          const auto epoch = std::exchange(call->what.epoch, -1);
          auto checked = unseen ? outcome : result<fetched>{unseen.error()};
          if (unseen && *unseen && self->config_.reset == offset_reset::none) {
            checked = truncation_error(**unseen, call->what.offset);
          } else if (unseen && *unseen) {
            go_back(**unseen, epoch);
            checked = fetched{};
          }
          fetch_plan::effect later;
          self->take_outcome(call, checked, later);
          self->follow_up(later);
        }));
  }
  const auto more = plan_.fetch_answered(call->question, outcome, cluster_->now(), cluster_->random());
  effect.refresh |= more.refresh;
  effect.ready |= more.ready;
}

} // namespace pessoa::client
