#include "services/view/view_source.hpp"

#include "client/worker/remedy.hpp"
#include "schema/base/crc32c.hpp"
#include "schema/base/joined.hpp"
#include "schema/key_generation.hpp"
#include "services/connect/runtime/describing_source.hpp"
#include "services/connect/runtime/obstructed_source.hpp"
#include "services/connect/runtime/reading_source.hpp"
#include "services/sql/operators/view_result.hpp"
#include "services/streams/status/count_series.hpp"
#include "services/streams/worker/topology_record.hpp"
#include "services/view/bad_row_log.hpp"
#include "services/view/reconciliation.hpp"
#include "services/view/view_reports.hpp"

#include <charconv>

namespace pessoa::view {

namespace {

constexpr const char* time_key = "time";
constexpr const char* key_form_key = "key-form";
// A step without results costs a transaction only so often.
constexpr duration offsets_interval = std::chrono::milliseconds{200};

// The statement's errors need a person, whatever their code.
client::error as_task_error(const client::error& why) {
  if (is_outdated(why)) return connect::unavailable(why.message);
  const bool is_own = why.code == ec::overloaded || why.code == ec::invalid_argument;
  return is_own ? connect::blocked(why.message, why.hint) : why;
}

client::record make_record(std::string_view key, std::optional<std::string_view> encoded) {
  client::record out{.key = std::string{key}};
  if (!encoded) return out;
  const auto [value, json_nulls] = sql::view_result::decode(*encoded);
  out.value = value;
  if (!json_nulls.empty()) out.headers.push_back({captured_row::json_nulls_header, std::string{json_nulls}});
  return out;
}

// A checksum of all that decides how a row's key is spelt. It begins with `~` if it covers more than that.
std::string describe_key_form(const stored_view& view, const types::record_description& results) {
  if (!results.key)
    return joined('~', crc32c(as_bytes(view.recorded_statement + types::encode_description(results))));
  std::string form;
  for (const auto& member : *results.key) {
    const auto* column = results.find(member.column);
    form += joined(member.name, ' ', column != nullptr ? types::to_string(column->type) : "", '\n');
  }
  return std::to_string(crc32c(as_bytes(form)));
}

// open -> claim the output -> step -> read the output -> write the difference -> step, write the changes, step, ...
class view_source final : public connect::source,
                          public connect::describing_source,
                          public connect::obstructed_source,
                          public connect::reading_source {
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
    bad_rows_ = bad_row_log{committed};
    if (const auto form = committed.find(key_form_key); form != committed.end()) key_form_ = form->second;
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
  std::vector<client::group_position> take_offsets() override { return std::exchange(offsets_, {}); }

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
      auto record = make_record(key, value);
      if (generation_ > 0)
        record.headers.push_back({key_generation::number_header, std::to_string(generation_)});
      if (is_rekeying_ && !value) record.headers.push_back({key_generation::former_header, "true"});
      batch.add({view_.output.name, std::move(record)});
      return batch.bytes < bytes;
    });
    is_publishing_ = !batch.caught_up;
    if (!batch.records.empty()) batch.positions[time_key] = std::to_string(cache.time_micros());
    if (!batch.caught_up) return {};
    is_rekeying_ = false;
    if (auto form = std::exchange(next_key_form_, std::nullopt); form && *form != key_form_)
      batch.positions[key_form_key] = key_form_ = std::move(*form);
    note_offsets(cache, !batch.positions.empty());
    return {};
  }

  // Those that have changed. Each has the counts, as the offsets of a stream application's task do.
  void note_offsets(view_cache& cache, bool has_changes) {
    const auto now = driver_->cluster().now();
    if (!has_changes && now < offsets_due_) return;
    std::string metadata;
    streams::count_series{streams::view_name, bad_rows_.counts()}.append_to(metadata);
    const bool has_new_counts = std::exchange(metadata_, metadata) != metadata;
    for (auto& each : cache.reader().positions()) {
      const auto [at, is_new] = committed_.try_emplace(each.at);
      if (std::exchange(at->second, each.offset) == each.offset && !is_new && !has_new_counts) continue;
      each.metadata = metadata;
      offsets_.push_back(std::move(each));
      offsets_due_ = now + offsets_interval;
    }
  }

  [[nodiscard]] std::optional<client::error> find_stall() const {
    const auto& awaited = driver_->cluster().lasting_trouble();
    if (awaited.empty()) return std::nullopt;
    return client::with_remedy(ec::timed_out, "the input cannot be read: " + awaited,
                               "pessoa cluster health");
  }

  result<void> take_step(connect::source_batch& batch) {
    if (watching_ && watching_->poll())
      return connect::unavailable("topic " + view_.output.name
                                  + " has lost results, so they are written again");
    const auto stepped = driver_->advance();
    if (!stepped) return as_task_error(stepped.error());
    if (driver_->cache() == nullptr) return {};
    auto& cache = *driver_->cache();
    batch.gauges = {{lag_gauge, cache.reader().lag()},
                    {records_read_gauge, static_cast<int64_t>(driver_->records_read())}};
    if (!*stepped) {
      if (!cache.is_held()) obstacle_ = find_stall();
      return {};
    }
    obstacle_ = cache.is_held() ? std::optional{describe_hold(cache)} : std::nullopt;
    if (obstacle_) return {};
    bad_rows_.report(cache.failures(), view_.output.name, batch);
    batch.gauges[missing_rows_gauge] = static_cast<int64_t>(bad_rows_.counts().missing_rows);
    batch.gauges[withdrawn_gauge] = static_cast<int64_t>(bad_rows_.counts().withdrawn_results);
    batch.gauges[missing_results_gauge] = static_cast<int64_t>(bad_rows_.counts().missing_results);
    is_publishing_ = watching_.has_value();
    if (is_publishing_) return {};
    cache.reader().pause();
    comparison_.emplace(cache, driver_->cluster(), view_.output.name);
    return {};
  }

  // A sink may take a former key and a new one for one row, and gets their records in any order. So it must be told.
  void plan_difference(view_cache& cache, published_results& published) {
    const auto form = next_key_form_.emplace(describe_key_form(view_, cache.query().plan->results));
    const auto keys = published.count_keys(cache);
    const bool is_certain = !key_form_.empty() && !(form.starts_with('~') && key_form_.starts_with('~'));
    is_rekeying_ = keys.of_former_generations > 0
                   || (form != key_form_ && keys.without_result > (is_certain ? 0 : keys.all / 2));
    generation_ = published.generation() + (is_rekeying_ ? 1 : 0);
    published.find_difference(cache, is_rekeying_);
  }

  result<void> compare() {
    if (!driver_->work_on(comparison_->reading)) return {};
    auto& cache = *driver_->cache();
    const auto start = comparison_->reading.take();
    if (start) plan_difference(cache, comparison_->published);
    comparison_.reset();
    PESSOA_CHECK(start);
    watching_.emplace(await_output_loss(driver_->cluster(), view_.output.name, *start));
    descriptions_[view_.output.name] = {types::encode_description(cache.query().plan->results),
                                        view_.describes_results};
    is_publishing_ = true;
    return {};
  }

  stored_view view_;
  std::shared_ptr<view_driver> driver_;
  bool has_claimed_ = false, is_publishing_ = false;
  // -- see schema/key_generation.hpp ---
  int64_t generation_ = 0;
  bool is_rekeying_ = false;
  std::string key_form_;                     // of the last whole publication; empty: unknown
  std::optional<std::string> next_key_form_; // of the first one of this task, until it is whole
  std::optional<comparison> comparison_;
  std::optional<routine<void>> watching_; // once the output is compared
  connect::topic_descriptions descriptions_;
  std::optional<client::error> obstacle_;
  bad_row_log bad_rows_;
  std::vector<client::group_position> offsets_;
  std::map<client::topic_partition, int64_t> committed_;
  std::string metadata_; // of those
  instant offsets_due_{};
};

} // namespace

connect::definition define_view(const stored_view& view, const std::shared_ptr<view_driver>& driver) {
  connect::definition out{
      .name = view.name,
      .type = std::string{connect::view_type},
      .digest = {{"statement", crc32c(as_bytes(view.recorded_statement))},
                 {"on_bad_record", static_cast<uint32_t>(view.on_bad_row)}},
      .make_source = [view, driver] { return std::make_unique<view_source>(view, driver); },
      .on_bad_record = view.on_bad_row,
      .replicas = view.output.replicas};
  out.make_reports = std::bind_front(make_view_reports, view, driver);
  out.stand_by = [driver]() -> result<bool> {
    if (auto* cache = driver->cache()) cache->drop_changes();
    const auto stepped = driver->advance();
    if (!stepped && !is_outdated(stepped.error())) return as_task_error(stepped.error());
    if (!stepped) return false;
    if (*stepped && driver->cache()->is_held()) return describe_hold(*driver->cache());
    return *stepped;
  };
  return out;
}

} // namespace pessoa::view
