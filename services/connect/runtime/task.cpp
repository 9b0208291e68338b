#include "services/connect/runtime/task.hpp"

namespace pessoa::connect {

namespace {

// A node that is behind may not know the id of a new topic.
bool needs_a_person(const error& e) {
  return e.code == ec::offset_out_of_range || (is_permanent(e) && e.code != ec::unknown_topic_id);
}

} // namespace

duration attempts::failed(const error& why) {
  auto& cluster = context_.cluster;
  blockage_ = needs_a_person(why) ? std::optional{why} : std::nullopt;
  const auto* state = blockage_ ? "blocked" : "retrying";
  const bool is_new = status.state != state || (blockage_ && status.error != why.message);
  status = {state,
            false,
            why.message,
            blockage_ ? context_.options.with_path(why.hint) : "",
            cluster.core()->wall().value(),
            status.gauges};
  const bool is_told_at_exit = blockage_ && context_.options.ends_when_caught_up;
  if (!is_told_at_exit && (is_new || cluster.now() - logged_at_ >= std::chrono::minutes{1})) {
    logged_at_ = cluster.now();
    context_.options.log(subject_ + " is " + state + ": " + why.message
                         + (status.remedy.empty() ? "" : "; " + status.remedy));
  }
  ++context_.totals.failures;
  return context_.options.backoff.pause(++failures_, cluster.core()->random());
}

void attempts::succeeded() {
  if (std::exchange(failures_, 0) > 0) context_.options.log(subject_ + " has recovered");
  status.state = "running";
  blockage_.reset();
}

routine<void> task::live() {
  for (;;) {
    PESSOA_AWAIT(const auto ended, serve());
    is_open_ = false;
    if (ended) co_return ended;
    if (needs_a_person(ended.error()) && !closing_) PESSOA_AWAIT_CHECK(measure());
    const auto pause = attempts_.failed(ended.error());
    if (closing_) co_return result<void>{};
    PESSOA_AWAIT_CHECK(context_.cluster.sleep(pause));
    for (uint32_t round = 1; stopped_at_bad_record_; ++round) {
      PESSOA_AWAIT_CHECK(
          context_.cluster.sleep(context_.options.backoff.pause(round, context_.cluster.core()->random())));
      PESSOA_AWAIT_CHECK(measure());
    }
  }
}

} // namespace pessoa::connect
