#include "node/rpc/producer.hpp"

#include "node/rpc/call_rights.hpp"
#include "node/rpc/key_calls.hpp"
#include "node/rpc/key_samples.hpp"
#include "node/rpc/pending_outcomes.hpp"
#include "node/rpc/requests.hpp"
#include "node/rpc/translate.hpp"
#include "schema/wire/cancellation.hpp"

namespace pessoa::node {

namespace {

using protocol::produced;
using outcome = kj::Promise<result<produced>>;

// Enough for thousands of new partitions to open.
constexpr duration hold_max = std::chrono::seconds{20};

constexpr size_t produced_words = 16; // without a size, Cap'n Proto clears 8 KiB for each response

struct produce_kind {
  using value = produced;
  using outcomes = wire::ProduceOutcomes;
  static constexpr duration linger = std::chrono::milliseconds{2};

  static size_t bytes(const produced& /*stored*/) { return 0; }
  static size_t copied_bytes(const produced& /*stored*/) { return 0; }
  static result<void> check(const rpc_caller& /*caller*/) { return {}; }
  static void write(const produced& stored, wire::Produced::Builder out) {
    out.setBaseOffset(stored.base.value());
    out.setAppendTime(stored.append_time.value());
    out.setLogStart(stored.log_start.value());
    out.setDuplicate(stored.duplicate);
  }
  static void write_outcome(const produced& stored, outcomes::Outcome::Builder out,
                            const data_writer& /*data*/) {
    write(stored, out.initResult());
  }
};

class producer final : public guarded_server<wire::Producer> {
public:
  producer(std::shared_ptr<rpc_caller> caller, producer_id id)
      : guarded_server(*caller), caller_(std::move(caller)), id_(id) {}

  kj::Promise<void> produce(ProduceContext context) override {
    auto asked = read_produce_request(context.getParams().getRequest());
    if (caller_->to.who().protocol == api::client_protocol::relay)
      asked.to.relayed_for = read_origin(context.getParams().getRequest().getOrigin());
    return submit(context, asked.to, asked.batch);
  }

  kj::Promise<void> produceRecords(ProduceRecordsContext context) override {
    auto asked =
        read_produce_records_request(context.getParams().getRequest(), caller_->to.time().wall(), id_);
    if (!asked) return fail(context, asked.error());
    return submit(context, asked->to, asked->batch);
  }

  kj::Promise<void> produceMany(ProduceManyContext context) override {
    auto asked = read_produce_requests(context.getParams().getRequests());
    if (!asked) return fail(context, asked.error());
    if (auto reads = caller_->check_reads_responses(); !reads) return fail(context, reads.error());
    auto pending = kj::refcounted<pending_outcomes<produce_kind>>(caller_);
    for (const auto& one : *asked)
      pending->add([&] {
        return send_within_quota(request_for(one.to, one.batch), one.to.at_least).attach(thisCap());
      });
    context.releaseParams();
    return pending->respond(context);
  }

  kj::Promise<void> appendIf(AppendIfContext context) override { return append_if(*caller_, context); }
  kj::Promise<void> sampleKeys(SampleKeysContext context) override { return sample_keys(*caller_, context); }

private:
  template <class Context>
  kj::Promise<void> submit(Context& context, const produce_target& to, byte_view data) {
    auto request = request_for(to, data);
    context.releaseParams();
    return send_within_quota(std::move(request), to.at_least, [&] { allow_cancellation(context); })
        .then([context](result<produced> stored) mutable {
          if (!stored) return refuse(context, stored.error());
          produce_kind::write(*stored,
                              context.getResults(capnp::MessageSize{produced_words, 0}).initResult());
        });
  }

  api::produce_request request_for(const produce_target& to, byte_view data) {
    api::produce_request request;
    request.to = {to.topic, to.partition};
    request.batch = std::shared_ptr<uint8_t[]>(new uint8_t[data.size()]);
    std::copy(data.begin(), data.end(), request.batch.get());
    request.size = data.size();
    request.charge = std::make_shared<byte_budget::ticket>(caller_->connection->budget()->take(data.size()));
    request.acks = to.acks;
    request.deadline = caller_->to.deadline_in(to.timeout_ms);
    request.known_epoch = to.epoch;
    request.adds_partition = true;
    request.relayed_for = to.relayed_for;
    return request;
  }

