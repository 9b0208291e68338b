#include "python/native/handover.hpp"

namespace pessoa::python {

void handover::offer(request offered) {
  std::unique_lock lock{mutex_};
  if (closed_) return;
  request_ = std::move(offered);
  waiting_ = true;
  announce();
  resumed_.wait(lock, [this] { return !waiting_; });
}

future handover::arrival() {
  const std::lock_guard lock{mutex_};
  announce();
  const auto next = arrival_ = std::make_shared<promised<void>>();
  if (request_ || closed_) announce();
  return {next};
}

std::optional<handover::request> handover::take() {
  const std::lock_guard lock{mutex_};
  return std::exchange(request_, std::nullopt);
}

void handover::resume() {
  const std::lock_guard lock{mutex_};
  waiting_ = false;
  resumed_.notify_one();
}

void handover::close() {
  const std::lock_guard lock{mutex_};
  closed_ = true;
  waiting_ = false;
  request_.reset();
  announce();
  resumed_.notify_one();
}

void handover::announce() {
  if (const auto awaited = std::exchange(arrival_, nullptr)) awaited->set({});
}

} // namespace pessoa::python
