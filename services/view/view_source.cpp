#include "services/view/view_source.hpp"

#include "schema/base/crc32c.hpp"
#include "services/connect/runtime/describing_source.hpp"
#include "services/connect/runtime/obstructed_source.hpp"
#include "services/view/reconciliation.hpp"

#include <charconv>

namespace pessoa::view {

namespace {

constexpr const char* time_key = "time";

// The statement's errors need a person, whatever their code.
client::error as_task_error(const client::error& why) {
  if (is_outdated(why)) return connect::unavailable(why.message);
  const bool is_own = why.code == ec::overloaded || why.code == ec::invalid_argument;
  return is_own ? connect::blocked(why.message, why.hint) : why;
}

// open -> claim the output -> read it -> step -> write the difference -> step, write the changes, step, ...
class view_source final : public connect::source,
                          public connect::describing_source,
                          public connect::obstructed_source {
public:
  view_source(stored_view view, std::shared_ptr<view_driver> driver)
      : view_(std::move(view)), driver_(std::move(driver)) {}

  [[nodiscard]] std::string guarantee() const override {
    return "each published state is the statement's answer at a commit";
  }

  result<void> open(const connect::source_task& /*task*/, const connect::positions& committed) override {
    int64_t published_micros = 0;
    if (const auto time = committed.find(time_key); time != committed.end())
      std::from_chars(std::to_address(time->second.begin()), std::to_address(time->second.end()),
                      published_micros);
    // The newest cut is never older than one that a former task has published.
    driver_->renew(published_micros);
    return {};
  }

  result<connect::source_batch> read(size_t bytes, std::chrono::milliseconds /*wait*/) override {
    connect::source_batch batch{.origin = "a step", .topics = {view_.output}, .is_partial = true};
    if (!std::exchange(has_claimed_, true)) return batch;
    if (unsent_.empty()) {
      PESSOA_TRY(const bool has_step, prepare(batch));
      batch.is_partial = !is_reconciled_;
      if (!has_step) return batch;
    }
    while (!unsent_.empty() && batch.bytes < bytes) {
      auto change = unsent_.extract(unsent_.begin());
      batch.add({view_.output.name, {.key = std::move(change.key()), .value = std::move(change.mapped())}});
    }
    batch.caught_up = unsent_.empty();
    batch.is_partial = !is_reconciled_ || !unsent_.empty();
    return batch;
  }

  connect::topic_descriptions take_descriptions() override { return std::exchange(descriptions_, {}); }
  [[nodiscard]] std::optional<client::error> obstacle() const override { return obstacle_; }

private:
  // True: a step has ended, and `unsent_` has its changes.
  result<bool> prepare(connect::source_batch& batch) {
    if (!is_reconciled_ && !published_) {
      if (!reading_) reading_.emplace(read_output(driver_->cluster(), view_.output.name));
      if (!driver_->work_on(*reading_)) return false;
      PESSOA_TRY(published_, reading_->take());
    }
    const auto stepped = driver_->advance();
    if (!stepped) return as_task_error(stepped.error());
    auto& cache = *driver_->cache();
    batch.gauges = {{"lag", cache.reader().lag()}, {"bad_rows", std::ssize(cache.failures())}};
    if (!*stepped) return false;
    obstacle_ = cache.is_held() ? std::optional{describe_hold(cache)} : std::nullopt;
    if (obstacle_) return true;
    report_bad_rows(cache, batch);
    unsent_ = cache.take_changes();
    if (published_) {
      unsent_ = (*std::exchange(published_, std::nullopt)).difference_to(cache);
      is_reconciled_ = true;
      descriptions_[view_.output.name] = {types::encode_description(cache.query().plan->results),
                                          view_.describes_results};
    }
    if (!unsent_.empty()) batch.positions[time_key] = std::to_string(cache.time_micros());
    return true;
  }

  // Each once, for as long as it stays bad.
  void report_bad_rows(const view_cache& cache, connect::source_batch& batch) {
    std::erase_if(reported_, [&cache](const auto& each) { return !cache.failures().contains(each); });
    for (const auto& [failure, weight] : cache.failures())
      if (reported_.insert(failure).second)
        batch.add(
            {.topic = view_.output.name, .record = {}, .refusal = failure.subject + ": " + failure.reason});
  }

  stored_view view_;
  std::shared_ptr<view_driver> driver_;
  bool has_claimed_ = false, is_reconciled_ = false;
  std::optional<routine<published_results>> reading_;
  std::optional<published_results> published_; // until the results are compared with them
  result_changes unsent_;
  connect::topic_descriptions descriptions_;
  std::optional<client::error> obstacle_;
  std::set<sql::row_failure> reported_;
};

} // namespace

connect::definition define_view(const stored_view& view, const std::shared_ptr<view_driver>& driver) {
  connect::definition out{
      .name = view.name,
      .type = std::string{connect::view_type},
      .digest = {{"statement", crc32c(as_bytes(view.statement))}},
      .make_source = [view, driver] { return std::make_unique<view_source>(view, driver); },
      .on_bad_record = view.on_bad_row,
      .replicas = view.output.replicas};
  out.stand_by = [driver]() -> result<bool> {
    const auto stepped = driver->advance();
    if (!stepped) return is_outdated(stepped.error()) ? result<bool>{false} : as_task_error(stepped.error());
    driver->cache()->take_changes();
    return *stepped;
  };
  return out;
}

} // namespace pessoa::view
