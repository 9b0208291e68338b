#include "simulations/workload/stream_workers.hpp"

#include "simulations/workload/stream_model.hpp"

#include <algorithm>

namespace pessoa::sim {

namespace {

constexpr const char* worker_state_dir = "/state";

} // namespace

stream_workers::stream_workers(world& of, client_settings_source settings, int32_t count, bool backlog)
    : world_(of), settings_(std::move(settings)), backlog_(backlog), plan_(stream_plan()) {
  for (int32_t i = 1; i <= count; ++i)
    supervise(
        hosts_.emplace_back(world_, joined("stream worker ", i), world_.add_machine(joined("10.0.7.", i))));
  later(2 * second, [this] { disturb(); });
}

stream_workers::~stream_workers() {
  for (auto& each : hosts_)
    end(each, crash_kind::kill);
}

void stream_workers::later(world_time span, std::function<void()> work) {
  world_.time().after(span, [alive = std::weak_ptr{alive_}, work = std::move(work)] {
    if (!alive.expired()) work();
  });
}

// -- one worker ---

// A worker that is down may be back before its session has expired, or long after.
void stream_workers::supervise(host& at) {
  if (at.has_ended || (stopping_ && !at.worker)) end(at, crash_kind::kill);
  if (!at.process && !stopping_ && chance(world_.random().faults, 6)) start(at);
  later(100 * millisecond, [this, &at] { supervise(at); });
}

void stream_workers::start(host& at) {
  auto given = settings_(at.name);
  // Longer than any run: a takeover must not wait for it.
  given["transaction.timeout.ms"] = "600000";
  given["session.timeout.ms"] = "2000";
  given.erase("fetch.min.bytes");
  at.has_ended = false;
  at.process = std::make_unique<client_process>(world_, at.on, at.name, given);
  at.process->connect([this, &at] {
    auto& knobs = world_.random().knobs;
    streams::worker_options options{plan_, {}, at.process->config()};
    options.given.state_dir = worker_state_dir;
    options.given.commit_interval = std::chrono::milliseconds{between(knobs, 100, 800)};
    options.given.memory_bytes = chance(knobs, 50) ? 16 << 10 : 4 << 20;
    options.given.log = [this, &at](const std::string& line) { world_.say(at.name + ": " + line); };
    if (backlog_) options.steps_per_turn = 1;
    if (!backlog_) options.idle_after = std::chrono::hours{1}; // a fault may stall the writer for long
    at.worker = streams::worker::create(at.process->core(), at.disk.env(), std::move(options)).value();
    step(at);
  });
}

void stream_workers::step(host& at) {
  if (stopping_) at.worker->stop();
  const auto ended = at.worker->step();
  if (!ended)
    return at.process->after(between(world_.random().workload, 5, 30) * millisecond,
                             [this, &at] { step(at); });
  at.has_ended = true;
  // A node that has just started may not know the input yet.
  const bool misses_input = !*ended && ended->error().message.starts_with("the input topic");
  if (!*ended && !misses_input) world_.fail(keep_running, at.name + ": " + to_string(ended->error()));
}

void stream_workers::end(host& at, crash_kind how) {
  if (!at.process) return;
  at.process->end();
  at.process->loop().enter([&at] { at.worker.reset(); });
  at.process.reset();
  at.disk.crash(how);
}

// -- faults ---

void stream_workers::disturb() {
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
    if (kind == 5 && at.disk.env().exists(worker_state_dir)) at.disk.remove(worker_state_dir);
  }
}

void stream_workers::stop() { calm_ = stopping_ = true; }

bool stream_workers::stopped() const {
  return std::ranges::none_of(hosts_, [](const auto& each) { return each.process != nullptr; });
}

} // namespace pessoa::sim
