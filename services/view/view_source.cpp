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

// open -> claim the output -> step -> read the output -> write the difference -> step, write the changes, step, ...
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
    try {
      PESSOA_CHECK(fill(batch, bytes));
    } catch (const sql::query_failure& failure) {
      comparison_.reset();
      driver_->drop_cache();
      return as_task_error(failure.why);
    }
    batch.is_partial = !watching_ || is_publishing_;
    return batch;
  }

  connect::topic_descriptions take_descriptions() override { return std::exchange(descriptions_, {}); }
  [[nodiscard]] std::optional<client::error> obstacle() const override { return obstacle_; }

private:
  struct comparison {
    comparison(view_cache& cache, client::cluster_access& cluster, const std::string& topic)
        : published(cache.tables(), cache.result_memory()), reading(read_output(cluster, topic, published)) {}
    published_results published;
    routine<topic_start> reading;
  };

  result<void> fill(connect::source_batch& batch, size_t bytes) {
    if (!is_publishing_ && !comparison_) PESSOA_CHECK(take_step(batch));
    if (comparison_) PESSOA_CHECK(compare());
    if (!is_publishing_) return {};
    auto& cache = *driver_->cache();
    batch.caught_up = cache.take_changes([&](std::string_view key, std::optional<std::string_view> value) {
      batch.add({view_.output.name, {.key = std::string{key}, .value = value.transform([](auto text) {
                                       return std::string{text};
                                     })}});
      return batch.bytes < bytes;
    });
    is_publishing_ = !batch.caught_up;
    if (!batch.records.empty()) batch.positions[time_key] = std::to_string(cache.time_micros());
    return {};
  }

  result<void> take_step(connect::source_batch& batch) {
    if (watching_ && watching_->poll())
      return connect::unavailable("topic " + view_.output.name
                                  + " has lost results, so they are written again");
    const auto stepped = driver_->advance();
    if (!stepped) return as_task_error(stepped.error());
    auto& cache = *driver_->cache();
    batch.gauges = {{"lag", cache.reader().lag()}, {"bad_rows", std::ssize(cache.failures())}};
    if (!*stepped) return {};
    obstacle_ = cache.is_held() ? std::optional{describe_hold(cache)} : std::nullopt;
    if (obstacle_) return {};
    report_bad_rows(cache, batch);
    is_publishing_ = watching_.has_value();
    if (is_publishing_) return {};
    cache.reader().pause();
    comparison_.emplace(cache, driver_->cluster(), view_.output.name);
    return {};
  }

  result<void> compare() {
    if (!driver_->work_on(comparison_->reading)) return {};
    auto& cache = *driver_->cache();
    const auto start = comparison_->reading.take();
    if (start) comparison_->published.find_difference(cache);
    comparison_.reset();
    PESSOA_CHECK(start);
    watching_.emplace(await_output_loss(driver_->cluster(), view_.output.name, *start));
    descriptions_[view_.output.name] = {types::encode_description(cache.query().plan->results),
                                        view_.describes_results};
    is_publishing_ = true;
    return {};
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
  bool has_claimed_ = false, is_publishing_ = false;
  std::optional<comparison> comparison_;
  std::optional<routine<void>> watching_; // once the output is compared
  connect::topic_descriptions descriptions_;
  std::optional<client::error> obstacle_;
  std::set<sql::row_failure> reported_;
};

} // namespace

connect::definition define_view(const stored_view& view, const std::shared_ptr<view_driver>& driver) {
  connect::definition out{
      .name = view.name,
      .type = std::string{connect::view_type},
      .digest = {{"statement", crc32c(as_bytes(view.statement))},
                 {"on_bad_record", static_cast<uint32_t>(view.on_bad_row)}},
      .make_source = [view, driver] { return std::make_unique<view_source>(view, driver); },
      .on_bad_record = view.on_bad_row,
      .replicas = view.output.replicas};
  out.stand_by = [driver]() -> result<bool> {
    if (auto* cache = driver->cache()) cache->drop_changes();
    const auto stepped = driver->advance();
    if (!stepped) return is_outdated(stepped.error()) ? result<bool>{false} : as_task_error(stepped.error());
    if (*stepped && driver->cache()->is_held()) return describe_hold(*driver->cache());
    return *stepped;
  };
  return out;
}

} // namespace pessoa::view
