#include "node/rpc/column_calls.hpp"

#include "api/bucket_restore.hpp"
#include "api/rights.hpp"
#include "node/rpc/answer_pending.hpp"
#include "node/rpc/once_applied.hpp"
#include "node/rpc/requests.hpp"
#include "node/rpc/translate.hpp"
#include "schema/limits.hpp"
#include "schema/wire/columns_codec.hpp"
#include "schema/wire/convert.hpp"
#include "schema/wire/ownership_codec.hpp"

#include <algorithm>

namespace pessoa::node {

namespace {

void write_archived_columns(const archive_catalog& catalog, const topic_id& after,
                            wire::Admin::ReadArchivedColumnsResults::Builder out) {
  std::vector<const archived_topic*> page;
  for (const auto& topic : catalog.topics)
    if (!topic.columns.empty() && topic.id > after) page.push_back(&topic);
  std::ranges::sort(page, {}, &archived_topic::id);
  unsigned count = 0;
  for (size_t bytes = 0; count < page.size() && bytes < fetch_bytes_max; ++count)
    bytes += page[count]->columns.get().json.size() + 3 * publisher_bytes_max;
  out.setMore(count < page.size());
  auto list = out.initFound(count);
  for (unsigned i = 0; i < count; ++i) {
    wire::write(page[i]->id, list[i].initTopic());
    wire::write_columns(page[i]->columns.get(), list[i].initColumns());
  }
}

} // namespace

kj::Promise<void>
read_columns(rpc_caller& caller,
             capnp::CallContext<wire::Admin::ColumnsParams, wire::Admin::ColumnsResults> context) {
  if (auto reads = caller.check_reads_responses(); !reads) return fail(context, reads.error());
  return once_applied(caller, context, [&caller, context]() mutable -> kj::Promise<void> {
    const auto id = wire::read<topic_id>(context.getParams().getTopic());
    if (auto allowed = api::permit(caller.to, api::rights::see_columns, id); !allowed)
      return fail(context, allowed.error());
    const auto routes = caller.to.routes();
    const auto* topic = routes->find(id);
    if (topic == nullptr) return fail(context, api::no_topic_with_id(id));
    wire::write_columns(topic->columns.get(), context.getResults().initColumns());
    return kj::READY_NOW;
  });
}

kj::Promise<void> publish_columns(
    rpc_caller& caller,
    capnp::CallContext<wire::Admin::PublishColumnsParams, wire::Admin::PublishColumnsResults> context) {
  return once_applied(caller, context, [&caller, context]() mutable -> kj::Promise<void> {
    const auto in = context.getParams();
    return caller.to
        .publish_columns(
            {wire::read<topic_id>(in.getTopic()), wire::read_columns(in.getColumns()), in.getReplace()})
        .then(answer_with_index(context));
  });
}

kj::Promise<void> change_ownership(
    rpc_caller& caller,
    capnp::CallContext<wire::Admin::ChangeOwnershipParams, wire::Admin::ChangeOwnershipResults> context) {
  return once_applied(caller, context, [&caller, context]() mutable -> kj::Promise<void> {
    const auto in = context.getParams();
    const auto action = wire::read_ownership_action(in.getAction());
    if (!action) return fail(context, action.error());
    return caller.to
        .change_ownership({wire::read<topic_id>(in.getTopic()), *action, text_of(in.getOwner())},
                          text_of(in.getTransactionalId()))
        .then(answer_with_index(context));
  });
}

kj::Promise<void> read_archived_columns(
    rpc_caller& caller,
    capnp::CallContext<wire::Admin::ReadArchivedColumnsParams, wire::Admin::ReadArchivedColumnsResults>
        context) {
  if (auto reads = caller.check_reads_responses(); !reads) return fail(context, reads.error());
  const auto archive = wire::read<archive_id>(context.getParams().getArchive());
  const auto after = wire::read<topic_id>(context.getParams().getAfter());
  return answer_pending<archive_catalog>(
      caller, context, [&] { return api::read_newest_catalog(caller.to, archive); },
      [after](const archive_catalog& found, wire::Admin::ReadArchivedColumnsResults::Builder out) {
        write_archived_columns(found, after, out);
      });
}

} // namespace pessoa::node
