#include "services/view/view_reports.hpp"

#include "client/rpc/admin_calls.hpp"
#include "client/rpc/group_calls.hpp"
#include "client/worker/erasure_bound.hpp"
#include "client/worker/remedy.hpp"
#include "services/streams/worker/reporter.hpp"
#include "services/streams/worker/reports_topic.hpp"
#include "services/streams/worker/topic_setup.hpp"
#include "services/view/adoption.hpp"

#include <algorithm>

namespace pessoa::view {

namespace {

using client::result;
using client::routine;

constexpr duration preparation_pause = std::chrono::milliseconds{500},
                   retry_time_max = std::chrono::seconds{10}, bound_interval = std::chrono::seconds{10};

// Reading on cures a bad row, and an input may come back. These need another statement, or other rights.
bool ends_worker(const client::error& why) {
  return std::ranges::contains(std::array{ec::invalid_config, ec::topic_owned, ec::denied, ec::topic_denied,
                                          ec::group_denied, ec::transactional_id_denied},
                               why.code);
}

class view_reports final : public connect::worker_reports, streams::watched_task {
public:
  view_reports(const stored_view& view, const std::shared_ptr<view_driver>& driver, connect::context& worker)
      : view_(view), driver_(driver), worker_(worker), cluster_(worker.cluster),
        reporter_(cluster_, worker.group, view.name, describe_statement(view),
                  {.replicas = view.output.replicas, .log = worker.options.log}) {
    reporter_.findings().tasks[streams::view_name] = this;
  }

  routine<void> prepare() override {
    for (std::string told;;) {
      PESSOA_AWAIT(const auto home, record_topology());
      if (home) reporter_.start(*home);
      if (home) co_return result<void>{};
      if (client::is_permanent(home.error()) && home.error().code != ec::unknown_topic_id)
        co_return home.error();
      if (std::exchange(told, home.error().message) != home.error().message)
        worker_.options.log("waiting: " + told);
      PESSOA_AWAIT_CHECK(cluster_.sleep(preparation_pause));
    }
  }

  result<void> poll(const connect::attempts& progress, bool has_task) override {
    if (!progress.failing()) failing_since_ = cluster_.now();
    is_failing_ = progress.failing();
    stall_ = progress.blockage();
    if (!stall_ && cluster_.now() - failing_since_ >= retry_time_max)
      stall_ = client::with_remedy(ec::timed_out, progress.status.error, "pessoa cluster health");
    const auto causes = has_task && !stall_ ? driver_->causes() : std::nullopt;
    if (std::exchange(causes_, causes) != causes && causes) {
      reporter_.forget_rows(describe_any_hold());
      reporter_.findings().latest_causes = {causes->row, causes->result};
    }
    if (has_task && progress.status.state == "running" && !tidying_) tidying_.emplace(keep_records());
    if (!has_task) tidying_.reset();
    if (tidying_) tidying_->poll();
    reporter_.poll();
    return stall_ && ends_worker(*stall_) ? *stall_ : result<void>{};
  }

  routine<void> finish(std::optional<client::error> failure) override {
    reporter_.note_end(failure);
    return reporter_.finish();
  }

private:
  [[nodiscard]] bool works() const override { return !is_failing_; }
  [[nodiscard]] std::optional<client::error> find_stall() const override { return stall_; }

  static streams::reported_statement describe_statement(const stored_view& view) {
    auto out = streams::reported_statement::of(view.statement, view.recorded_statement);
    out.inputs.insert_range(view.inputs);
    return out;
  }

  routine<client::known_topic> record_topology() {
    streams::topology_record recorded;
    PESSOA_AWAIT_TRY(auto home,
                     streams::open_topology(cluster_, view_.name, view_.output.replicas, recorded));
    if (!recorded.stages.empty() && !recorded.is_view())
      PESSOA_AWAIT_CHECK(adopt_query(worker_, view_, recorded));
    streams::topology_record wanted{.statement = view_.recorded_statement, .types = driver_->types()};
    wanted.read_columns = driver_->read_columns();
    wanted.names[streams::view_name] = {streams::view_definition, 1, {}};
    wanted.stages.push_back({view_.inputs, {view_.output.name}});
    PESSOA_AWAIT_CHECK(worker_.writer.write(home.info.name, recorded.changes_to(wanted)));
    recorded_types_ = wanted.types;
    recorded_columns_ = wanted.read_columns;
    co_return home;
  }

