#include "node/rpc/backup_cut.hpp"

#include "node/rpc/answer_pending.hpp"
#include "node/rpc/requests.hpp"
#include "node/rpc/translate.hpp"
#include "schema/wire/backup_codec.hpp"

namespace pessoa::node {

namespace {

constexpr uint32_t cut_metadata_wait_ms = 2'000;

void write_cut(const protocol::partition_cut& cut, wire::PartitionCut::Builder out) {
  out.setStart(cut.start.value());
  out.setEnd(cut.end.value());
  auto open = out.initOpen(static_cast<unsigned>(cut.open.size()));
  for (unsigned i = 0; i < open.size(); ++i) {
    open[i].setProducerId(cut.open[i].producer.value());
    open[i].setFirst(cut.open[i].first.value());
    open[i].setMarker(cut.open[i].marker.value());
  }
}

void write_listed_offsets(const protocol::offsets_listed& page,
                          wire::Admin::ListGroupOffsetsResults::Builder out) {
  const auto next = as_bytes(page.next);
  out.setNext(kj::arrayPtr(next.data(), next.size()));
  auto list = out.initOffsets(static_cast<unsigned>(page.offsets.size()));
  for (unsigned i = 0; i < list.size(); ++i) {
    const auto& entry = page.offsets[i];
    list[i].setGroup(text(entry.group));
    wire::write(entry.partition.topic, list[i].initTopic());
    list[i].setPartition(entry.partition.index.value());
    list[i].setCommitted(entry.next.value());
    list[i].setMetadata(text(entry.metadata));
  }
}

} // namespace

kj::Promise<void>
change_hold(rpc_caller& caller,
            capnp::CallContext<wire::Admin::ChangeHoldParams, wire::Admin::ChangeHoldResults> context) {
  const auto in = context.getParams();
  auto request = wire::read_hold_request(in.getAction(), in.getHold(), in.getReleased());
  if (!request) return fail(context, request.error());
  return answer_pending<controller_outcome>(
      caller, context, [&] { return caller.to.change_hold(std::move(*request)); },
      [](const controller_outcome& done, auto out) { out.setIndex(done.index.value()); });
}

kj::Promise<void>
pause_commits(rpc_caller& caller,
              capnp::CallContext<wire::Admin::PauseCommitsParams, wire::Admin::PauseCommitsResults> context) {
  const partition_id partition{context.getParams().getPartition()};
  const protocol::pause_commits request{std::chrono::milliseconds{context.getParams().getLeaseMs()}};
  return answer_pending<protocol::transaction_answer>(
      caller, context, [&] { return caller.to.change_pause(partition, request); },
      [](const protocol::transaction_answer& done, auto out) {
        auto pause = out.initPause();
        pause.setEpoch(done.pause.epoch.value());
        pause.setNumber(done.pause.number);
      });
}

kj::Promise<void> resume_commits(
    rpc_caller& caller,
    capnp::CallContext<wire::Admin::ResumeCommitsParams, wire::Admin::ResumeCommitsResults> context) {
  const auto in = context.getParams();
  const protocol::resume_commits request{{leader_epoch{in.getPause().getEpoch()}, in.getPause().getNumber()}};
  return answer_pending<protocol::transaction_answer>(
      caller, context, [&] { return caller.to.change_pause(partition_id{in.getPartition()}, request); },
      [](const protocol::transaction_answer& /*done*/, auto /*out*/) {});
}

kj::Promise<void> list_group_offsets(
    rpc_caller& caller,
    capnp::CallContext<wire::Admin::ListGroupOffsetsParams, wire::Admin::ListGroupOffsetsResults> context) {
  if (auto reads = caller.check_reads_responses(); !reads) return fail(context, reads.error());
  const auto in = context.getParams();
  const std::string from{in.getFrom().begin(), in.getFrom().end()};
  return answer_pending<protocol::offsets_listed>(
      caller, context, [&] { return caller.to.list_offsets(partition_id{in.getPartition()}, from); },
      write_listed_offsets);
}

kj::Promise<void>
cut_partition(rpc_caller& caller,
              capnp::CallContext<wire::Admin::CutPartitionParams, wire::Admin::CutPartitionResults> context) {
  using outcome = result<protocol::partition_cut>;
  const auto in = context.getParams();
  const partition_key key{wire::read<topic_id>(in.getTopic()), partition_id{in.getPartition()}};
  const auto ask = [&caller, key, at_least = metadata_index{in.getAtLeast()}]() -> kj::Promise<outcome> {
    if (caller.to.routes()->index >= at_least) return caller.to.cut_partition(key);
    return caller.to.applied(at_least, cut_metadata_wait_ms)
        .then([&caller, key](const result<metadata_index>& applied) -> kj::Promise<outcome> {
          if (!applied) return outcome{ec::leader_not_available, "this node has not heard of the backup yet"};
          return caller.to.cut_partition(key);
        });
  };
  return answer_pending<protocol::partition_cut>(
      caller, context, ask,
      [](const protocol::partition_cut& cut, auto out) { write_cut(cut, out.initCut()); });
}

} // namespace pessoa::node
