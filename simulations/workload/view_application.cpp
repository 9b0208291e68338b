#include "simulations/workload/view_application.hpp"

#include "schema/base/joined.hpp"
#include "services/query/statement_record.hpp"
#include "services/sql/parser/parser.hpp"
#include "services/sql/planner/planner.hpp"
#include "services/view/spill_files.hpp"
#include "services/view/view_source.hpp"
#include "simulations/workload/hosted_connectors.hpp"

#include <algorithm>

namespace pessoa::sim {

namespace {

using line_log = std::function<void(const std::string&)>;

constexpr world_time completion_wait_max = 140 * second;
constexpr int64_t commit_key = -1;
constexpr const char* totals_topic = "totals";
constexpr const char* totals_statement =
    "INSERT INTO totals SELECT branch::bigint AS _key, sum(balance::bigint) AS n FROM accounts GROUP BY 1 "
    "UNION ALL SELECT -1, n::bigint FROM commits";

// The simulator cannot block, so this takes the metadata that is there, and asks for more.
client::result<query::planned_query> plan_totals(const std::shared_ptr<client::engine>& core) {
  PESSOA_TRY(const auto parsed, sql::parse_statement(totals_statement));
  query::planned_query out;
  PESSOA_TRY(out.plan, sql::make_plan(parsed, {.compacted = {"accounts", "commits"}, .is_view = true}));
  for (const auto& source : out.plan->sources) {
    core->loop().post([core, name = source.topic] {
      if (!core->stopped()) core->run(core->topic(name).ignoreResult());
    });
    if (const auto* known = core->metadata().topic(source.topic)) out.topics.push_back(known->info);
  }
  if (out.topics.size() < out.plan->sources.size()) return connect::unavailable("a table is not known yet");
  return out;
}

std::shared_ptr<const connect::definition> define_totals(world& of, client_process& in, sim_disk& disk,
                                                         const line_log& log) {
  view::view_setup setup{.plan = [core = in.core()] { return plan_totals(core); }, .say = log, .warn = log};
  if (chance(of.random().knobs, 50)) setup.memory_bytes = 4 << 10;
  setup.open_disk = std::bind_front(view::make_spill_files, std::ref(disk.env()), worker_hosts::state_dir);
  if (chance(of.random().knobs, 70) && disk.env().create_directories("/saved"))
    setup.saved = {&disk.env(), "/saved/view", totals_statement, 1};
  const view::stored_view stored{"sql-totals",
                                 {"accounts", "commits"},
                                 {totals_topic,
                                  2,
                                  std::nullopt,
                                  {{"cleanup.policy", "compact"},
                                   {"segment.ms", "200"},
                                   {"min.cleanable.dirty.ratio", "0.01"},
                                   {"message.timestamp.after.max.ms", std::to_string(INT64_MAX)}}},
                                 totals_statement,
                                 query::record_of_statement(totals_statement, {})};
  auto out = std::make_shared<connect::definition>(define_view(
      stored, std::make_shared<view::view_driver>(in.core(), in.config(), std::move(setup), nullptr)));
  // A standby that lags is in the middle of an old step when it takes over.
  if (chance(of.random().knobs, 50))
    out->stand_by = [&of, advance = out->stand_by, lags = false]() mutable -> client::result<bool> {
      if (lags && !chance(of.random().workload, 10)) return false;
      auto is_current = advance();
      lags = lags || (is_current && *is_current);
      return is_current;
    };
  return out;
}

client::client_config reading_committed(client::client_config config) {
  config.read_committed = true;
  config.reset = client::offset_reset::none;
  config.partition_fetch_bytes_max = config.fetch_ahead_bytes_max = 256;
  return config;
}

} // namespace

class view_application::reader final : public hosted_worker {
public:
  // A slow one reads the whole topic for each step, so that compaction overtakes it.
  reader(view_application& of, client_process& in, bool is_slow)
      : of_(of), is_slow_(is_slow), cluster_(in.core(), reading_committed(in.config())), life_(live()) {}

