// Checks a test's faults and carries them out: those of nodes through the simulator's injector, those of programs itself.
#pragma once

#include "simulations/run/injector.hpp"
#include "testkit/program_host.hpp"

namespace pessoa::testkit {

// The name, if the target is a program.
std::optional<std::string> program_in(const target& who);

class fault_schedule {
public:
  fault_schedule(scheduler& in, std::list<program_host>& programs)
      : scheduler_(in), programs_(programs), injector_(in.world(), true) {}

  // Throws `failure` if the fault makes no sense.
  void add(sim::world_time when, const fault& what, duration span);
  // One fault after the other, all over by then.
  void draw_until(sim::world_time end);

private:
  // An end of a link.
  struct machines {
    std::string name;
    std::vector<std::string> addresses;
  };

  result<void> apply(const fault& what, const sim::fault& parsed);
  result<void> impair_link(const fault& what, const sim::fault& parsed);
  result<program_host*> find_program(const target& who);
  result<machines> find_machines(const target& who, const sim::target& parsed);
  fault draw();

  scheduler& scheduler_;
  std::list<program_host>& programs_;
  sim::injector injector_;
};

} // namespace pessoa::testkit
