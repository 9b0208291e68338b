// The outcomes of a call with many requests (produceMany, fetchMany) that the client does not have yet.
//
// A response has the outcomes that are ready, and a handle of this object as its `rest` while others are open. When the client
// releases that, the open requests are abandoned. Only on the connection's loop.
//
// `Kind` has: value (of one request), outcomes (the wire struct), linger (how long ready outcomes wait for open ones),
// bytes(value), copied_bytes(value), write_outcome(value, builder, data_writer), and check(caller), which may turn a value
// into an error just before it is sent.
#pragma once

#include "node/rpc/caller.hpp"
#include "node/rpc/translate.hpp"
#include "schema/wire/cancellation.hpp"

#include <deque>

namespace pessoa::node {

template <class Kind>
class pending_outcomes final : public kj::Refcounted, private kj::TaskSet::ErrorHandler {
public:
  using outcome = result<typename Kind::value>;

  explicit pending_outcomes(std::shared_ptr<rpc_caller> caller)
      : caller_(std::move(caller)), tasks_(std::in_place, static_cast<kj::TaskSet::ErrorHandler&>(*this)) {}

  // Adds the next request. `start` is not called if the connection has too many pending.
  template <class Start>
  void add(Start start) {
    const auto index = added_++;
    auto place = caller_->park();
    if (!place) return void(ready_.push_back({index, place.error(), nullptr}));
    ++open_;
    tasks_->add(start().then([this, index, place = std::move(*place)](outcome done) mutable {
      --open_;
      ready_.push_back({index, std::move(done), std::move(place)});
      notify();
    }));
  }

  template <class Context>
  kj::Promise<void> respond(Context context) {
    if (lost_) return fail(context, *lost_);
    if (responding_)
      return fail(context, {ec::invalid_argument, "an earlier call of `next` has no response yet"});
    if (open_ == 0 && ready_.empty())
      return fail(context, {ec::invalid_argument, "all outcomes were sent already"});
    allow_cancellation(context);
    responding_ = true;
    expiry_ = nullptr;
    auto done = kj::defer([this] {
      responding_ = false;
      if (open_ > 0 || !ready_.empty()) expire_later();
    });
    // The extra turn lets outcomes of the same moment share the response.
    return until(false)
        .then([this] { return linger(); })
        .then([] { return kj::evalLater([] {}); })
        .then([this, context]() mutable { write(context); })
        .attach(kj::mv(done))
        .attach(kj::addRef(*this));
  }

private:
  struct entry {
    uint32_t index;
    outcome done;
    rpc_caller::place place;
  };
  static constexpr duration unclaimed_max = std::chrono::seconds{30};
  static constexpr size_t entry_bytes = 512; // beside its data; enough for most errors

  using rest_server = cancellable_server<typename Kind::outcomes::Rest>;
  class handle final : public rest_server {
  public:
    explicit handle(kj::Own<pending_outcomes> outcomes) : outcomes_(kj::mv(outcomes)) {}
    kj::Promise<void> next(typename rest_server::NextContext context) override {
      return outcomes_->respond(context);
    }

  private:
    kj::Own<pending_outcomes> outcomes_;
  };

  void taskFailed(kj::Exception&& e) override {
    lost_ = error{ec::unknown_result, std::string{"a request failed: "} + e.getDescription().cStr()};
    notify();
  }

  [[nodiscard]] bool has_reached(bool all) const { return lost_ || open_ == 0 || (!all && !ready_.empty()); }

  kj::Promise<void> until(bool all) {
    if (has_reached(all)) return kj::READY_NOW;
    auto signal = kj::newPromiseAndFulfiller<void>();
    waiter_ = kj::mv(signal.fulfiller);
    waits_for_all_ = all;
    return kj::mv(signal.promise);
  }

  void notify() {
    if (waiter_ && has_reached(waits_for_all_)) std::exchange(waiter_, nullptr)->fulfill();
  }

  kj::Promise<void> linger() {
    if (Kind::linger == duration{0} || has_reached(true)) return kj::READY_NOW;
    return until(true).exclusiveJoin(caller_->to.after(Kind::linger));
  }

  // Outcomes that nobody asks for must not keep the memory for replies.
  void expire_later() {
    expiry_ =
        caller_->to.after(unclaimed_max)
            .then([this] {
              lost_ = error{ec::unknown_result, "the remaining outcomes were not asked for within 30 s"};
              tasks_.reset();
              ready_.clear();
            })
            .eagerlyEvaluate(nullptr);
  }

  template <class Context>
  void write(Context& context) {
    if (lost_) return refuse(context, *lost_);
    unsigned count = 0;
    size_t bytes = 0, copied_bytes = 0;
    for (; count < ready_.size(); ++count) {
      auto& done = ready_[count].done;
      if (done)
        if (auto checked = Kind::check(*caller_); !checked) done = checked.error();
      const auto size = entry_bytes + (done ? Kind::bytes(*done) : 0);
      if (count > 0 && bytes + size > fetch_bytes_max) break;
      bytes += size;
      copied_bytes += entry_bytes + (done ? Kind::copied_bytes(*done) : 0);
    }
    const auto data = caller_->connection->begin_response([&] {
      context.getResults(capnp::MessageSize{copied_bytes / sizeof(capnp::word) + 8, 1});
    });
    auto out = context.getResults();
    for (auto each : out.initOutcomes(count)) {
      const auto& first = ready_.front();
      each.setIndex(first.index);
      if (first.done)
        Kind::write_outcome(*first.done, each, data);
      else
        wire::write_error(first.done.error(), each.initError());
      ready_.pop_front();
    }
    if (open_ == 0 && ready_.empty()) return;
    out.setRest(kj::heap<handle>(kj::addRef(*this)));
  }

  std::shared_ptr<rpc_caller> caller_;
  std::deque<entry> ready_;
  uint32_t added_ = 0, open_ = 0;
  std::optional<error> lost_;
  bool responding_ = false, waits_for_all_ = false;
  kj::Own<kj::PromiseFulfiller<void>> waiter_;
  std::optional<kj::TaskSet> tasks_;
  kj::Promise<void> expiry_ = nullptr;
};

} // namespace pessoa::node
