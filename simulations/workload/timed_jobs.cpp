#include "simulations/workload/timed_jobs.hpp"

#include "client/rpc/queue_calls.hpp"
#include "schema/base/joined.hpp"
#include "simulations/workload/queue_history.hpp"

namespace pessoa::sim {

namespace {

constexpr const char* timer_queue = "timer queue";
constexpr int64_t timer_delay_ms_max = 6000;

} // namespace

timed_jobs::timed_jobs(world& of, client_process& writer, client_settings_source settings)
    : world_(of), writer_(writer), settings_(std::move(settings)),
      worker_machine_(of.add_machine("10.0.11.1")), began_(worker_machine_.wall()), began_at_(of.now()) {
  writer_.connect([this] { create_queue(); });
  watch_clocks();
}

timed_jobs::~timed_jobs() {
  end_worker();
  writer_.loop().enter([this] { producer_.reset(); });
}

void timed_jobs::adjust_topic(std::map<std::string, std::string>& settings) {
  std::erase_if(settings, [](const auto& each) {
    return each.first.starts_with("local.retention.") || each.first.starts_with("retention.");
  });
  settings["retention.ms"] = "-1";
  settings["cleanup.policy"] = "delete";
  settings["index.due"] = "true";
  for (const auto* key : {"message.timestamp.before.max.ms", "message.timestamp.after.max.ms"})
    settings[key] = std::to_string(INT64_MAX);
}

std::optional<std::string> timed_jobs::open() const {
  if (unanswered_ > 0) return "timed jobs still wait for their answer";
  // A node whose clock is behind rightly keeps its jobs.
  const auto last_due =
      began_ + (stopped_at_.value_or(world_.now()) - began_at_) / millisecond + timer_delay_ms_max;
  const bool has_waited = stopped_at_ && world_.now() - *stopped_at_ > 2 * timer_delay_ms_max * millisecond;
  if (has_waited
      && std::ranges::any_of(world_.nodes(), [last_due](auto& node) { return node.on().wall() < last_due; }))
    return std::nullopt;
  for (const auto& [value, each] : jobs_)
    if (each.is_acknowledged && !each.is_delivered)
      return joined(check, ": ", value, " has not been delivered");
  return std::nullopt;
}

// Outside of all loops.
void timed_jobs::later(world_time span, std::function<void()> work) {
  world_.time().after(span, [alive = std::weak_ptr{alive_}, work = std::move(work)] {
    if (!alive.expired()) work();
  });
}

// A clock may jump back after its node has handed a job out.
void timed_jobs::watch_clocks() {
  note_due_jobs();
  later(5 * millisecond, [this] { watch_clocks(); });
}

// A client cannot tell which node has led, so any node's clock counts.
void timed_jobs::note_due_jobs() {
  for (auto& node : world_.nodes())
    for (; !not_due_.empty() && not_due_.begin()->first <= node.on().wall(); not_due_.erase(not_due_.begin()))
      not_due_.begin()->second->has_been_due = true;
}

// -- the writer ---

void timed_jobs::create_queue() {
  const client::new_queue queue{
      timer_queue,
      {topic},
      {{"share.auto.offset.reset", "earliest"},
       {"share.delivery.count.limit", std::to_string(queue_plan::unreachable_limit)},
       {"share.order", chance(random(), 30) ? "key" : "none"},
       {"share.partition.max.record.locks", chance(random(), 30) ? "5" : "2000"}}};
  writer_.run(client::create_queue(*writer_.core(), queue).then([this](const client::result<bool>& created) {
    if (!created) return writer_.after(200 * millisecond, [this] { create_queue(); });
    later(0, [this] { replace_worker(); });
    start_writer();
  }));
}

void timed_jobs::start_writer() {
  auto made = std::make_shared<client::producer_engine>(writer_.core(), writer_.config());
  writer_.core()->add(made);
  made->start([this, made](const client::result<void>& started) {
    if (started) {
      producer_ = made;
      return write();
    }
    made->end(started.error());
    writer_.core()->remove(made.get());
    writer_.after(200 * millisecond, [this] { start_writer(); });
  });
}

void timed_jobs::write() {
  if (stopped_at_) return;
  for (auto left = between(random(), 1, 20); left > 0; --left) {
    const auto value = joined("job", jobs_.size()), key = joined("key", random().below(8));
    auto& added = jobs_[value];
    if (chance(random(), 85))
      added.due =
          began_ + (world_.now() - began_at_) / millisecond + between(random(), -1000, timer_delay_ms_max);
    not_due_.emplace(added.due, &added);
    client::record_ref record;
    record.key = key;
    record.value = value;
    if (added.due != no_timestamp) record.due_ms = added.due.value();
    const auto taken =
        producer_->append(topic, record, [this, &added](const client::result<client::delivery>& stored) {
          --unanswered_;
          added.is_acknowledged = stored.ok();
        });
    if (taken) ++unanswered_;
  }
  note_due_jobs();
  writer_.after(around(random(), 600 * millisecond), [this] { write(); });
}

// -- the worker ---

void timed_jobs::end_worker() {
  if (worker_ == nullptr) return;
  world_.net().reset_all_of(worker_->loop());
  worker_->end();
  worker_->loop().enter([this] { engine_.reset(); });
  worker_.reset();
}

void timed_jobs::replace_worker() {
  if (stopped_at_ && worker_ != nullptr) return;
  end_worker();
  const std::string name = "timer worker";
  auto settings = settings_(name);
  settings["session.timeout.ms"] = "2000";
  settings["request.timeout.ms"] = "3000";
  worker_began_at_ = world_.now();
  worker_ = std::make_unique<client_process>(world_, worker_machine_, name, settings);
  worker_->connect([this] { start_engine(); });
  later(between(random(), 1000, 6000) * millisecond, [this] { replace_worker(); });
}

void timed_jobs::start_engine() {
  const auto settled = [this](const client::delivered_job& done, client::job_end says, bool is_confirmed) {
    if (!is_confirmed || says != client::job_end::accept) return;
    auto& confirmed_at = jobs_.at(std::string{*done.record.value}).confirmed_at;
    confirmed_at = confirmed_at.value_or(world_.now());
    ++accepted_;
  };
  engine_ = std::make_shared<client::queue_engine>(worker_->core(), worker_->config(), timer_queue,
                                                   std::vector<std::string>{topic}, settled);
  worker_->core()->follow(topic);
  worker_->core()->add(engine_);
  engine_->look_again();
  poll();
}

void timed_jobs::poll() {
  constexpr world_time pause = 200 * millisecond;
  constexpr size_t credit = 100;
  if (const auto taken = engine_->collect(credit, worker_->core()->now() + duration{2 * pause}))
    for (const auto& delivered : *taken)
      take(delivered);
  worker_->after(around(random(), pause), [this] { poll(); });
}

void timed_jobs::take(const client::job_ptr& delivered) {
  const std::string value{*delivered->record.value};
  auto& taken = jobs_.at(value);
  note_due_jobs();
  if (!taken.has_been_due)
    world_.fail(check, joined(value, " was delivered before any node's clock had reached ", taken.due));
  // Within one life of the worker, a second delivery may have been under way at the confirmation.
  if (taken.confirmed_at && *taken.confirmed_at < worker_began_at_)
    world_.fail(check, value + " was delivered again after its acceptance was confirmed");
  taken.is_delivered = true;
  engine_->finish(delivered, client::job_end::accept);
}

} // namespace pessoa::sim
