#include "node/peer/address_search.hpp"

#include "node/peer/handshake.hpp"
#include "node/peer/join_request.hpp"

namespace pessoa::node {

address_search::address_search(const link_context& context, std::vector<host_port> addresses,
                               found_function found)
    : context_(context), addresses_(std::move(addresses)), found_(std::move(found)),
      schedule_(address_texts(addresses_), context.time.now()) {}

void address_search::beat(bool misses_a_node, const std::set<std::string>& linked) {
  for (auto index : schedule_.take_due(misses_a_node, linked, context_.time.now()))
    dial(index);
}

void address_search::dial(size_t index) {
  // Generation 0 is below that of every link, so a node that has a link with this one refuses, and keeps the link.
  const auto hello = hello_from(context_.self);
  outgoing_lane::callbacks to;
  to.heard = [] {};
  to.ready = [this, index](const wire::link_welcome& welcome) {
    if (auto own = welcome.known.find(welcome.node); own != welcome.known.end())
      found_(welcome.node, reachable(own->second, to_string(addresses_[index])));
    finish(index, false);
  };
  to.ended = [this, index](outgoing_lane::ending how, const error& why) {
    // judge() refuses this very node with the first code, and judge_life() a linked one with the second.
    finish(index, how == outgoing_lane::ending::rejected
                      && (why.code == ec::invalid_argument || why.code == ec::disconnected));
  };
  lanes_[index] = std::make_unique<outgoing_lane>(context_.loop, context_.limits, context_.traffic,
                                                  addresses_[index], hello, std::move(to));
}

void address_search::finish(size_t index, bool was_known) {
  auto lane = std::move(lanes_.extract(index).mapped());
  lane->abandon();
  context_.bury(std::move(lane));
  schedule_.dialled(index, was_known, context_.time.now());
}

} // namespace pessoa::node
