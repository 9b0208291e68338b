#include "services/view/view_driver.hpp"

#include "client/worker/remedy.hpp"
#include "schema/base/joined.hpp"
#include "services/query/column_loss.hpp"
#include "services/query/schema_watch.hpp"

#include <algorithm>

namespace pessoa::view {

namespace {

using namespace std::chrono_literals;

// The clock moves at least so often, and a caller gets its turn.
constexpr duration clock_interval = 100ms, turn_time = 200ms;
constexpr duration silent_wait_max = 1s, wait_report_interval = 30s;
constexpr duration planning_pause = 1s; // the servers of another registry may disagree for a while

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

// The reason is said here, since a task that has lost its place in the group reports nothing more.
result<bool> view_driver::advance() {
  auto stepped = step_or_drop_cache();
  if (!stepped && is_outdated(stepped.error())) setup_.say(stepped.error().message);
  return stepped;
}

result<bool> view_driver::step_or_drop_cache() {
  try {
    auto stepped = work_on_step();
    // An outage says nothing about the saved state.
    if (!stepped && cache_ && !cluster_.closed()) drop_cache();
    return stepped;
  } catch (const sql::query_failure& failure) {
    const auto watch =
        cache_ ? std::dynamic_pointer_cast<query::schema_watch>(cache_->query().decoding.source) : nullptr;
    drop_cache();
    if (!watch || !watch->has_changed()) return failure.why;
    plans_at_ = cluster_.now() + planning_pause;
    return outdated(failure.why.message);
  }
}

void view_driver::save() try {
  step_.reset();
  if (!cache_) return;
  cache_->drop_changes();
  cache_->save();
} catch (const sql::query_failure& failure) {
  setup_.warn("the view's state cannot be saved: " + failure.why.message);
  drop_cache();
}

std::string view_driver::types() const {
  const std::scoped_lock lock{mutex_};
  return types_;
}

std::set<std::string> view_driver::read_columns() const {
  const std::scoped_lock lock{mutex_};
  return setup_.read_columns;
}

std::optional<bad_causes> view_driver::causes() const {
  const std::scoped_lock lock{mutex_};
  return causes_;
}

void view_driver::note_causes() {
  bad_causes found;
  for (const auto& [failure, weight] : cache_->failures())
    if (auto& cause = failure.is_record ? found.row : found.result; cause.empty())
      cause = joined(failure.subject, ": ", failure.reason);
  const std::scoped_lock lock{mutex_};
  causes_ = cache_->is_held() ? std::nullopt : std::optional{std::move(found)};
}

void view_driver::drop_cache() {
  setup_.saved.remove();
  formerly_read_ = records_read();
  step_.reset();
  cache_.reset();
}

result<bool> view_driver::work_on_step() {
  if (!cache_) {
    if (!work_until([this] { return cluster_.now() >= plans_at_; })) return false;
    PESSOA_TRY(auto planned, setup_.plan());
    auto columns = sql::compare_read_columns(*planned.plan, setup_.read_columns);
    PESSOA_CHECK(query::report_column_losses(*planned.plan, columns, {}, {}, setup_.warn));
    PESSOA_CHECK(check_inputs(planned));
    {
      const std::scoped_lock lock{mutex_};
      setup_.read_columns = std::move(columns.to_record);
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
  note_causes();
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

client::error describe_any_hold() {
  return client::with_remedy(
      ec::invalid_record, "the results wait until this row is corrected or deleted",
      "correct or delete the row, change the statement, or leave such rows out with --on-bad-record skip");
}

client::error describe_hold(const view_cache& cache) {
  PESSOA_ASSERT(cache.is_held());
  auto out = describe_any_hold();
  out.message += ": " + describe_failure(cache);
  return out;
}

} // namespace pessoa::view