  std::optional<client::result<void>> step() override {
    cluster_.begin_step();
    if (is_stopped_) return client::result<void>{};
    return life_.poll() ? std::optional{life_.take()} : std::nullopt;
  }
  void stop() override { is_stopped_ = true; }

private:
  client::routine<void> live() {
    for (;;) {
      PESSOA_AWAIT([[maybe_unused]] const auto ended, follow());
      PESSOA_AWAIT_CHECK(cluster_.sleep(std::chrono::milliseconds{100}));
    }
  }

  client::routine<void> follow() {
    PESSOA_AWAIT_TRY(const auto topic, find_topic(cluster_, totals_topic));
    std::map<int64_t, int64_t> results;
    const view::step_reader::visitor note = [this, &results](size_t /*input*/,
                                                             const client::received& record) {
      if (is_slow_ && chance(of_.world_.random().workload, 80)) return false;
      const auto key = std::stoll(std::string{record.key.value_or("")});
      results.erase(key);
      if (const auto row = record.value)
        results[key] = std::stoll(std::string{row->substr(row->find_first_of("-0123456789"))});
      return true;
    };
    for (view::step_reader steps{cluster_, {topic.info}, note};;) {
      const auto commit_before = of_.shown_commit_;
      PESSOA_AWAIT_CHECK(steps.read_step());
      of_.check(results, commit_before);
      if (is_slow_) co_return client::result<void>{};
    }
  }

  view_application& of_;
  bool is_slow_;
  client::cluster_access cluster_;
  bool is_stopped_ = false;
  client::routine<void> life_;
};

void view_application::check(std::map<int64_t, int64_t> results, int64_t commit_before) {
  const auto shown = results.extract(commit_key);
  const auto commit = shown ? shown.mapped() : 0;
  if (commit < commit_before)
    return world_.fail(exact, joined("the view has gone back from commit ", commit_before, " to ", commit));
  if (results != bank_.totals_at(commit))
    return world_.fail(exact, joined("the view's totals are not those of commit ", commit));
  shown_commit_ = std::max(shown_commit_, commit);
}

void view_application::start() {
  const auto launch_source = [this](client_process& in, sim_disk& /*disk*/, const line_log& log) {
    return host_connectors(world_, in, {bank_.definition()}, log);
  };
  const auto launch_view = [this](client_process& in, sim_disk& disk, const line_log& log) {
    return host_connectors(world_, in, {define_totals(world_, in, disk, log)}, log);
  };
  auto& sources = hosts_.emplace_back(world_, settings_, 3,
                                      worker_kind{"bank worker", "10.0.12.", complete, launch_source});
  if (chance(world_.random().knobs, 70)) sources.calm();
  hosts_.emplace_back(world_, settings_, worker_count_,
                      worker_kind{"view worker", "10.0.13.", complete, launch_view});
  for (const bool is_slow : {false, true}) {
    const auto launch_reader = [this, is_slow](client_process& in, sim_disk& /*disk*/,
                                               const line_log& /*log*/) {
      return std::make_unique<reader>(*this, in, is_slow);
    };
    hosts_
        .emplace_back(world_, settings_, 1,
                      worker_kind{is_slow ? "slow view reader" : "view reader",
                                  is_slow ? "10.0.15." : "10.0.14.", complete, launch_reader})
        .calm();
  }
}

void view_application::stop() {
  bank_.close();
  await_completion(world_.now() + completion_wait_max);
}

void view_application::await_completion(world_time deadline) {
  std::ranges::for_each(hosts_, has_caught_up() ? &worker_hosts::stop : &worker_hosts::calm);
  if (hosts_.empty() || has_caught_up()) return;
  if (world_.now() > deadline)
    return world_.fail(complete,
                       joined("the view shows commit ", shown_commit_, " of ", bank_.last_commit()));
  world_.time().after(200 * millisecond, [this, deadline, alive = std::weak_ptr{alive_}] {
    if (!alive.expired()) await_completion(deadline);
  });
}

std::optional<std::string> view_application::open() const {
  if (!has_caught_up()) return "the view has not reached the last commit";
  if (!std::ranges::all_of(hosts_, &worker_hosts::stopped)) return "the workers of the view have not stopped";
  return std::nullopt;
}

} // namespace pessoa::sim
