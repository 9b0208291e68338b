#include "node/outbox.hpp"

#include "actors/type_ids.hpp"

#include <algorithm>
#include <utility>

namespace pessoa::node {

namespace {

constexpr size_t looked_back_max = 16; // a request may name thousands of partitions, each once
constexpr size_t train_max = 256;      // a train without a receiver is destroyed recursively, on the stack

} // namespace

void outbox::send(const actors::leader_actor& to, std::shared_ptr<actors::produce_command> command) {
  auto* added = command.get();
  auto end = trains_.rbegin() + static_cast<std::ptrdiff_t>(std::min(trains_.size(), looked_back_max));
  auto found = std::find_if(trains_.rbegin(), end, [&](auto& t) { return t.to.id() == to.id(); });
  if (found != end && found->length < train_max) {
    found->last->next = std::move(command);
    found->last = added;
    ++found->length;
  } else {
    trains_.push_back({to, std::move(command), added, 1});
  }
  if (std::exchange(due_, true)) return;
  // Behind what the loop has been told already: other connections have requests of the same moment.
  flushing_ = kj::evalLater([this] { flush(); }).eagerlyEvaluate(nullptr);
}

void outbox::flush() {
  due_ = false;
  if (trains_.empty()) return;
  env_.commits->together([this] {
    auto leaving = std::exchange(trains_, {});
    for (auto& next : leaving)
      env_.direct.send(next.to, std::move(next.first));
    leaving.clear();
    if (trains_.empty()) trains_.swap(leaving); // keeps its memory
  });
}

std::shared_ptr<outbox> outbox_by_loop::on(io_loop& loop) {
  std::lock_guard guard{mutex_};
  auto& known = made_[&loop];
  if (auto there = known.lock()) return there;
  auto made = std::make_shared<outbox>(env_);
  known = made;
  return made;
}

} // namespace pessoa::node
