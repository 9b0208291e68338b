#include "node/rpc/restore.hpp"

#include "api/bridge.hpp"
#include "node/rpc/requests.hpp"
#include "node/rpc/translate.hpp"
#include "schema/batch/stored_batches.hpp"

namespace pessoa::node {

namespace {

using restore_context =
    capnp::CallContext<wire::Admin::RestoreBatchesParams, wire::Admin::RestoreBatchesResults>;

// Below the request timeout of clients, so that they get the reason.
constexpr uint32_t restore_timeout_ms = 20'000;

kj::Promise<void> forward_batches(rpc_caller& caller, const std::shared_ptr<other_node>& leader,
                                  restore_context context) {
  auto send = [context, index = caller.to.routes()->index](wire::Session::Client there) mutable {
    auto in = context.getParams();
    auto request = admin_of(there).restoreBatchesRequest();
    request.setTopic(in.getTopic());
    request.setPartition(in.getPartition());
    request.setBatches(in.getBatches());
    request.setAtLeast(index.value());
    return request.send();
  };
  return caller.others.sessions().ask(leader, context,
                                      std::chrono::milliseconds{restore_timeout_ms} + relay_margin,
                                      ec::unknown_result, send);
}

result<bytes> prepare_batches(std::vector<uint8_t> data) {
  PESSOA_TRY(const auto batches, split_stored_batches(data, restored_batches_max));
  std::span rest{data};
  for (const auto& batch : batches) {
    PESSOA_CHECK(prepare_for_restore(rest.first(batch.data.size())));
    rest = rest.subspan(batch.data.size());
  }
  return bytes::take(std::move(data));
}

// The check decompresses every record, which would hold up the other connections of this loop.
kj::Promise<result<bytes>> prepare_off_loop(rpc_caller& caller, capnp::Data::Reader data,
                                            const std::shared_ptr<void>& charge) {
  auto made = api::bridge<bytes>(caller.to.loop(), {ec::shutting_down, "the node is stopping"});
  caller.node.post_to_storage_thread(
      [copy = std::vector<uint8_t>(data.begin(), data.end()), charge,
       reply = std::move(made.reply)]() mutable { reply->answer(prepare_batches(std::move(copy))); });
  return kj::mv(made.promise);
}

kj::Promise<void> append_batches(rpc_caller& caller, restore_context context) {
  auto in = context.getParams();
  const partition_key to{wire::read<topic_id>(in.getTopic()), partition_id{in.getPartition()}};
  if (auto leader = caller.leader_elsewhere(to.topic, to.index))
    return forward_batches(caller, leader, context);
  const auto data = in.getBatches();
  auto charge = std::make_shared<byte_budget::ticket>(caller.connection->budget()->take(data.size()));
  auto prepared = prepare_off_loop(caller, data, charge);
  context.releaseParams();
  // The calls of a connection keep their order, or a later one would find a hole.
  auto turn = kj::newPromiseAndFulfiller<void>();
  auto stored = std::exchange(caller.last_restore, turn.promise.catch_([](kj::Exception&& /*cancelled*/) {}))
                    .then([prepared = kj::mv(prepared)]() mutable { return kj::mv(prepared); })
                    .then([&caller, to, charge, deadline = caller.to.deadline_in(restore_timeout_ms),
                           next = kj::mv(turn.fulfiller)](
                              const result<bytes>& batches) mutable -> kj::Promise<result<offset>> {
                      next->fulfill();
                      if (!batches) return result<offset>{batches.error()};
                      return caller.to.restore_batches(to, *batches, std::move(charge), deadline);
                    });
  return stored.then([context](result<offset> end) mutable {
    if (!end) return refuse(context, end.error());
    context.getResults().setEnd(end->value());
  });
}

} // namespace

result<uint64_t> read_restore_source(uint64_t source) {
  if (source == 0) return error{ec::invalid_argument, "the source of a restore is 0"};
  return source;
}

kj::Promise<void> restore_batches(rpc_caller& caller, restore_context context) {
  const metadata_index at_least{context.getParams().getAtLeast()};
  if (caller.to.routes()->index >= at_least) return append_batches(caller, context);
  auto parked = caller.park();
  if (!parked) return fail(context, parked.error());
  return caller.to.applied(at_least, restore_timeout_ms)
      .then([&caller, context](result<metadata_index> applied) mutable {
        return applied ? append_batches(caller, context) : fail(context, applied.error());
      })
      .attach(std::move(*parked));
}

kj::Promise<void> finish_restore(
    rpc_caller& caller,
    capnp::CallContext<wire::Admin::FinishRestoreParams, wire::Admin::FinishRestoreResults> context) {
  alter_topic_request request;
  request.name = text_of(context.getParams().getName());
  if (auto named = check_topic_name(request.name); !named) return fail(context, named.error());
  const auto source = read_restore_source(context.getParams().getSource());
  if (!source) return fail(context, source.error());
  request.restore_source = *source;
  return caller.to.alter_topic(std::move(request)).then([context](result<controller_outcome> done) mutable {
    if (!done) return refuse(context, done.error());
    context.getResults().setIndex(done->index.value());
  });
}

} // namespace pessoa::node
