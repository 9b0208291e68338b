#include "pessoa/testkit/world.hpp"

#include "actors/routing.hpp"
#include "schema/base/joined.hpp"
#include "testkit/cluster_setup.hpp"
#include "testkit/fault_schedule.hpp"
#include "testkit/queries.hpp"
#include "testkit/story_lines.hpp"
#include "testkit/timeline_file.hpp"

#include <cstdlib>
#include <iostream>

namespace pessoa::testkit {

namespace {

// Between two questions to the condition of run_until(), while no program runs; and after one that took time itself.
constexpr duration look_interval = std::chrono::milliseconds{10};
constexpr duration slow_look_interval = std::chrono::milliseconds{200};

// Reserved for benchmarks, so never routed.
std::string program_address(size_t index) { return joined("198.18.", index / 250, '.', index % 250 + 1); }

// A thousand seeds would say it a thousand times.
void notice_abandoned(const std::string& name) {
  static std::set<std::string> noticed;
  if (noticed.insert(name).second)
    std::cerr
        << "pessoa::testkit: " << name
        << " goes on after the end of its world, and its thread is abandoned. Let it return at an error of "
           "the client, or at its std::stop_token.\n";
}

// The simulator has static state, so there is one world in a process.
std::atomic<bool> world_exists{false}, world_marked_failed{false};

} // namespace

struct world::state {
  state(const world_options& options, const std::vector<pessoa::node::node_settings>& nodes)
      : series(options.seed.series()), steps(options), bootstrap(start_nodes(steps.world(), options, nodes)),
        test_disk(steps.world().random().disk),
        test(std::make_shared<incarnation>(steps, steps.world().add_machine(program_address(0)), test_disk,
                                           "the test")) {
    steps.add(test);
    client::set_current_runtime(test.get());
    world_exists = true;
    world_marked_failed = false;
  }
  ~state() { shut_down(); }
  // Programs may still use the world meanwhile.
  void shut_down();

  void require_world_thread(const char* call) const;
  void require_test_code(const char* call);
  // The value; a failure of a program comes first, as it may be the cause of the error.
  template <class T>
  T value_of(client::result<T> got, const std::string& what) {
    steps.throw_failure();
    if (!got) throw failure{what + " has failed: " + explain(got.error())};
    return std::move(*got);
  }
  void print_story(bool failed);

