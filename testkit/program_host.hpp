// A program's machine and disk, and its supervisor: incarnations come and go.
#pragma once

#include "testkit/incarnation.hpp"

namespace pessoa::testkit {

class program_host {
public:
  // It starts at once.
  program_host(scheduler& in, const std::string& name, sim::machine& on, program_body body,
               const program_options& options);

  [[nodiscard]] const std::string& name() const { return name_; } // "program shop"
  [[nodiscard]] const std::string& address() const { return machine_.address(); }
  [[nodiscard]] bool running() const { return current_ != nullptr; }
  [[nodiscard]] bool ended() const { return ended_; }
  [[nodiscard]] bool restarts() const { return restart_.has_value(); }
  [[nodiscard]] uint64_t starts() const { return starts_; }

  // -- faults, between two steps of the world. With a span it starts again after that, else as its options say ---
  void kill(duration span, bool power);
  void stop(duration span);
  void pause(duration span);
  // Stops it for good.
  void retire();

private:
  void start();
  void on_return(const std::optional<client::result<void>>& outcome);
  void end_incarnation(bool power);
  void hold(duration span);
  void start_later();
  // False, with a line in the story, if there is nothing to strike.
  bool can_be(const char* struck);
  void say_fault(const std::string& what) { scheduler_.world().say_fault(name_ + what); }

  scheduler& scheduler_;
  const std::string name_;
  sim::machine& machine_;
  sim::sim_disk disk_;
  const program_body body_;
  const std::optional<duration> restart_;
  std::shared_ptr<incarnation> current_;
  std::optional<sim::world_time> start_at_; // of the next incarnation
  uint64_t starts_ = 0;
  bool powered_ = true, ended_ = false, retired_ = false;
};

} // namespace pessoa::testkit
