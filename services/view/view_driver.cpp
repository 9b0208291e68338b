#include "services/view/view_driver.hpp"

#include "client/worker/remedy.hpp"
#include "schema/base/joined.hpp"

#include <algorithm>

namespace pessoa::view {

namespace {

using namespace std::chrono_literals;

// The clock moves at least so often, and a caller gets its turn.
constexpr duration clock_interval = 100ms, turn_time = 200ms;
constexpr duration silent_wait_max = 1s, wait_report_interval = 30s;

client::client_config config_for_reading(client::client_config config, size_t memory_bytes) {
  config.group.clear();
  config.read_committed = true;
  config.reset = client::offset_reset::none;
  config.fetch_ahead_bytes_max = std::clamp<size_t>(memory_bytes / 32, 1 << 20, 16 << 20);
  return config;
}

} // namespace

view_driver::view_driver(const std::shared_ptr<client::engine>& core, const client::client_config& config,
                         view_setup setup, waiter wait)
    : setup_(std::move(setup)), wait_(std::move(wait)),
      cluster_(core, config_for_reading(config, setup_.memory_bytes)) {}

bool view_driver::work_until(const std::function<bool()>& is_done) {
  for (const auto until = cluster_.now() + turn_time;; wait_(cluster_)) {
    cluster_.begin_step();
    if (is_done()) return true;
    if (const auto trouble = cluster_.take_trouble()) setup_.say("waiting: " + *trouble);
    if (!wait_ || cluster_.now() >= until) return false;
    cluster_.step_within(until - cluster_.now());
  }
}

result<bool> view_driver::advance() {
  try {
    auto stepped = work_on_step();
    if (!stepped) drop_cache();
    return stepped;
  } catch (const sql::query_failure& failure) {
    drop_cache();
    return failure.why;
  }
}

std::string view_driver::types() const {
  const std::scoped_lock lock{types_mutex_};
  return types_;
}

void view_driver::drop_cache() {
  formerly_read_ = records_read();
  step_.reset();
  cache_.reset();
}

result<bool> view_driver::work_on_step() {
  if (!cache_) {
    PESSOA_TRY(auto planned, setup_.plan());
    PESSOA_CHECK(check_inputs(planned));
    {
      const std::scoped_lock lock{types_mutex_};
      types_ = sql::type_record{.samples = planned.plan->samples}.encode();
    }
    cache_ = std::make_unique<view_cache>(cluster_, setup_, std::move(planned));
    needs_whole_step_ = true;
  }
  if (!step_)
    step_.emplace(std::exchange(needs_whole_step_, false) ? cache_->step(earliest_micros_)
                                                          : cache_->follow(clock_interval));
  if (!work_on(*step_)) {
    explain_wait();
    if (!cache_->reader().awaited().empty()) cache_->purge_if_due();
    return false;
  }
  const auto stepped = step_->take();
  step_.reset();
  explain_at_.reset();
  PESSOA_CHECK(stepped);
  return true;
}

// A step can be given up at any point, since the next one reads on.
void view_driver::renew(int64_t earliest_micros) {
  step_.reset();
  if (cache_) cache_->drop_changes();
  needs_whole_step_ = true;
  earliest_micros_ = std::max(earliest_micros_, earliest_micros);
}

void view_driver::explain_wait() {
  const auto& awaited = cache_->reader().awaited();
  if (awaited.empty()) return;
  if (!explain_at_) explain_at_ = cluster_.now() + silent_wait_max;
  if (cluster_.now() < *explain_at_) return;
  explain_at_ = cluster_.now() + wait_report_interval;
  setup_.say("waiting: " + awaited);
}

std::string describe_failure(const view_cache& cache) {
  const auto& first = cache.failures().begin()->first;
  return joined(first.subject, ": ", first.reason);
}

client::error describe_hold(const view_cache& cache) {
  PESSOA_ASSERT(cache.is_held());
  return client::with_remedy(ec::invalid_record,
                             "the results wait until this row is corrected or deleted: "
                                 + describe_failure(cache),
                             "or change the statement, or leave such rows out with --on-bad-record skip");
}

} // namespace pessoa::view
