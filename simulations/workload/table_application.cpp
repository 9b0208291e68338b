#include "simulations/workload/table_application.hpp"

#include "client/rpc/consumer_engine.hpp"
#include "schema/base/joined.hpp"
#include "schema/probes.hpp"
#include "simulations/workload/table_input.hpp"
#include "simulations/workload/table_output.hpp"
#include "simulations/workload/table_worker.hpp"

#include <algorithm>
#include <functional>
#include <utility>

namespace pessoa::sim {

namespace {

constexpr uint64_t table_salt = 0x6f7264657273;
constexpr world_time equality_wait_max = 140 * second, equality_span = 2 * second;
// A tombstone of the orders stays for two to three seconds: until its segment is closed, and then for delete.retention.ms.
constexpr world_time outage_min = 3 * second, outage_max = 7 * second;

std::map<std::string, std::string> for_table_input(std::map<std::string, std::string> given) {
  given.insert_or_assign("delivery.timeout.ms", "3600000");
  given.insert_or_assign("enable.idempotence", "true");
  given.insert_or_assign("acks", "all");
  given.insert_or_assign("isolation.level", "read_committed");
  for (const auto* slowing : {"fetch.min.bytes", "fetch.max.bytes", "max.partition.fetch.bytes"})
    given.erase(slowing);
  return given;
}

} // namespace

class table_application::session {
public:
  explicit session(table_application& of)
      : of_(of), world_(of.world_), random_(world_.seed() ^ table_salt),
        process_(world_, world_.add_machine("10.0.10.100"), "table input",
                 for_table_input(of.settings_("table input"))),
        input_(std::in_place, process_, random_, of.partitions_),
        deployment_{{}, random_, [this](const client::received& record) { note_read(record); }} {
    process_.connect([this] {
      input_->start();
      assign();
    });
    auto launch = [this](client_process& in, sim_disk& disk, std::function<void(const std::string&)> log) {
      return launch_table_worker(deployment_, in, disk, std::move(log));
    };
    workers_.emplace(world_, of.settings_, of.worker_count_,
                     worker_kind{"table worker", "10.0.10.", keep_running, launch});
    if (chance(random_, 75)) outage_at_ = world_.now() + between(random_, of.span_ / 4, of.span_ * 3 / 4);
  }
  session(const session&) = delete;
  session& operator=(const session&) = delete;

  ~session() {
    workers_.reset();
    process_.end();
    process_.loop().enter([this] {
      input_.reset();
      reader_.reset();
    });
  }

  void stop() {
    input_->stop();
    workers_->calm();
    outage_at_.reset();
    deadline_ = world_.now() + equality_wait_max;
  }

  [[nodiscard]] std::optional<std::string> open() const {
    if (!is_judged_)
      return "the query over tables has not settled: " + difference().value_or("it is equal now");
    if (!workers_->stopped()) return "the table workers have not stopped";
    return std::nullopt;
  }

  [[nodiscard]] bool has_changed_statement() const { return deployment_.query.statement > 0; }

private:
  void assign() {
    auto found = [this](const client::result<client::known_topic>& topic) {
      if (!topic) return process_.after(100 * millisecond, [this] { assign(); });
      process_.core()->follow(order_result_topic);
      std::vector<std::pair<client::topic_partition, topic_id>> all;
      for (const auto& partition : topic->info.partitions)
        all.emplace_back(client::topic_partition{order_result_topic, partition.index}, topic->id);
      reader_ = std::make_shared<client::consumer_engine>(process_.core(), process_.config());
      process_.core()->add(reader_);
      reader_->assign(all);
      look();
    };
    process_.run(process_.core()->topic(order_result_topic).then(std::move(found)));
  }

  void look() {
    for (auto got = reader_->take(); got && !got->empty(); got = reader_->take())
      for (const auto& record : *got) {
        ++of_.results_read_;
        if (const auto broken = output_.take(std::string{record.key.value_or("")}, record.value))
          return world_.fail(broken->check, broken->why);
      }
    of_.changes_stored_ = input_->acknowledged();
    if (outage_at_ && world_.now() >= *outage_at_) begin_outage();
    if (deadline_ && !is_judged_) judge();
    process_.after(200 * millisecond, [this] { look(); });
  }

