#include "simulations/workload/worker_hosts.hpp"

#include "schema/base/joined.hpp"

#include <algorithm>

namespace pessoa::sim {

worker_hosts::worker_hosts(world& of, client_settings_source settings, int32_t count, worker_kind kind)
    : world_(of), settings_(std::move(settings)), kind_(std::move(kind)) {
  for (int32_t i = 1; i <= count; ++i)
    supervise(hosts_.emplace_back(world_, joined(kind_.name, ' ', i),
                                  world_.add_machine(joined(kind_.network, i))));
  later(2 * second, [this] { disturb(); });
}

worker_hosts::~worker_hosts() {
  for (auto& each : hosts_)
    end(each, crash_kind::kill);
}

void worker_hosts::later(world_time span, std::function<void()> work) {
  world_.time().after(span, [alive = std::weak_ptr{alive_}, work = std::move(work)] {
    if (!alive.expired()) work();
  });
}

// -- one worker ---

// A worker that is down may be back before its session has expired, or long after.
void worker_hosts::supervise(host& at) {
  if (at.has_ended || (stopping_ && !at.worker)) end(at, crash_kind::kill);
  if (!at.process && !stopping_ && chance(world_.random().faults, 6)) start(at);
  later(100 * millisecond, [this, &at] { supervise(at); });
}

void worker_hosts::start(host& at) {
  auto given = settings_(at.name);
  given["transaction.timeout.ms"] = std::to_string(transaction_timeout / millisecond);
  given["session.timeout.ms"] = "2000";
  given.erase("fetch.min.bytes");
  at.has_ended = false;
  at.process = std::make_unique<client_process>(world_, at.on, at.name, given);
  at.process->connect([this, &at] {
    at.worker = kind_.launch(*at.process, at.disk,
                             [this, &at](const std::string& line) { world_.say(at.name + ": " + line); });
    step(at);
  });
}

void worker_hosts::step(host& at) {
  if (stopping_) at.worker->stop();
  const auto ended = at.worker->step();
  if (!ended)
    return at.process->after(between(world_.random().workload, 5, 30) * millisecond,
                             [this, &at] { step(at); });
  at.has_ended = true;
  if (!*ended) world_.fail(kind_.checker, at.name + ": " + to_string(ended->error()));
}

void worker_hosts::end(host& at, crash_kind how) {
  if (!at.process) return;
  at.process->end();
  at.process->loop().enter([&at] { at.worker.reset(); });
  at.process.reset();
  at.disk.crash(how);
}

// -- faults ---

void worker_hosts::disturb() {
  if (calm_) return;
  auto& random = world_.random().faults;
  later(between(random, 500, 4000) * millisecond, [this] { disturb(); });
  auto& at = *std::next(hosts_.begin(), static_cast<ptrdiff_t>(random.below(hosts_.size())));
  if (!at.worker || at.has_ended) return;
  const auto kind = random.below(6);
  if (kind == 0) {
    world_.say_fault(at.name + " is told to stop");
    at.process->loop().enter([&at] { at.worker->stop(); });
  } else if (kind <= 2) {
    const auto span = between(random, 1000, 12'000);
    world_.say_fault(joined(at.name, " is paused for ", span, " ms"));
    at.process->pause_until(world_.now() + span * millisecond);
  } else {
    world_.say_fault(at.name + (kind == 3 ? " is killed" : kind == 4 ? " loses power" : " loses its disk"));
    end(at, kind == 4 ? crash_kind::power : crash_kind::kill);
    if (kind == 5 && at.disk.env().exists(state_dir)) at.disk.remove(state_dir);
  }
}

void worker_hosts::stop() { calm_ = stopping_ = true; }

bool worker_hosts::stopped() const {
  return std::ranges::none_of(hosts_, [](const auto& each) { return each.process != nullptr; });
}

} // namespace pessoa::sim
