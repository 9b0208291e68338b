#include "node/peer/delivery_gate.hpp"

namespace pessoa::node {

std::shared_ptr<actors::peer_word> make_word(const actors::peer_identity& from, peer::message what,
                                             std::shared_ptr<void> charge) {
  struct charged {
    actors::peer_word word;
    std::shared_ptr<void> charge;
  };
  const auto held = std::make_shared<charged>(charged{{from, std::move(what)}, std::move(charge)});
  return {held, &held->word};
}

void delivery_gate::open(const actors::peer_identity& from) {
  const std::lock_guard guard{mutex_};
  from_ = from;
}

void delivery_gate::close() {
  const std::lock_guard guard{mutex_};
  deliver_ = nullptr;
}

void delivery_gate::pass(peer::message what, std::shared_ptr<void> charge) {
  held_.push_back({std::move(what), std::move(charge)});
  pass_held();
}

void delivery_gate::pass_held() {
  const std::lock_guard guard{mutex_};
  if (deliver_ != nullptr) {
    if (!from_) return;
    for (auto& each : held_)
      (*deliver_)(make_word(*from_, std::move(each.what), std::move(each.charge)));
  }
  held_.clear();
}

} // namespace pessoa::node
