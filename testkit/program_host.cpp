#include "testkit/program_host.hpp"

namespace pessoa::testkit {

program_host::program_host(scheduler& in, const std::string& name, sim::machine& on, program_body body,
                           const program_options& options)
    : scheduler_(in), name_(program(name).text), machine_(on), disk_(in.world().random().disk),
      body_(std::move(body)), restart_(options.restart) {
  start();
}

void program_host::start() {
  start_at_.reset();
  if (!std::exchange(powered_, true)) scheduler_.world().net().set_power(address(), true);
  scheduler_.world().say(name_ + (++starts_ == 1 ? " starts" : " starts again"));
  current_ = std::make_shared<incarnation>(scheduler_, machine_, disk_, name_);
  scheduler_.add(current_);
  const auto outcome = std::make_shared<std::optional<client::result<void>>>(); // stays empty if it throws
  current_->start(
      [outcome, run = body_.run, stop = current_->stop_source().get_token()] { *outcome = run(stop); },
      [this, outcome] { on_return(*outcome); });
}

void program_host::on_return(const std::optional<client::result<void>>& outcome) {
  const bool was_stopped = current_->stop_source().stop_requested();
  end_incarnation(false);
  if (!outcome) return;
  if (!outcome->ok()) {
    scheduler_.world().say(name_ + " fails: " + to_string(outcome->error()));
    if (restart_ && !retired_) return start_later();
    return scheduler_.fail(name_ + " has failed: " + explain(outcome->error()));
  }
  scheduler_.world().say(name_ + (was_stopped ? " has stopped" : " ends"));
  if (was_stopped) start_later();
  ended_ = !start_at_;
}

void program_host::end_incarnation(bool power) {
  auto& net = scheduler_.world().net();
  if (power)
    net.power_lost(current_->process().loop());
  else
    net.reset_all_of(current_->process().loop());
  current_->halt();
  current_.reset();
  disk_.crash(power ? sim::crash_kind::power : sim::crash_kind::kill);
}

void program_host::hold(duration span) {
  if (span > duration::zero()) start_at_ = std::max(start_at_.value_or(0), scheduler_.after(span));
}

void program_host::start_later() {
  // So that a program that fails at once does not stop time.
  constexpr duration restart_min = std::chrono::milliseconds{1};
  if (!start_at_ && restart_) start_at_ = scheduler_.after(std::max(*restart_, restart_min));
  if (retired_) start_at_.reset();
  if (!start_at_) return;
  scheduler_.world().time().at(*start_at_, [this, planned = start_at_] {
    if (start_at_ == planned && !current_) start();
  });
}

bool program_host::can_be(const char* struck) {
  if (!current_) say_fault(std::string{ended_ ? " has ended" : " is down"} + ", and cannot be " + struck);
  return running();
}

void program_host::kill(duration span, bool power) {
  if (can_be(power ? "switched off" : "killed")) {
    say_fault(power ? " loses power" : " is killed");
    end_incarnation(power);
    powered_ = !power;
    if (power) scheduler_.world().net().set_power(address(), false);
  }
  ended_ = ended_ || retired_;
  if (ended_) return;
  hold(span);
  start_later();
}

void program_host::stop(duration span) {
  if (!body_.stoppable) return kill(span, false);
  if (!can_be("stopped")) return;
  say_fault(" is told to stop");
  hold(span);
  current_->stop_source().request_stop();
}

void program_host::pause(duration span) {
  if (!can_be("paused")) return;
  say_fault(" is paused");
  const auto until = scheduler_.after(span);
  current_->process().pause_until(until);
  scheduler_.world().time().at(until, [this, paused = current_.get()] {
    if (current_.get() == paused && !paused->process().paused()) say_fault(" resumes");
  });
}

void program_host::retire() {
  if (std::exchange(retired_, true)) return;
  start_at_.reset();
  scheduler_.world().time().after(0, [this] {
    if (current_) stop({});
    if (!current_) ended_ = true;
  });
}

bool task::ended() const { return host_->ended(); }
bool task::running() const { return host_->running(); }
uint64_t task::starts() const { return host_->starts(); }
void task::request_stop() const { host_->retire(); }

} // namespace pessoa::testkit
