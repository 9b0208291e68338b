#include "testkit/fault_schedule.hpp"

#include "schema/base/joined.hpp"
#include "simulations/run/targets.hpp"

namespace pessoa::testkit {

namespace {

using sim::fault_action;

error invalid_fault(std::string why) { return {ec::invalid_argument, std::move(why)}; }

// The simulator knows no programs: `all` stands in for one.
result<sim::target> node_target_of(const target& who) {
  if (program_in(who)) return sim::target{};
  auto parsed = sim::parse_target(who.text);
  if (!parsed) return invalid_fault(parsed.error().message + ", program NAME");
  return parsed;
}

result<sim::fault> parse_fault(const fault& what, duration span) {
  sim::fault out;
  PESSOA_TRY(out.action, sim::parse_action(what.action));
  PESSOA_TRY(out.who, node_target_of(what.who));
  PESSOA_TRY(out.to, node_target_of(what.to));
  out.span = std::min(span, time_max).count();
  out.one_way = what.one_way;
  out.delay = what.delay.count();
  out.free_bytes = what.free_bytes;
  const bool of_disk = out.action == fault_action::slow_disk || out.action == fault_action::hung_disk
                       || out.action == fault_action::full_disk;
  if (of_disk && program_in(what.who)) return invalid_fault("faults of disks strike nodes only");
  if (out.action == fault_action::bucket_down) return invalid_fault("the test kit's cluster has no bucket");
  if (out.span < 0) return invalid_fault("its span is negative");
  if (out.span == 0 && !sim::ends_process(out.action)) return invalid_fault("it needs a span, such as 5s");
  if (out.delay < sim::millisecond || out.delay > sim::second)
    return invalid_fault("its delay is from 1ms to 1s");
  if (!sim::has_other_end(out.action) && (what.one_way || what.to.text != all_nodes().text))
    return invalid_fault("only cut_link and slow_link have a second target and a direction");
  return out;
}

} // namespace

std::optional<std::string> program_in(const target& who) {
  const auto prefix = program("").text;
  if (!who.text.starts_with(prefix)) return std::nullopt;
  return who.text.substr(prefix.size());
}

void fault_schedule::add(sim::world_time when, const fault& what, duration span) {
  const auto title = joined("the fault ", what.action, " of ", what.who.text);
  const auto parsed = parse_fault(what, span);
  if (!parsed) throw failure{title + " is invalid: " + parsed.error().message};
  scheduler_.record("the test", deed::kind::strikes,
                    crc32c(as_bytes(joined(title, when, ' ', parsed->span))));
  scheduler_.world().time().at(when, [this, what, title, parsed = *parsed] {
    if (const auto applied = apply(what, parsed); !applied)
      scheduler_.fail(title + " has no target: " + applied.error().message);
  });
}

result<program_host*> fault_schedule::find_program(const target& who) {
  std::vector<std::string> names;
  for (auto& each : programs_) {
    if (each.name() == who.text) return &each;
    names.push_back(*program_in({each.name()}));
  }
  if (names.empty()) return error{ec::not_found, "no program was spawned"};
  return error{ec::not_found, sim::unknown_name("program", *program_in(who), {names.begin(), names.end()})};
}

result<fault_schedule::machines> fault_schedule::find_machines(const target& who, const sim::target& parsed) {
  if (program_in(who)) {
    PESSOA_TRY(const auto* host, find_program(who));
    return machines{host->name(), {host->address()}};
  }
  PESSOA_TRY(const auto nodes, sim::resolve(scheduler_.world(), parsed));
  const auto several = parsed.is == sim::target::kind::site ? who.text : "all nodes";
  machines out{nodes.size() == 1 ? nodes.front()->name() : several, {}};
  for (const auto* each : nodes)
    out.addresses.push_back(each->on().address());
  return out;
}

result<void> fault_schedule::apply(const fault& what, const sim::fault& parsed) {
  if (!program_in(what.who) && !program_in(what.to)) return injector_.apply(parsed);
  if (sim::is_between_nodes(parsed.action)) return impair_link(what, parsed);
  PESSOA_TRY(auto* host, find_program(what.who));
  const duration span{parsed.span};
  if (parsed.action == fault_action::pause)
    host->pause(span);
  else if (parsed.action == fault_action::stop)
    host->stop(span);
  else
    host->kill(span, parsed.action == fault_action::power);
  return {};
}

result<void> fault_schedule::impair_link(const fault& what, const sim::fault& parsed) {
  if (program_in(what.who) && program_in(what.to))
    return error{ec::not_found, "programs have links to nodes only"};
  PESSOA_TRY(const auto near, find_machines(what.who, parsed.who));
  PESSOA_TRY(const auto far, find_machines(what.to, parsed.to));
  auto& world = scheduler_.world();
  const bool slow = parsed.action == fault_action::slow_link;
  const auto until = world.now() + parsed.span;
  const auto impair = [&](const machines& from, const machines& to) {
    for (const auto& sender : from.addresses)
      for (const auto& receiver : to.addresses)
        slow ? world.net().slow(sender, receiver, parsed.delay, until)
             : world.net().block(sender, receiver, until);
  };
  impair(near, far);
  if (!parsed.one_way) impair(far, near);
  const auto link = joined("the link ", parsed.one_way ? "from " : "between ", near.name,
                           parsed.one_way ? " to " : " and ", far.name);
  world.say_fault(link
                  + (slow ? joined(" has a delay of ", parsed.delay / sim::millisecond, " ms") : " is cut"));
  world.time().at(until, [&world, link] { world.say_fault(link + " works again"); });
  return {};
}

// -- chaos ---

fault fault_schedule::draw() {
  auto& world = scheduler_.world();
  auto& random = world.random().faults;
  std::vector<fault> choices;
  if (sim::chance(random, 50))
    for (const auto& each : programs_) {
      if (!each.running()) continue;
      const target who{each.name()};
      choices.insert(choices.end(), {pause(who), cut_off(who), one_way(cut_link(all_nodes(), who))});
      if (each.restarts()) choices.insert(choices.end(), {kill(who), kill(who), stop(who), power(who)});
    }
  if (choices.empty())
    for (const auto& each : world.nodes()) {
      const auto who = node(each.id().value());
      choices.insert(choices.end(), {kill(who), stop(who), power(who), pause(who), hung_disk(who)});
      if (world.nodes().size() > 1) choices.push_back(cut_off(who));
    }
  return choices[random.below(choices.size())];
}

void fault_schedule::draw_until(sim::world_time end) {
  auto& world = scheduler_.world();
  const auto begins = world.now() + sim::between(world.random().faults, 100, 3000) * sim::millisecond;
  if (begins >= end) return;
  world.time().at(begins, [this, &world, end] {
    // Some are longer than the timeouts of nodes, and most are not.
    const auto longest_ms = sim::chance(world.random().faults, 25) ? 12'000 : 3000;
    const auto span =
        std::min(sim::between(world.random().faults, 100, longest_ms) * sim::millisecond, end - world.now());
    add(world.now(), draw(), duration{span});
    world.time().after(span, [this, end] { draw_until(end); });
  });
}

} // namespace pessoa::testkit