  // While this worker has the task. A topic's first records may settle further types.
  routine<void> keep_records() {
    auto bound_due = cluster_.now();
    for (bool has_former_offsets = true;;) {
      if (cluster_.now() >= bound_due) {
        PESSOA_AWAIT([[maybe_unused]] const auto followed, follow_erasure_bound());
        bound_due = cluster_.now() + bound_interval;
      }
      if (has_former_offsets) {
        PESSOA_AWAIT(const auto dropped, drop_former_offsets());
        has_former_offsets = !dropped && !client::is_permanent(dropped.error());
      }
      if (driver_->types() != recorded_types_ || driver_->read_columns() != recorded_columns_) {
        PESSOA_AWAIT([[maybe_unused]] const auto recorded, record_topology());
      }
      PESSOA_AWAIT_CHECK(cluster_.sleep(preparation_pause));
    }
  }

  // A value that is deleted in an input leaves the results, and the reports that quote a bad row, as soon as it leaves that.
  routine<void> follow_erasure_bound() {
    int64_t bound_ms = max_compaction_lag_default_ms;
    for (const auto& name : view_.inputs) {
      PESSOA_AWAIT_TRY(const auto input, find_topic(cluster_, name));
      if (client::is_compacted(input.info))
        bound_ms = std::min(bound_ms, client::erasure_bound_ms(input.info));
    }
    if (bound_ms == max_compaction_lag_default_ms) co_return result<void>{};
    const std::array derived{streams::reports_topic(view_.name), view_.output.name};
    for (const auto& name : derived) {
      PESSOA_AWAIT_TRY(const auto topic, find_topic(cluster_, name));
      if (client::erasure_bound_ms(topic.info) <= bound_ms) continue;
      const client::topic_change change{name, {}, {{"max.compaction.lag.ms", std::to_string(bound_ms)}}};
      auto altering = cluster_.call<client::topic_info>(
          [change](client::engine& core) { return alter_topic(core, change); });
      PESSOA_AWAIT(const auto altered, std::move(altering));
      if (!altered && unbounded_.insert(name).second)
        worker_.options.log(joined(
            "warning: topic ", name,
            " keeps deleted values longer than the view's inputs do: ", altered.error().message,
            "; run: ", command_for("topic alter", name, "-c", joined("max.compaction.lag.ms=", bound_ms))));
    }
    co_return result<void>{};
  }

  // Those of an earlier statement's inputs would count as lag, and keep their tombstones.
  routine<void> drop_former_offsets() {
    PESSOA_AWAIT_TRY(const auto group, streams::look_at_group(cluster_, view_.name));
    std::set<std::string> topics;
    for (const auto& each : group.offsets)
      if (const auto& topic = each.at.topic; !std::ranges::contains(view_.inputs, topic)
                                             && topic != view_.output.name
                                             && topic != worker_.state_topic.info.name)
        topics.insert(topic);
    for (const auto& topic : topics) {
      auto deleting = cluster_.call<bool>([name = view_.name, topic](client::engine& core) {
        return delete_group_offsets(core, name, topic);
      });
      PESSOA_AWAIT_CHECK(std::move(deleting));
    }
    co_return result<void>{};
  }

  stored_view view_;
  std::shared_ptr<view_driver> driver_; // only for what any thread may ask
  std::string recorded_types_;
  std::set<std::string> recorded_columns_;
  connect::context& worker_;
  client::cluster_access& cluster_;
  streams::reporter reporter_;
  std::set<std::string> unbounded_; // topics that have refused the inputs' erasure bound
  bool is_failing_ = false;
  instant failing_since_ = cluster_.now();
  std::optional<client::error> stall_;
  std::optional<bad_causes> causes_; // that are reported
  std::optional<routine<void>> tidying_;
};

} // namespace

std::unique_ptr<connect::worker_reports> make_view_reports(const stored_view& view,
                                                           const std::shared_ptr<view_driver>& driver,
                                                           connect::context& worker) {
  return std::make_unique<view_reports>(view, driver, worker);
}

} // namespace pessoa::view