  const std::shared_ptr<seed_series> series;
  const int exceptions_before = std::uncaught_exceptions();
  scheduler steps;
  const std::string bootstrap;
  sim::sim_disk test_disk;
  const std::shared_ptr<incarnation> test; // the runtime of the test's own thread
  std::list<program_host> programs;
  fault_schedule faults{steps, programs};
  std::optional<client::cluster> connection;
  std::optional<client::cluster>
      lag_connection; // gives up soon, so that a condition does not wait out a fault
  bool is_shut_down = false;
};

void world::state::shut_down() {
  if (std::exchange(is_shut_down, true)) return;
  steps.close();
  const auto& all = steps.incarnations();
  for (const auto& each : all)
    if (each != test) each->halt();
  lag_connection.reset();
  connection.reset();
  // The test's comes last: it is the runtime of everybody's callbacks.
  for (auto each = all.rbegin(); each != all.rend(); ++each)
    if (!(*each)->shut_down()) notice_abandoned((*each)->name());
  client::set_current_runtime(nullptr);
  world_exists = false;
}

void world::state::require_world_thread(const char* call) const {
  if (!client::current_runtime().is_simulated())
    throw failure{joined(call, " was called by a thread that the test kit does not run: use pessoa::thread")};
}

void world::state::require_test_code(const char* call) {
  if (!steps.is_test_code())
    throw failure{joined(call, " is for the test's own thread, not for programs and callbacks")};
  steps.throw_failure();
}

void world::state::print_story(bool failed) {
  const char* always = std::getenv("PESSOA_STORY");
  const bool wanted = always != nullptr && std::string_view{always} == "1";
  const bool first_failure = failed && !(series && std::exchange(series->story_printed, true));
  std::cout.flush();
  if (wanted || first_failure)
    std::cerr << steps.report();
  else if (failed && !steps.repeats())
    std::cerr << "this seed fails too: PESSOA_SEED=" << steps.world().seed() << '\n';
}

// -- beginning and end ---

world::world(const world_options& options) {
  if (world_exists) throw failure{"there is a world already: let it end before the next one begins"};
  state_ = std::make_unique<state>(options, settings_of_nodes(options));
  auto connected = connect_when_healthy(state_->bootstrap, static_cast<size_t>(options.nodes));
  if (!connected)
    throw failure{"the cluster does not become healthy: " + explain(connected.error()) + "\n" + story()};
  state_->connection = std::move(*connected);
  state_->steps.begin();
}

world::~world() noexcept(false) {
  const bool unwinding = std::uncaught_exceptions() > state_->exceptions_before;
  std::exception_ptr untold;
  try {
    state_->steps.throw_failure();
  } catch (...) {
    untold = std::current_exception();
  }
  state_->print_story(unwinding || untold || world_marked_failed);
  state_->shut_down();
  if (untold && !unwinding) std::rethrow_exception(untold);
}

void mark_failed() { world_marked_failed = true; }

// -- programs and faults ---

std::string world::bootstrap() const { return state_->bootstrap; }
duration world::now() const { return duration{state_->steps.world().now() - state_->steps.began()}; }

void world::note(const std::string& text) {
  state_->require_world_thread("note()");
  state_->steps.world().say(text);
}

task world::add_program(const std::string& name, program_body body, const program_options& options) {
  state_->require_world_thread("spawn()");
  auto& programs = state_->programs;
  if (state_->is_shut_down) throw failure{"the world has ended"};
  if (name.empty()) throw failure{"a program needs a name"};
  if (std::ranges::count(programs, program(name).text, &program_host::name) > 0)
    throw failure{"there is a program " + pessoa::quoted(name) + " already: give each one its own name"};
  auto& machine = state_->steps.world().add_machine(program_address(programs.size() + 1));
  return task{programs.emplace_back(state_->steps, name, machine, std::move(body), options)};
}

void world::at(duration when, const fault& what, duration span) {
  state_->require_world_thread("at()");
  state_->faults.add(state_->steps.after(std::max(when, now()) - now()), what, span);
}

void world::strike(const fault& what, duration span) {
  state_->require_world_thread("strike()");
  state_->faults.add(state_->steps.world().now(), what, span);
  if (!state_->test->in_callback()) client::current_runtime().sleep_for({});
}

void world::chaos(duration span) {
  state_->require_world_thread("chaos()");
  state_->faults.draw_until(state_->steps.after(span));
}

void world::play(const std::string& path) {
  for (const auto& step : read_timeline_file(path))
    at(now() + step.at, step.what, step.span);
}

// -- running ---

bool world::run_until(const std::function<bool()>& done, duration limit) {
  state_->require_test_code("run_until()");
  auto& steps = state_->steps;
  const auto& clock = steps.world().time();
  const auto end = steps.after(limit);
  for (;;) {
    const auto asked_at = clock.now();
    const bool is_done = done();
    if (is_done || clock.now() >= end) {
      steps.record("the test", deed::kind::looks, trace());
      steps.throw_failure();
      return is_done;
    }
    const bool was_slow = clock.now() > asked_at;
    const auto next_look = steps.after(was_slow ? slow_look_interval : look_interval);
    const auto turns = steps.turns();
    steps.run(
        [&] {
          return steps.has_failure() || clock.now() >= next_look || (!was_slow && steps.turns() != turns);
        },
        end);
    steps.throw_failure();
  }
}

void world::run_for(duration span) {
  state_->require_test_code("run_for()");
  auto& steps = state_->steps;
  steps.run([&steps] { return steps.has_failure(); }, steps.after(span));
  steps.record("the test", deed::kind::looks, trace());
  steps.throw_failure();
}

// -- questions ---

const client::cluster& world::cluster() {
  state_->require_test_code("cluster()");
  return *state_->connection;
}

void world::create_topic(const std::string& name, int32_t partitions,
                         const std::map<std::string, std::string>& config) {
  state_->require_test_code("create_topic()");
  state_->value_of(client::admin{cluster()}.create_topic({name, partitions, {}, config}),
                   "creating topic " + pessoa::quoted(name));
  // A program's node must know the topic too.
  const auto is_known = [&](const sim::node_place& node) {
    return node.environment() == nullptr || node.environment()->routes->load()->find(name) != nullptr;
  };
  (void)run_until([&] { return std::ranges::all_of(state_->steps.world().nodes(), is_known); },
                  std::chrono::seconds{1});
}

std::vector<client::record> world::read(const std::string& topic) {
  state_->require_test_code("read()");
  std::vector<client::omission> left_out;
  auto records =
      state_->value_of(read_committed(cluster(), topic, left_out), "reading topic " + pessoa::quoted(topic));
  for (const auto& each : left_out)
    note("read() " + client::omission_message(each));
  return records;
}

int64_t world::lag(const std::string& group) {
  state_->require_test_code("lag()");
  auto& connection = state_->lag_connection;
  if (!connection) {
    client::settings settings;
    settings.set_all({{"bootstrap.servers", bootstrap()}, {"default.api.timeout.ms", "1000"}}).value();
    if (auto made = client::cluster::connect(settings)) connection = std::move(*made);
  }
  const auto found = connection ? lag_of_group(client::admin{*connection}, group) : unknown_lag;
  state_->steps.throw_failure();
  return found ? *found : unknown_lag;
}

uint64_t world::seed() const { return state_->steps.world().seed(); }
uint64_t world::trace() const { return state_->steps.world().tracing().value(); }
std::string world::story() const { return story_text(state_->steps.world().story(), state_->steps.began()); }

} // namespace pessoa::testkit
