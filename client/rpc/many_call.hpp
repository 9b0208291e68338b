// A call with many requests (produceMany, fetchMany): collects its outcomes, which may take several responses.
#pragma once

#include "client/rpc/engine.hpp"
#include "client/rpc/wire_words.hpp"

#include <algorithm>

namespace pessoa::client {

// `Outcomes` is the wire struct of the responses. Lives on the loop until every request has its outcome.
template <class Outcomes>
class many_call : public std::enable_shared_from_this<many_call<Outcomes>> {
public:
  using outcome_reader = typename Outcomes::Outcome::Reader;
  struct handlers {
    // Exactly one of the two is called for each request. `failed`: the node has told no outcome for it.
    std::function<void(size_t index, outcome_reader outcome)> answered;
    std::function<void(size_t index, const error& why)> failed;
    std::function<void()> after_response;
  };

  // `extra` and `asked_to_wait` as in engine::guarded, for each response.
  many_call(engine& cluster, std::shared_ptr<link> at, size_t count, handlers to, duration extra,
            duration asked_to_wait = {})
      : cluster_(cluster), at_(std::move(at)), open_(count, true), open_count_(count), to_(std::move(to)),
        extra_(extra), asked_to_wait_(asked_to_wait) {}

  void await(kj::Promise<capnp::Response<Outcomes>> sent) {
    auto arrived = sent.then([](response&& in) { return result<response>{kj::mv(in)}; });
    cluster_.run(
        cluster_.guarded<response>(at_, kj::mv(arrived), extra_, asked_to_wait_)
            .then([self = this->shared_from_this()](result<response> in) { self->take(kj::mv(in)); }));
  }

private:
  using response = capnp::Response<Outcomes>;

  void take(result<response> in) {
    result<void> taken = in.ok() ? result<void>{} : result<void>{in.error()};
    if (in.ok())
      KJ_IF_MAYBE (e, kj::runCatchingExceptions([&] { taken = take_outcomes(*in); }))
        taken = give_up("an invalid response");
    if (!taken.ok())
      for (size_t index = 0; index < open_.size(); ++index)
        if (open_[index]) to_.failed(index, taken.error());
    to_.after_response();
  }

  result<void> take_outcomes(const response& in) {
    if (in.hasError()) return error_of(in.getError());
    const auto outcomes = in.getOutcomes();
    if (outcomes.size() == 0) return give_up("a response without outcomes");
    for (auto outcome : outcomes) {
      const auto index = outcome.getIndex();
      if (index >= open_.size() || !open_[index]) return give_up("an outcome that nothing waits for");
      to_.answered(index, outcome); // throws before it has done anything, or not at all
      open_[index] = false;
      --open_count_;
    }
    if (open_count_ == 0) return {};
    if (!in.hasRest()) return give_up("too few outcomes");
    await(in.getRest().nextRequest(capnp::MessageSize{4, 0}).send());
    return {};
  }

  // As after a lost connection, the open requests may have been carried out.
  error give_up(const std::string& what) {
    error why{ec::disconnected, at_->address() + " sent " + what};
    at_->kill(why);
    return why;
  }

  engine& cluster_;
  std::shared_ptr<link> at_;
  std::vector<bool> open_;
  size_t open_count_;
  handlers to_;
  duration extra_, asked_to_wait_;
};

// Items by the connection that they go to, in the order of their first use: a run must be replayable.
template <class Item>
class by_link {
public:
  using groups = std::vector<std::pair<std::shared_ptr<link>, std::vector<Item>>>;

  void add(const std::shared_ptr<link>& at, Item item) {
    auto found = std::ranges::find(groups_, at, &groups::value_type::first);
    if (found == groups_.end()) found = groups_.insert(found, {at, {}});
    found->second.push_back(std::move(item));
  }
  groups take() { return std::exchange(groups_, {}); }

private:
  groups groups_;
};

} // namespace pessoa::client
