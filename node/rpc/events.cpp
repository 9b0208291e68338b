#include "node/rpc/events.hpp"

#include "api/bridge.hpp"
#include "node/rpc/translate.hpp"
#include "schema/base/joined.hpp"
#include "schema/wire/cancellation.hpp"

namespace pessoa::node {

namespace {

constexpr uint32_t events_wait_ms_max = 10'000;
constexpr size_t page_events_max = 1024;

void write_event(const actors::node_event& event, node_id self, wire::Event::Builder out) {
  out.setSequence(event.sequence);
  out.setTime(event.time.value());
  out.setIndex(event.index.value());
  out.setKind(text(std::string{to_string(event.kind)}));
  out.setFromMetadata(is_from_metadata(event.kind));
  out.setNode(event.node.value());
  out.setTopic(text(event.topic));
  out.setPartition(event.partition.value());
  out.setEpoch(event.epoch.value());
  out.setRecords(event.records);
  out.setText(text(describe(event, self)));
}

void write_page(const api::front& local, uint64_t after, wire::EventPage::Builder out) {
  auto events = local.events().read(after, page_events_max);
  out.setNode(local.self().value());
  out.setProcess(local.process());
  out.setMissed(events.empty() ? 0 : events.front().sequence - after - 1);
  out.setLast(events.empty() ? after : events.back().sequence);
  out.setMore(out.getLast() < local.events().last());
  auto list = out.initEvents(static_cast<unsigned>(events.size()));
  for (unsigned i = 0; i < list.size(); ++i)
    write_event(events[i], local.self(), list[i]);
}

kj::Promise<void> serve_own(rpc_caller& caller, events_context context, uint32_t wait_ms) {
  auto& local = caller.to;
  auto in = context.getParams();
  // A position in another process's events says nothing about this one's.
  const bool restarted =
      (in.getProcess() != 0 && in.getProcess() != local.process()) || in.getAfter() > local.events().last();
  const auto after = restarted ? 0 : in.getAfter();
  auto& loop = caller.connection->loop();
  auto made = api::bridge<uint64_t>(loop, {ec::shutting_down, "the wait has ended"});
  local.events().notify(after, made.reply);
  return made.promise.ignoreResult()
      .exclusiveJoin(loop.timer().afterDelay(wait_ms * kj::MILLISECONDS))
      .attach(std::move(made.reply))
      .then(
          [&local, context, after]() mutable { write_page(local, after, context.getResults().initPage()); });
}

kj::Promise<void> forward(rpc_caller& caller, events_context context, node_id node, uint32_t wait_ms) {
  auto routes = caller.to.routes();
  if (!routes->nodes.contains(node))
    return fail(context,
                {ec::not_found, joined("there is no node ", node, ": 'pessoa cluster info' lists them")});
  auto there = caller.others.link_to(node, *routes);
  if (!there)
    return fail(context, {ec::leader_not_available, joined("node ", caller.to.self(), " has no link to it")});
  auto in = context.getParams();
  auto call = [after = in.getAfter(), process = in.getProcess(), wait_ms](wire::Session::Client session) {
    auto request = session.adminRequest().send().getAdmin().eventsRequest();
    request.setAfter(after);
    request.setProcess(process);
    request.setWaitMs(wait_ms);
    return request.send();
  };
  return caller.others.sessions()
      .call(there, std::chrono::milliseconds{wait_ms} + relay_margin, call)
      .then([context](
                capnp::Response<wire::Admin::EventsResults>&& answer) mutable { context.setResults(answer); },
            [context](kj::Exception&& e) mutable {
              refuse(context,
                     {ec::leader_not_available, joined("it did not answer: ", e.getDescription().cStr())});
            });
}

} // namespace

kj::Promise<void> serve_events(const std::shared_ptr<rpc_caller>& caller, events_context context) {
  allow_cancellation(context);
  auto parked = caller->park();
  if (!parked) return fail(context, parked.error());
  const node_id node{context.getParams().getNode()};
  const auto wait_ms = std::min(context.getParams().getWaitMs(), events_wait_ms_max);
  auto answered = node == node_id{-1} || node == caller->to.self() ? serve_own(*caller, context, wait_ms)
                                                                   : forward(*caller, context, node, wait_ms);
  return answered.attach(std::move(*parked), std::shared_ptr{caller});
}

} // namespace pessoa::node
