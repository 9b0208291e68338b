#include "node/rpc/compaction_calls.hpp"

#include "api/compaction_progress.hpp"
#include "node/rpc/answer_pending.hpp"
#include "node/rpc/once_applied.hpp"
#include "schema/wire/compaction_codec.hpp"
#include "schema/wire/convert.hpp"

namespace pessoa::node {

kj::Promise<void>
compact_topic(rpc_caller& caller,
              capnp::CallContext<wire::Admin::CompactTopicParams, wire::Admin::CompactTopicResults> context) {
  return once_applied(caller, context, [&caller, context]() mutable {
    const auto topic = wire::read<topic_id>(context.getParams().getTopic());
    return answer_pending<controller_outcome>(
        caller, context, [&] { return caller.to.request_compaction(topic); },
        [](const controller_outcome& done, wire::Admin::CompactTopicResults::Builder out) {
          out.setIndex(done.index.value());
        });
  });
}

kj::Promise<void> tell_compaction_progress(
    rpc_caller& caller,
    capnp::CallContext<wire::Admin::CompactionProgressParams, wire::Admin::CompactionProgressResults>
        context) {
  return once_applied(caller, context, [&caller, context]() mutable {
    const auto topic = wire::read<topic_id>(context.getParams().getTopic());
    return answer_pending<compaction_progress>(
        caller, context, [&] { return api::gather_compaction_progress(caller.to, caller.others, topic); },
        [](const compaction_progress& found, wire::Admin::CompactionProgressResults::Builder out) {
          wire::write_compaction_progress(found, out.initProgress());
        });
  });
}

} // namespace pessoa::node
