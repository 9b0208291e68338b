#include "simulations/workload/native_queue_worker.hpp"

#include "client/rpc/queue_calls.hpp"
#include "schema/base/joined.hpp"

#include <array>

namespace pessoa::sim {

namespace {

constexpr world_time native_close_wait = 2 * second; // for the confirmations, and again for the nodes

std::map<std::string, std::string> with_lock(std::map<std::string, std::string> settings, world_time lock) {
  settings["session.timeout.ms"] = joined(lock / millisecond);
  // The default outlasts the faults of a run, and would leave open when a job was asked for.
  settings.try_emplace("request.timeout.ms", "3000");
  return settings;
}

size_t draw_credit(random_source& random) {
  constexpr std::array<size_t, 4> credits{1, 4, 16, 200};
  return credits.at(random.below(credits.size()));
}

} // namespace

native_queue_worker::native_queue_worker(world& of, machine& on, const std::string& name,
                                         std::map<std::string, std::string> settings, queue_history& jobs)
    : history_(jobs), process_(of, on, name, with_lock(std::move(settings), jobs.plan().lock)),
      credit_(draw_credit(of.random().workload)) {
  process_.connect([this] { open_queue(); });
}

native_queue_worker::~native_queue_worker() {
  process_.of().net().reset_all_of(process_.loop());
  process_.end();
  process_.loop().enter([this] {
    running_.clear();
    unsettled_.clear();
    engine_.reset();
  });
}

std::optional<std::string> native_queue_worker::open() const {
  if (!engine_) return process_.name() + " has not opened the queue";
  if (!unsettled_.empty())
    return process_.name() + " has finished jobs that the cluster has not answered for";
  return std::nullopt;
}

void native_queue_worker::open_queue() {
  process_.run(client::open_queue(*process_.core(), queue_name, history_.plan().topics)
                   .then([this](const client::result<std::vector<std::string>>& topics) {
                     if (!topics) return process_.after(200 * millisecond, [this] { open_queue(); });
                     engine_ = std::make_shared<client::queue_engine>(
                         process_.core(), process_.config(), queue_name, *topics,
                         [this](const client::delivered_job& job, client::job_end /*says*/, bool confirmed) {
                           settled(job, confirmed);
                         });
                     process_.core()->add(engine_);
                     engine_->look_again();
                     poll();
                   }));
}

// -- taking jobs ---

void native_queue_worker::poll() {
  constexpr size_t credit_in_a_hurry = 500;
  const auto now = process_.of().now();
  finish_due();
  if (gone_) {
    engine_->want_none();
    engine_->release_all("the worker closes");
    return leave(now + native_close_wait);
  }
  polls_.push_back({process_.core()->now(), history_.now()});
  const auto credit = hurries_ ? credit_in_a_hurry : credit_;
  if (!hurries_ && chance(random(), 3))
    engine_->want_none();
  else if (running_.size() < credit)
    take_jobs(credit - running_.size());
  finish_due();
  const bool drains = hurries_ && now - history_.last_delivery() < second;
  process_.after(around(random(), drains ? 20 * millisecond : history_.plan().pause), [this] { poll(); });
}

void native_queue_worker::take_jobs(size_t count) {
  const auto jobs = engine_->collect(count, process_.core()->now() + duration{history_.plan().pause});
  if (!jobs) return history_.call_failed(process_.name(), jobs.error());
  if (jobs->size() > count)
    process_.of().fail(queue_history::answers,
                       joined(process_.name(), " asked for ", count, " jobs, and got ", jobs->size()));
  for (const auto& job : *jobs)
    take(job);
  if (jobs->size() < count) note_drained();
}

// No job waits in the engine, so the next ones come from requests that have not timed out. This process may just have been
// paused, and so only the timeouts before the previous poll have surely struck.
void native_queue_worker::note_drained() {
  constexpr duration store_wait_bound = std::chrono::seconds{7}; // above the engine's addition to a timeout
  if (polls_.size() < 2) return;
  const auto& config = process_.config();
  const auto oldest =
      polls_[polls_.size() - 2].local - (config.request_timeout + config.fetch_wait + store_wait_bound);
  while (polls_[1].local < oldest)
    polls_.pop_front();
}

void native_queue_worker::take(const client::job_ptr& job) {
  const auto& record = job->record;
  const auto& plan = history_.plan();
  taken_job taken{job,
                  {{std::string{record.topic}, record.partition}, record.offset},
                  polls_.front().moment,
                  history_.now()};
  history_.delivered(taken.id, content_of(record), job->deliveries, taken.asked, taken.answered);
  if (!chance(random(), 4)) taken.says = draw_verdict(random(), plan, taken.id);
  if (chance(random(), 3))
    taken.due = taken.answered.time + between(random(), plan.lock / 2, 2 * plan.lock);
  else if (chance(random(), 25))
    taken.due = taken.answered.time + around(random(), plan.pause);
  running_.push_back(std::move(taken));
}

// -- finishing them ---

void native_queue_worker::finish_due() {
  for (auto& taken : std::exchange(running_, {})) {
    if (hurries_) taken.says = job_verdict::accept;
    if (hurries_ || taken.job->is_lost || taken.due <= process_.of().now())
      finish(std::move(taken));
    else
      running_.push_back(std::move(taken));
  }
}

void native_queue_worker::finish(taken_job taken) {
  using client::job_end;
  const auto job = taken.job;
  if (!taken.says || job->is_lost) return engine_->finish(job, job_end::give_back);
  const auto says = *taken.says;
  history_.sent(taken.id, says);
  taken.finished = history_.now();
  unsettled_.emplace(job.get(), std::move(taken));
  if (says == job_verdict::accept) return engine_->finish(job, job_end::accept);
  // The history reads the cause of a death from its letter.
  if (says == job_verdict::reject) return engine_->finish(job, job_end::reject, "it is rejected");
  engine_->finish(job, job_end::release, "it has failed");
}

// An unconfirmed acknowledgement may still have had its effect, by an attempt without an answer.
void native_queue_worker::settled(const client::delivered_job& job, bool confirmed) {
  const auto entry = unsettled_.extract(&job);
  if (entry.empty() || !confirmed) return;
  const auto& taken = entry.mapped();
  history_.confirmed(taken.id, *taken.says, taken.asked);
  if (taken.says == job_verdict::accept) history_.held(taken.id, taken.answered, taken.finished);
}

void native_queue_worker::leave(world_time at_the_latest) {
  if (engine_->look().unconfirmed > 0 && process_.of().now() < at_the_latest)
    return process_.after(50 * millisecond, [this, at_the_latest] { leave(at_the_latest); });
  process_.run(engine_->leave(duration{native_close_wait}).then([this] { gone_(); }));
}

} // namespace pessoa::sim
