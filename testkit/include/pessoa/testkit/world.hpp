// A cluster of real nodes and the programs under test, in virtual time. The same seed gives the same run.
//
// Each program is a thread, and only one thread runs at a time. Time passes while the test's own thread waits: in
// run_until(), or in any call of the client. A process has one world at a time.
#pragma once

#include "pessoa/admin.hpp"
#include "pessoa/testkit/faults.hpp"
#include "pessoa/testkit/seeds.hpp"

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <stdexcept>
#include <stop_token>
#include <string>
#include <type_traits>
#include <vector>

namespace pessoa::testkit {

// The test cannot go on: a program has failed, a fault has no target, an argument is wrong.
class failure : public std::runtime_error {
public:
  using std::runtime_error::runtime_error;
};

struct world_options {
  int32_t nodes = 3; // 1 to 7
  testkit::seed seed = 1;
  std::map<std::string, std::string> node_settings = {}; // by the flags of `pessoa start`, without the dashes
  // Real time. A program that runs so long without a call of the client ends the test's process, with a message.
  std::chrono::milliseconds yield_timeout = std::chrono::seconds{10};
  std::vector<std::string> sites = {}; // the nodes take them in turn, as their --rack
  // Between nodes of different sites, at most 250 ms; also their --round-trip. Programs are near every node.
  std::chrono::milliseconds round_trip{0};
};

struct program_options {
  // It starts again so long after a fault has ended it, or after it has returned an error.
  std::optional<duration> restart = {};
};

class program_host;

// A program of a world. Must not be used after the world's end.
class task {
public:
  explicit task(program_host& host) : host_(&host) {}

  // It has returned, or request_stop() has ended it, and it will not start again.
  [[nodiscard]] bool ended() const;
  [[nodiscard]] bool running() const;
  [[nodiscard]] uint64_t starts() const;
  // As the fault `stop`, but it does not start again.
  void request_stop() const;

private:
  program_host* host_;
};

// The code of a program; world::spawn() makes it.
struct program_body {
  std::function<client::result<void>(const std::stop_token&)> run;
  bool stoppable = false;
};

class world {
public:
  // Of a group that is unknown, or that cannot be asked now.
  static constexpr int64_t unknown_lag = INT64_MAX;

  // Returns when the cluster is healthy; that is time 0.
  explicit world(const world_options& options = {});
  // Ends all programs, also the killed ones: each call of the client returns shutting_down. So what they use must be
  // declared before the world. Throws a failure that nothing has thrown yet.
  ~world() noexcept(false);
  world(const world&) = delete;
  world& operator=(const world&) = delete;

  // -- for the test and its programs ---
  [[nodiscard]] std::string bootstrap() const;
  [[nodiscard]] duration now() const;
  // A line of your own in the story.
  void note(const std::string& text);

  // `body` takes nothing or a std::stop_token, and returns nothing or a client::result<void>. Each start runs a copy of it.
  // An exception fails the test; so does an error, unless the program has `restart`.
  template <class Body>
  task spawn(const std::string& name, Body body, const program_options& options = {}) {
    constexpr bool stoppable = std::is_invocable_v<Body&, std::stop_token>;
    auto run = [body = std::move(body)](const std::stop_token& stop) mutable {
      if constexpr (stoppable)
        return outcome_of([&] { return body(stop); });
      else
        return outcome_of(body);
    };
    return add_program(name, {std::move(run), stoppable}, options);
  }

  // The fault lasts for `span`. Only kill, stop and power need none: a node then starts again at once, and a program as its
  // options say. A time that has passed counts as now. A fault that finds no target fails the test.
  void at(duration when, const fault& what, duration span = {});
  // Now. A program that kills itself ends at this very line.
  void strike(const fault& what, duration span = {});
  // Faults drawn from the seed, one at a time; all are over after `span`. Only programs with `restart` are killed.
  void chaos(duration span = std::chrono::seconds{30});
  // The `timeline` of a scenario file, with its times counted from now.
  void play(const std::string& path);

  // -- for the test's own thread. All throw what a program has thrown meanwhile, or a `failure` ---
  // False: `limit` has passed, counted from now. `done` is asked whenever a program has run, and may use the client.
  [[nodiscard]] bool run_until(const std::function<bool()>& done, duration limit);
  void run_for(duration span);

  // The test's own connection, which no fault of a program strikes.
  const client::cluster& cluster();
  void create_topic(const std::string& name, int32_t partitions = 1,
                    const std::map<std::string, std::string>& config = {});
  // All committed records, partition by partition. It stops before an open transaction, and says so in the story.
  std::vector<client::record> read(const std::string& topic);
  // The offsets that a consumer group or stream application has not committed, in the topics that it reads.
  int64_t lag(const std::string& group);

  [[nodiscard]] uint64_t seed() const;
  // A hash of all steps and all bytes on the network so far.
  [[nodiscard]] uint64_t trace() const;
  // The events so far, one a line. A failed test prints it, and so does every test with PESSOA_STORY=1.
  [[nodiscard]] std::string story() const;

private:
  template <class Call>
  static client::result<void> outcome_of(Call&& call) {
    if constexpr (std::is_void_v<decltype(call())>) {
      call();
      return {};
    } else {
      return call();
    }
  }
  task add_program(const std::string& name, program_body body, const program_options& options);

  struct state;
  std::unique_ptr<state> state_;
};

// The world, if there is one, prints its seed and story at its end. With Catch2 every failed assertion calls this.
void mark_failed();

} // namespace pessoa::testkit
