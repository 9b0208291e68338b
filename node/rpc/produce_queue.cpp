#include "node/rpc/produce_queue.hpp"

namespace pessoa::node {

namespace {

constexpr duration check_interval = std::chrono::milliseconds{10};

} // namespace

bool produce_queue::is_opening(const condition& until, const actors::routing_snapshot& routes) const {
  if (routes.links.isolated) return false; // the client should try another node
  if (auto* partition = routes.find_partition(until.partition)) {
    if (partition->local != nullptr) return false;
    if (partition->leader == node_.self() && !partition->offline) return true;
  }
  return routes.index < until.at_least;
}

bool produce_queue::must_wait(const condition& until) const {
  return held_.contains(until.partition) || is_opening(until, *node_.routes());
}

produce_queue::outcome produce_queue::hold(const condition& until, kj::Function<outcome()> send) {
  if (held_.empty()) polling_ = poll().eagerlyEvaluate(nullptr);
  if (!held_.contains(until.partition)) node_.want_replica(until.partition);
  auto sent = kj::newPromiseAndFulfiller<outcome>();
  held_[until.partition].push_back({until, kj::mv(send), kj::mv(sent.fulfiller)});
  return kj::mv(sent.promise);
}

kj::Promise<void> produce_queue::poll() {
  return node_.after(check_interval).then([this]() -> kj::Promise<void> {
    auto routes = node_.routes();
    auto now = node_.time().now();
    for (auto& [partition, queue] : held_) {
      // Sent here, not in a continuation, so that no newer batch can overtake.
      for (; !queue.empty(); queue.pop_front()) {
        auto& first = queue.front();
        if (!first.sent->isWaiting()) continue;
        if (now < first.until.deadline && is_opening(first.until, *routes)) break;
        first.sent->fulfill(kj::evalNow([&first] { return first.send(); }));
      }
    }
    std::erase_if(held_, [](auto& each) { return each.second.empty(); });
    if (held_.empty()) return kj::READY_NOW;
    return poll();
  });
}

} // namespace pessoa::node