  // A quota delays the answer, not the connection, which also carries heartbeats. A caller that goes on regardless is refused.
  outcome send_within_quota(api::produce_request request, metadata_index at_least,
                            const std::function<void()>& on_hold = {}) {
    auto& to = caller_->to;
    if (to.routes()->access->quotas.empty()) return send_when_open(std::move(request), at_least, on_hold);
    if (auto allowed = to.check_quota(quota_kind::produce_bytes, api::quota_pause_max);
        !allowed && request.acks != 0)
      return result<produced>{allowed.error()};
    const auto pause = to.charge(quota_kind::produce_bytes, request.size);
    auto sent = send_when_open(std::move(request), at_least, on_hold);
    if (pause == duration{0}) return sent;
    return to.after(pause).then([sent = sent.eagerlyEvaluate(nullptr)]() mutable { return kj::mv(sent); });
  }

  outcome send_when_open(api::produce_request request, metadata_index at_least,
                         const std::function<void()>& on_hold) {
    produce_queue::condition until{request.to, at_least,
                                   std::min(request.deadline, caller_->to.time().now() + hold_max)};
    if (!caller_->held_batches.must_wait(until)) return send(std::move(request));
    auto parked = caller_->park();
    if (!parked) return result<produced>{parked.error()};
    if (on_hold) on_hold();
    return caller_->held_batches
        .hold(until, [this, request = std::move(request)]() mutable { return send(std::move(request)); })
        .attach(std::move(*parked));
  }

  outcome send(api::produce_request request) {
    if (auto leader = caller_->leader_elsewhere(request.to.topic, request.to.index)) {
      if (auto allowed = caller_->to.permit_batch(request); !allowed)
        return result<produced>{allowed.error()};
      return forward(leader, std::move(request));
    }
    return caller_->to.produce(std::move(request));
  }

  // Plain records are forwarded as their batch, which carries the producer's id and sequence to a leader of any
  // release.
  outcome forward(const std::shared_ptr<other_node>& leader, api::produce_request request) {
    auto timeout = std::chrono::ceil<std::chrono::milliseconds>(
        std::max(request.deadline - caller_->to.time().now(), duration{0}));
    auto send_there = [request = std::move(request), timeout, origin = caller_->to.origin(),
                       index = caller_->to.routes()->index](wire::Session::Client session) {
      auto call = session.producerRequest().send().getProducer().produceRequest();
      auto out = call.initRequest();
      wire::write(request.to.topic, out.initTopic());
      out.setPartition(request.to.index.value());
      out.setAcks(static_cast<int8_t>(request.acks));
      out.setTimeoutMs(static_cast<uint32_t>(timeout.count()));
      out.setEpoch(request.known_epoch.value_or(no_epoch).value());
      out.setAtLeast(index.value());
      if (!origin.principal.empty()) write_origin(origin, out.initOrigin());
      out.setBatch(kj::arrayPtr(request.batch.get(), request.size));
      return call.send();
    };
    return caller_->others.sessions().request<produced>(leader, timeout + relay_margin, ec::unknown_result,
                                                        std::move(send_there),
                                                        [](wire::Producer::ProduceResults::Reader answer) {
                                                          auto in = answer.getResult();
                                                          produced out;
                                                          out.base = offset{in.getBaseOffset()};
                                                          out.append_time = timestamp{in.getAppendTime()};
                                                          out.log_start = offset{in.getLogStart()};
                                                          out.duplicate = in.getDuplicate();
                                                          return out;
                                                        });
  }

  std::shared_ptr<rpc_caller> caller_;
  producer_id id_;
};

} // namespace

wire::Producer::Client make_producer(std::shared_ptr<rpc_caller> caller, producer_id id) {
  return kj::heap<producer>(std::move(caller), id);
}

} // namespace pessoa::node
