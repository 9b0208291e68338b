#include "tools/dev/faults/timeline_player.hpp"

#include "tools/dev/guardian/control_socket.hpp"

#include <fmt/format.h>

#include <csignal>

namespace pessoa::dev {

timeline_player::timeline_player(program::console& term, std::string control_socket, step_source next,
                                 void (*signal_command)(int))
    : thread_([this, &term, socket = std::move(control_socket), next = std::move(next), signal_command] {
        outcome_ = play(term, socket, next);
        if (outcome_) return;
        signal_command(SIGTERM);
        if (!await_finish(std::chrono::steady_clock::now() + std::chrono::seconds{10}))
          signal_command(SIGKILL);
      }) {}

result<size_t> timeline_player::finish() {
  {
    std::lock_guard lock{mutex_};
    finishing_ = true;
  }
  finishing_changed_.notify_one();
  if (thread_.joinable()) thread_.join();
  return outcome_;
}

bool timeline_player::await_finish(std::chrono::steady_clock::time_point until) {
  std::unique_lock lock{mutex_};
  return finishing_changed_.wait_until(lock, until, [this] { return finishing_; });
}

result<size_t> timeline_player::play(program::console& term, const std::string& control_socket,
                                     const step_source& next) {
  const auto began = std::chrono::steady_clock::now();
  size_t played = 0;
  for (auto step = next(); step; step = next(), ++played) {
    if (await_finish(began + step->at)) break;
    const std::chrono::duration<double> now = std::chrono::steady_clock::now() - began;
    auto request = keys_of(step->what);
    request["command"] = "fault";
    auto answer = ask_guardian(control_socket, request);
    if (!answer)
      return error{answer.error().code,
                   fmt::format("the step at {} ({}) failed: {}", length_text(step->at),
                               name_of(step->what.kind), answer.error().message),
                   answer.error().reason};
    term.say(fmt::format("{:10.3f}  {}", now.count(), summary_of((*answer)["fault"])));
  }
  return played;
}

} // namespace pessoa::dev
