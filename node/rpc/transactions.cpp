#include "node/rpc/transactions.hpp"

#include "api/cut_rights.hpp"
#include "api/groups.hpp"
#include "api/rights.hpp"
#include "node/rpc/coordinator_route.hpp"
#include "node/rpc/requests.hpp"
#include "node/rpc/translate.hpp"
#include "schema/base/joined.hpp"
#include "schema/error_reasons.hpp"
#include "schema/wire/cancellation.hpp"

#include <capnp/any.h>

namespace pessoa::node {

namespace {

using transaction_outcome = result<protocol::transaction_answer>;

// A coordinator holds a request for up to five seconds.
constexpr duration coordinator_timeout = std::chrono::seconds{5} + relay_margin;
constexpr size_t listed_transactions_max = 2'000;
constexpr unsigned stable_partitions_max = 100'000;

producer_identity read_producer(wire::ProducerIdentity::Reader in) {
  return {producer_id{in.getId()}, producer_epoch{in.getEpoch()}};
}

void write_producer(const producer_identity& producer, wire::ProducerIdentity::Builder out) {
  out.setId(producer.producer.value());
  out.setEpoch(producer.epoch.value());
}

void write_transaction(const protocol::transaction_description& transaction,
                       const actors::routing_snapshot& routes, wire::TransactionInfo::Builder out) {
  out.setId(text(transaction.id));
  out.setState(text(transaction.state));
  write_producer(transaction.producer, out.initProducer());
  out.setTimeoutMs(transaction.timeout_ms);
  out.setStarted(transaction.started.value());
  const auto write_existing = [&routes](std::vector<partition_key> keys, auto init_list) {
    std::erase_if(keys, [&](const auto& key) { return routes.find(key.topic) == nullptr; });
    auto list = init_list(static_cast<unsigned>(keys.size()));
    for (unsigned i = 0; i < list.size(); ++i) {
      list[i].setTopic(text(routes.find(keys[i].topic)->name));
      list[i].setPartition(keys[i].index.value());
    }
  };
  write_existing(transaction.participants, [&out](unsigned size) { return out.initPartitions(size); });
  write_existing(transaction.may_commit_to, [&out](unsigned size) { return out.initMayCommitTo(size); });
}

void copy_params(capnp::AnyStruct::Reader from, capnp::AnyStruct::Builder to) {
  std::copy_n(from.getDataSection().begin(),
              std::min(from.getDataSection().size(), to.getDataSection().size()),
              to.getDataSection().begin());
  for (unsigned i = 0; i < std::min(from.getPointerSection().size(), to.getPointerSection().size()); ++i)
    to.getPointerSection()[i].set(from.getPointerSection()[i]);
}

// Forwards the call with `request_at`, or serves it here. A lost answer is reported as `if_lost`.
template <class Context, class Request, class Serve>
kj::Promise<void> at_coordinator(rpc_caller& caller, Context context, const coordinator_route& route,
                                 ec if_lost, Request request_at, Serve serve) {
  if (!route) return fail(context, route.error());
  auto parked = caller.park();
  if (!parked) return fail(context, parked.error());
  if (!*route) return serve().attach(std::move(*parked));
  auto forward = [context, request_at, origin = caller.to.origin()](wire::Session::Client session) mutable {
    auto request = request_at(session);
    copy_params(capnp::AnyStruct::Reader{context.getParams()},
                capnp::AnyStruct::Builder{typename decltype(context.getParams())::Reads::Builder{request}});
    if constexpr (requires { request.initOrigin(); }) write_origin(origin, request.initOrigin());
    return request.send();
  };
  return caller.others.sessions()
      .ask(*route, context, coordinator_timeout, if_lost, forward)
      .attach(std::move(*parked));
}

result<void> check_offsets_taken(const result<protocol::group_answer>& answer, const std::string& group) {
  if (!answer) return answer.error();
  const auto& offsets = std::get<protocol::offsets_committed>(*answer).offsets;
  const auto why = offsets.empty() ? protocol::group_error::none : offsets.front();
  if (why == protocol::group_error::none) return {};
  if (why == protocol::group_error::offset_metadata_too_large
      || why == protocol::group_error::invalid_group_id)
    return error{ec::invalid_argument, "the name of the group, or the metadata of an offset, is too long"};
  if (why == protocol::group_error::group_id_not_found)
    return error{ec::invalid_argument,
                 pessoa::quoted(group) + " is a queue (a share group), not a consumer group",
                 error_reason::group_is_queue};
  if (why == protocol::group_error::group_max_size_reached)
    return error{ec::overloaded, "the coordinator has too many groups: delete unused ones, or start the "
                                 "nodes with --offsets-retention"};
  return error{ec::transaction_aborted,
               "other members of consumer group " + pessoa::quoted(group) + " read these partitions by now"};
}

result<protocol::fetch_offsets> read_stable_fetch(wire::Session::StableOffsetsParams::Reader in,
                                                  const actors::routing_snapshot& routes) {
  if (in.getPartitions().size() > stable_partitions_max)
    return error{ec::message_too_large,
                 joined("one call takes at most ", stable_partitions_max, " partitions")};
  protocol::fetch_offsets out{text_of(in.getGroup()), std::vector<partition_key>{}};
  for (auto at : in.getPartitions()) {
    PESSOA_TRY(const auto* topic, routes.topic_named(text_of(at.getTopic())));
    out.partitions->push_back({topic->id, partition_id{at.getPartition()}});
  }
  return out;
}

std::vector<protocol::fetched_offset> offsets_of(const std::vector<partition_key>& partitions,
                                                 const protocol::offsets_fetched& all) {
  std::map<partition_key, protocol::fetched_offset> found;
  for (const auto& partition : partitions)
    found[partition].partition = partition;
  for (const auto& each : all.offsets)
    if (found.contains(each.partition)) found[each.partition] = each;
  std::vector<protocol::fetched_offset> out;
  out.reserve(partitions.size());
  for (const auto& partition : partitions)
    out.push_back(found.at(partition));
  return out;
}

using listing_context =
    capnp::CallContext<wire::Admin::ListTransactionsParams, wire::Admin::ListTransactionsResults>;

kj::Promise<void> list_transactions_here(rpc_caller& caller, listing_context context) {
  return caller.to.transactions_of(partition_id{context.getParams().getPartition()})
      .then([&caller, context](const transaction_outcome& done) mutable {
        if (!done) return refuse(context, done.error());
        std::vector<const protocol::transaction_description*> page;
        auto next = std::ranges::upper_bound(done->listed, text_of(context.getParams().getAfter()), {},
                                             &protocol::transaction_description::id);
        for (; next != done->listed.end() && page.size() < listed_transactions_max; ++next)
          if (api::sees_transaction(caller.to, next->id)) page.push_back(&*next);
        auto list = context.getResults().initTransactions(static_cast<unsigned>(page.size()));
        context.getResults().setMore(next != done->listed.end());
        const auto routes = caller.to.routes();
        for (unsigned i = 0; i < list.size(); ++i)
          write_transaction(*page[i], *routes, list[i]);
      });
}

// Answers with the part of another node's page that the caller may see. A client continues after the last id that it got, so a
// page without any is no answer yet: then this returns the id to continue after.
std::optional<std::string> pass_on_visible(const api::front& to,
                                           wire::Admin::ListTransactionsResults::Reader page,
                                           listing_context context) {
  const auto all = page.getTransactions();
  std::vector<wire::TransactionInfo::Reader> visible;
  for (const auto each : all)
    if (api::sees_transaction(to, text_of(each.getId()))) visible.push_back(each);
  if (visible.empty() && page.getMore() && all.size() > 0) return text_of(all[all.size() - 1].getId());
  auto list = context.getResults().initTransactions(static_cast<unsigned>(visible.size()));
  for (unsigned i = 0; i < list.size(); ++i)
    list.setWithCaveats(i, visible[i]);
  context.getResults().setMore(page.getMore());
  return std::nullopt;
}

// The coordinator takes this node for the caller, and lists every id.
kj::Promise<void> list_transactions_at(const std::shared_ptr<other_node>& coordinator, rpc_caller& caller,
                                       listing_context context, const std::string& after) {
  using continuation = std::optional<std::string>;
  auto ask = [partition = context.getParams().getPartition(), after](wire::Session::Client session) {
    auto request = admin_of(session).listTransactionsRequest();
    request.setPartition(partition);
    request.setAfter(text(after));
    return request.send();
  };
  auto pass_on = [&caller, context](wire::Admin::ListTransactionsResults::Reader page) {
    return pass_on_visible(caller.to, page, context);
  };
  return caller.others.sessions()
      .request<continuation>(coordinator, coordinator_timeout, ec::leader_not_available, ask, pass_on)
      .then([coordinator, &caller, context](const result<continuation>& next) mutable -> kj::Promise<void> {
        if (!next) return fail(context, next.error());
        if (!next->has_value()) return kj::READY_NOW;
        return list_transactions_at(coordinator, caller, context, **next);
      });
}

} // namespace

// -- producers ---

kj::Promise<void> init_transactions(
    rpc_caller& caller,
    capnp::CallContext<wire::Session::InitTransactionsParams, wire::Session::InitTransactionsResults>
        context) {
  allow_cancellation(context);
  const protocol::init_transactions request{text_of(context.getParams().getTransactionalId()),
                                            context.getParams().getTimeoutMs()};
  return ensure_coordinator(caller, request.id, transactions_topic)
      .then([&caller, context, request](const coordinator_route& route) mutable {
        return at_coordinator(
            caller, context, route, ec::leader_not_available,
            [](wire::Session::Client& session) { return session.initTransactionsRequest(); },
            [&] {
              return caller.to.ask_transaction(request).then(
                  [context](const transaction_outcome& done) mutable {
                    if (!done) return refuse(context, done.error());
                    write_producer(done->producer, context.getResults().initProducer());
                  });
            });
      });
}

kj::Promise<void> end_transaction(
    rpc_caller& caller,
    capnp::CallContext<wire::Session::EndTransactionParams, wire::Session::EndTransactionResults> context) {
  allow_cancellation(context);
  const auto in = context.getParams();
  const protocol::end_transaction request{text_of(in.getTransactionalId()), read_producer(in.getProducer()),
                                          in.getCommit(), true};
  return at_coordinator(
      caller, context, route_to_coordinator(caller, request.id, transactions_topic), ec::unknown_result,
      [](wire::Session::Client& session) { return session.endTransactionRequest(); },
      [&] {
        return caller.to.ask_transaction(request).then([context](const transaction_outcome& done) mutable {
          if (!done) return refuse(context, done.error());
          write_producer(done->producer, context.getResults().initNext());
        });
      });
}

kj::Promise<void> send_offsets(
    rpc_caller& caller,
    capnp::CallContext<wire::Session::SendOffsetsParams, wire::Session::SendOffsetsResults> context) {
  allow_cancellation(context);
  const auto in = context.getParams();
  const auto producer = read_producer(in.getProducer());
  auto offsets = read_group_positions(in.getOffsets());
  if (!offsets) return fail(context, offsets.error());
  if (producer.producer < producer_id{0} || producer.epoch < producer_epoch{0} || in.getGroup().size() == 0)
    return fail(context, {ec::invalid_argument,
                          "offsets need a group, and the producer that initTransactions has returned"});
  protocol::commit_offsets request{
      text_of(in.getGroup()),
      -1,
      {text_of(in.getMemberId()), {}},
      std::move(*offsets),
      protocol::transactional_write{producer.producer, producer.epoch, true, 0, read_origin(in.getOrigin())},
      true};
  auto routed = ensure_coordinator(caller, request.group);
  return routed.then(
      [&caller, context, request = std::move(request)](const coordinator_route& route) mutable {
        return at_coordinator(
            caller, context, route, ec::unknown_result,
            [](wire::Session::Client& session) { return session.sendOffsetsRequest(); },
            [&]() -> kj::Promise<void> {
              if (auto known = api::resolve_offsets(request.offsets, *caller.to.routes()); !known)
                return fail(context, known.error());
              return caller.to.ask_group(request.group, request)
                  .then([context, group = request.group](const result<protocol::group_answer>& done) mutable {
                    if (auto taken = check_offsets_taken(done, group); !taken) refuse(context, taken.error());
                  });
            });
      });
}

kj::Promise<void> stable_offsets(
    rpc_caller& caller,
    capnp::CallContext<wire::Session::StableOffsetsParams, wire::Session::StableOffsetsResults> context) {
  allow_cancellation(context);
  auto request = read_stable_fetch(context.getParams(), *caller.to.routes());
  if (!request) return fail(context, request.error());
  // A fetch that names partitions gives young ones an offset, which the caller would take for a commit.
  auto partitions = *std::exchange(request->partitions, std::nullopt);
  request->awaited.insert(partitions.begin(), partitions.end());
  request->stable = !partitions.empty();
  // A forwarded call reaches the coordinator's front as that of a node.
  if (const auto allowed = api::permit_fetch(caller.to, *request); !allowed)
    return fail(context, allowed.error());
  auto answer = [context,
                 partitions = std::move(partitions)](const result<protocol::group_answer>& done) mutable {
    if (!done) return refuse(context, done.error());
    const auto offsets = offsets_of(partitions, std::get<protocol::offsets_fetched>(*done));
    if (std::ranges::any_of(offsets, &protocol::fetched_offset::unstable))
      return refuse(context, {ec::overloaded, "an open transaction has offsets of these partitions"});
    const auto asked = context.getParams().getPartitions();
    auto list = context.getResults().initOffsets(static_cast<unsigned>(offsets.size()));
    for (unsigned i = 0; i < list.size(); ++i) {
      list[i].setAt(asked[i]);
      wire::write(offsets[i].partition.topic, list[i].initTopicId());
      list[i].setOffset(offsets[i].next.value());
      list[i].setEpoch(offsets[i].epoch.value());
      list[i].setMetadata(text(offsets[i].metadata));
    }
  };
  return ensure_coordinator(caller, request->group)
      .then([&caller, context, request = *request, answer](const coordinator_route& route) mutable {
        return at_coordinator(
            caller, context, route, ec::leader_not_available,
            [](wire::Session::Client& session) { return session.stableOffsetsRequest(); },
            [&] { return caller.to.ask_group(request.group, request).then(std::move(answer)); });
      });
}

// -- operators ---

kj::Promise<void> list_transactions(
    rpc_caller& caller,
    capnp::CallContext<wire::Admin::ListTransactionsParams, wire::Admin::ListTransactionsResults> context) {
  allow_cancellation(context);
  const auto route =
      route_to_coordinator(caller, partition_id{context.getParams().getPartition()}, transactions_topic);
  if (!route) return fail(context, route.error());
  auto parked = caller.park();
  if (!parked) return fail(context, parked.error());
  auto listed = *route
                    ? list_transactions_at(*route, caller, context, text_of(context.getParams().getAfter()))
                    : list_transactions_here(caller, context);
  return listed.attach(std::move(*parked));
}

kj::Promise<void> describe_transaction(
    rpc_caller& caller,
    capnp::CallContext<wire::Admin::DescribeTransactionParams, wire::Admin::DescribeTransactionResults>
        context) {
  allow_cancellation(context);
  const auto id = text_of(context.getParams().getTransactionalId());
  return at_coordinator(
      caller, context, route_to_coordinator(caller, id, transactions_topic), ec::leader_not_available,
      [](wire::Session::Client& session) { return admin_of(session).describeTransactionRequest(); },
      [&] {
        return caller.to.ask_transaction(protocol::describe_transaction{id})
            .then([&caller, context](const transaction_outcome& done) mutable {
              if (!done) return refuse(context, done.error());
              write_transaction(done->listed.at(0), *caller.to.routes(),
                                context.getResults().initTransaction());
            });
      });
}

kj::Promise<void> abort_transaction(
    rpc_caller& caller,
    capnp::CallContext<wire::Admin::AbortTransactionParams, wire::Admin::AbortTransactionResults> context) {
  allow_cancellation(context);
  const auto id = text_of(context.getParams().getTransactionalId());
  return at_coordinator(
      caller, context, route_to_coordinator(caller, id, transactions_topic), ec::unknown_result,
      [](wire::Session::Client& session) { return admin_of(session).abortTransactionRequest(); },
      [&] {
        return caller.to.ask_transaction(protocol::force_abort{id})
            .then([context](const transaction_outcome& done) mutable {
              if (!done) refuse(context, done.error());
            });
      });
}

} // namespace pessoa::node
