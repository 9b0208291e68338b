#include "simulations/workload/slow_worker.hpp"

#include "client/rpc/queue_calls.hpp"
#include "schema/base/joined.hpp"
#include "simulations/workload/queue_history.hpp"

namespace pessoa::sim {

namespace {

constexpr const char* slow_queue = "slow queue";
constexpr world_time slow_poll_pause = 100 * millisecond, slow_absence_max = 6000 * millisecond;

} // namespace

void slow_worker::start(const std::function<void()>& created) {
  const client::new_queue queue{
      slow_queue,
      {topic_},
      {{"share.auto.offset.reset", "earliest"},
       {"share.delivery.count.limit", std::to_string(queue_plan::unreachable_limit)},
       {"share.retry.backoff.ms", "2000"}}};
  process_.run(
      client::create_queue(*process_.core(), queue).then([this, created](const client::result<bool>& done) {
        if (ended_) return;
        if (!done) return process_.after(slow_poll_pause, [this, created] { start(created); });
        process_.after(between(process_.of().random().workload, 0, slow_absence_max),
                       [this] { begin_work(); });
        created();
      }));
}

void slow_worker::end() {
  ended_ = true;
  if (!engine_) return;
  engine_->end({ec::shutting_down, "the workload is over"});
  process_.core()->remove(engine_.get());
  engine_.reset();
}

void slow_worker::begin_work() {
  if (ended_) return;
  process_.core()->follow(topic_);
  engine_ = std::make_shared<client::queue_engine>(process_.core(), process_.config(), slow_queue,
                                                   std::vector<std::string>{topic_});
  process_.core()->add(engine_);
  engine_->look_again();
  poll();
}

void slow_worker::poll() {
  constexpr size_t credit = 200;
  constexpr uint32_t release_percent = 3, absence_percent = 4;
  if (ended_) return;
  auto& random = process_.of().random().workload;
  if (const auto taken = engine_->collect(credit, process_.core()->now() + duration{2 * slow_poll_pause}))
    for (const auto& job : *taken) {
      const bool releases = !hurries_ && job->deliveries == 1 && chance(random, release_percent);
      engine_->finish(job, releases ? client::job_end::release : client::job_end::accept);
      if (releases) continue;
      const job_place at{job->partition.index.value(), job->record.offset};
      accepted_.insert(at);
      unfinished_.erase(at);
    }
  const bool leaves = !hurries_ && chance(random, absence_percent);
  process_.after(leaves ? between(random, 0, slow_absence_max) : slow_poll_pause, [this] { poll(); });
}

void slow_worker::note_written(int32_t partition, int64_t offset) {
  if (!accepted_.contains({partition, offset})) unfinished_.emplace(partition, offset);
}

std::optional<std::string> slow_worker::open() const {
  if (unfinished_.empty()) return std::nullopt;
  const auto& [partition, offset] = *unfinished_.begin();
  return joined(check, ": the job at offset ", offset, " of ", topic_, '-', partition,
                " has not been finished");
}

} // namespace pessoa::sim
