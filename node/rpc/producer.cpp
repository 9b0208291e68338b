#include "node/rpc/producer.hpp"

#include "node/rpc/requests.hpp"
#include "node/rpc/translate.hpp"

namespace pessoa::node {

namespace {

using protocol::acks;
using protocol::produced;
using outcome = kj::Promise<result<produced>>;

// Enough for thousands of new partitions to open.
constexpr duration hold_max = std::chrono::seconds{20};

// A batch that has left its RPC message.
struct outgoing_batch {
  produce_target to;
  instant deadline;
  std::shared_ptr<uint8_t[]> data;
  size_t size = 0;
  std::shared_ptr<void> charge;
};

class producer final : public wire::Producer::Server {
public:
  producer(std::shared_ptr<rpc_caller> caller, producer_id id) : caller_(std::move(caller)), id_(id) {}

  kj::Promise<void> produce(ProduceContext context) override {
    auto asked = read_produce_request(context.getParams().getRequest());
    if (!asked) return fail(context, asked.error());
    return submit(context, asked->to, asked->batch);
  }

  kj::Promise<void> produceRecords(ProduceRecordsContext context) override {
    auto asked =
        read_produce_records_request(context.getParams().getRequest(), caller_->to.time().wall(), id_);
    if (!asked) return fail(context, asked.error());
    return submit(context, asked->to, asked->batch);
  }

private:
  template <class Context>
  kj::Promise<void> submit(Context& context, const produce_target& to, byte_view data) {
    outgoing_batch batch{
        to, caller_->to.deadline_in(to.timeout_ms), std::shared_ptr<uint8_t[]>(new uint8_t[data.size()]),
        data.size(), std::make_shared<byte_budget::ticket>(caller_->connection->budget()->take(data.size()))};
    std::copy(data.begin(), data.end(), batch.data.get());
    context.releaseParams();
    return send_when_open(context, std::move(batch)).then([context](result<produced> stored) mutable {
      if (!stored) return refuse(context, stored.error());
      auto out = context.getResults().initResult();
      out.setBaseOffset(stored->base.value());
      out.setAppendTime(stored->append_time.value());
      out.setLogStart(stored->log_start.value());
      out.setDuplicate(stored->duplicate);
    });
  }

  template <class Context>
  outcome send_when_open(Context& context, outgoing_batch batch) {
    produce_queue::condition until{{batch.to.topic, batch.to.partition},
                                   batch.to.at_least,
                                   std::min(batch.deadline, caller_->to.time().now() + hold_max)};
    if (!caller_->held_batches.must_wait(until)) return send(std::move(batch));
    auto parked = caller_->park();
    if (!parked) return result<produced>{parked.error()};
    context.allowCancellation();
    return caller_->held_batches
        .hold(until, [this, batch = std::move(batch)]() mutable { return send(std::move(batch)); })
        .attach(std::move(*parked));
  }

  outcome send(outgoing_batch batch) {
    if (auto leader = caller_->leader_elsewhere(batch.to.topic, batch.to.partition))
      return forward(leader, std::move(batch));
    batch_limits limits;
    limits.batch_bytes_max = message_bytes_max;
    auto routes = caller_->to.routes();
    if (auto* topic = routes->find(batch.to.topic)) // else the front returns the error
      limits.batch_bytes_max =
          std::min(limits.batch_bytes_max, static_cast<size_t>(topic->config.max_message_bytes));
    auto facts = validate_batch({batch.data.get(), batch.size}, limits);
    if (!facts) return result<produced>{facts.error()};

    auto command = std::make_shared<actors::produce_command>();
    command->charge = std::move(batch.charge);
    command->batch = std::move(batch.data);
    command->facts = *facts;
    command->level = static_cast<acks>(batch.to.acks);
    command->deadline = batch.deadline;
    command->known_epoch = batch.to.epoch;
    return caller_->to.store(batch.to.topic, batch.to.partition, std::move(command));
  }

  // Plain records are forwarded as their batch, which carries the producer's id and sequence to a leader of any
  // release.
  outcome forward(const std::shared_ptr<other_node>& leader, outgoing_batch batch) {
    auto timeout = std::chrono::ceil<std::chrono::milliseconds>(
        std::max(batch.deadline - caller_->to.time().now(), duration{0}));
    auto call = [batch = std::move(batch), timeout,
                 index = caller_->to.routes()->index](wire::Session::Client session) {
      auto request = session.producerRequest().send().getProducer().produceRequest();
      auto out = request.initRequest();
      wire::write(batch.to.topic, out.initTopic());
      out.setPartition(batch.to.partition.value());
      out.setAcks(batch.to.acks);
      out.setTimeoutMs(static_cast<uint32_t>(timeout.count()));
      out.setEpoch(batch.to.epoch.value_or(no_epoch).value());
      out.setAtLeast(index.value());
      out.setBatch(kj::arrayPtr(batch.data.get(), batch.size));
      return request.send();
    };
    return caller_->others->request<produced>(leader, timeout + relay_margin, ec::unknown_result,
                                              std::move(call),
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
