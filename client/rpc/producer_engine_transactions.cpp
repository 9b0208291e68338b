// The records of a transaction: which are accepted, under which identity, and whether all were stored.
#include "client/rpc/producer_engine.hpp"

#include <algorithm>

namespace pessoa::client {

// -- any thread ---

void producer_engine::fail_transaction(const error& why) {
  if (config_.transactional_id.empty()) return;
  const std::lock_guard lock{error_mutex_};
  if (accepting_.exchange(false)) transaction_failure_ = why;
}

std::optional<error> producer_engine::transaction_failure() {
  const std::lock_guard lock{error_mutex_};
  return transaction_failure_;
}

error producer_engine::outside_transaction() {
  const auto failure = transaction_failure();
  if (!failure)
    return {ec::invalid_transaction_state, "a transactional producer sends only after begin_transaction()"};
  error why{ec::transaction_aborted, "the transaction has failed: " + failure->message};
  why.hint = "call abort_transaction(), and repeat it in a new transaction";
  return why;
}

// -- the loop ---

void producer_engine::open_transaction(const producer_identity& as) {
  transaction_ = as;
  transaction_began_ = cluster_->now();
  transaction_has_batches_ = false;
  const std::lock_guard lock{error_mutex_};
  accepting_ = true;
}

bool producer_engine::has_open_transaction(const topic_partition& at, instant since) {
  if (!transaction_ || transaction_began_ > since) return false;
  return std::ranges::any_of(all_sinks(), [&at](const sink_ptr& sink) {
    const auto topic = sink->topic.lock();
    return !sink->ids.empty() && sink->index == at.partition && topic && topic->name == at.topic;
  });
}

// A partition that asks for the second time has lost a batch.
void producer_engine::join_transaction(const sink_ptr& sink) {
  PESSOA_ASSERT(transaction_.has_value(), sink->index);
  partition_queue::actions actions;
  if (sink->ids.insert(transaction_->producer.value()).second) {
    transaction_has_batches_ = true;
    const std::lock_guard lock{sink->mutex};
    sink->queue.set_identity(transaction_->producer, transaction_->epoch, true);
  } else {
    const std::lock_guard lock{sink->mutex};
    actions = sink->queue.abort({ec::transaction_aborted, "an earlier record of the transaction has failed"});
  }
  carry_out(sink, std::move(actions), nullptr);
  wake(sink);
}

kj::Promise<void> producer_engine::flush_transaction() {
  accepting_ = false;
  unflushed_ = flush();
  auto pair = kj::newPromiseAndFulfiller<void>();
  flushed_ = kj::mv(pair.fulfiller);
  check_flushed();
  return kj::mv(pair.promise);
}

void producer_engine::check_flushed() {
  if (flushed_.get() == nullptr || !(closed_ || all_told(unflushed_) || transaction_failure())) return;
  unflushed_.clear();
  flushed_->fulfill();
  flushed_ = nullptr;
}

void producer_engine::close_transaction(const error& why) {
  accepting_ = false;
  transaction_.reset();
  for (const auto& sink : all_sinks()) {
    partition_queue::actions actions;
    {
      const std::lock_guard lock{sink->mutex};
      if (sink->ids.empty() && sink->queue.empty()) continue;
      actions = sink->queue.abort(why);
      sink->queue.reset();
    }
    sink->ids.clear();
    carry_out(sink, std::move(actions), nullptr);
  }
  const std::lock_guard lock{error_mutex_};
  first_error_.reset();
  transaction_failure_.reset();
}

} // namespace pessoa::client