  void begin_outage() {
    outage_at_.reset();
    const auto span = between(random_, outage_min, outage_max);
    const bool changes_statement = chance(random_, 30);
    const bool changes_release = !changes_statement && chance(random_, 40);
    deployment_.outage_until = world_.now() + span;
    deployment_.outage_kills = changes_statement || changes_release || chance(random_, 50);
    deployment_.query.statement += changes_statement ? 1 : 0;
    deployment_.query.release += changes_release ? 1 : 0;
    world_.say_fault(joined("all table workers are ", deployment_.outage_kills ? "killed" : "told to stop",
                            ", and stay away for ", span / millisecond, " ms",
                            changes_statement ? "; the statement changes" : "",
                            changes_release ? "; the function of group_by changes" : ""));
  }

  // -- the end ---

  [[nodiscard]] std::optional<std::string> difference() const {
    if (!input_->is_complete()) return "a change of the orders is not acknowledged";
    return output_.difference(expected_order_results(deployment_.query, input_->orders()));
  }

  // The results may be equal for a moment while changes are still on their way, so they must stay equal for a while.
  void judge() {
    if (const auto differs = difference()) {
      equal_since_.reset();
      if (world_.now() > *deadline_) world_.fail(exact, *differs);
      return;
    }
    if (!equal_since_) equal_since_ = world_.now();
    if (world_.now() < *equal_since_ + equality_span) return;
    is_judged_ = true;
    workers_->stop();
    if (deployment_.query.statement == 0 && has_missed_a_deletion()) PESSOA_PROBE("table_deletion_missed");
  }

  void note_read(const client::received& record) {
    auto& last = last_read_[std::stoll(std::string{record.key.value_or("")})];
    if (record.offset >= last.first) last = {record.offset, amount_of(record.value)};
  }

  // A row has left the results, although no task has read its tombstone. Only a reread can do that.
  [[nodiscard]] bool has_missed_a_deletion() const {
    return std::any_of(last_read_.begin(), last_read_.end(), [this](const auto& entry) {
      const auto& amount = entry.second.second;
      return amount && output_.has_shown(*amount) && !input_->orders().contains(entry.first);
    });
  }

  table_application& of_;
  world& world_;
  seeded_random random_;
  client_process process_;
  std::optional<table_input> input_;
  table_deployment deployment_;
  std::optional<worker_hosts> workers_;
  std::shared_ptr<client::consumer_engine> reader_;
  table_output output_;
  // By row, the offset and the amount of the newest record that any task has read.
  std::map<int64_t, std::pair<int64_t, std::optional<int64_t>>> last_read_;
  std::optional<world_time> outage_at_, deadline_, equal_since_;
  bool is_judged_ = false;
};

table_application::table_application(world& of, client_settings_source settings, int32_t workers,
                                     int32_t partitions, world_time span)
    : world_(of), settings_(std::move(settings)), worker_count_(workers), partitions_(partitions),
      span_(span) {}

table_application::~table_application() = default;

std::vector<std::string> table_application::topics() {
  return {order_topic, order_result_topic, "tables.rows.changelog", "tables.totals.changelog"};
}

// The output is not compacted, so that its reader sees every result.
std::optional<std::map<std::string, std::string>>
table_application::topic_settings(const std::string& topic) {
  if (const auto all = topics(); std::find(all.begin(), all.end(), topic) == all.end()) return std::nullopt;
  const auto unlimited = std::to_string(INT64_MAX);
  std::map<std::string, std::string> out{{"retention.ms", "-1"},
                                         {"message.timestamp.before.max.ms", unlimited},
                                         {"message.timestamp.after.max.ms", unlimited}};
  if (topic == order_result_topic) return out;
  out.insert({{"cleanup.policy", "compact"},
              {"segment.bytes", "16384"},
              {"min.cleanable.dirty.ratio", "0.1"},
              {"delete.retention.ms", "1000"}});
  if (topic == order_topic) out["segment.ms"] = "1000";
  return out;
}

void table_application::start() { session_ = std::make_unique<session>(*this); }

void table_application::stop() { session_->stop(); }

std::optional<std::string> table_application::open() const { return session_->open(); }

void table_application::end() { session_.reset(); }

bool table_application::has_changed_statement() const {
  return session_ && session_->has_changed_statement();
}

} // namespace pessoa::sim
