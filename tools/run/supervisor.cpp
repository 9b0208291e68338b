#include "tools/run/supervisor.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/shell_word.hpp"
#include "services/connect/runtime/topic_patterns.hpp"
#include "services/program/interrupt.hpp"

#include <algorithm>

namespace pessoa::run {

namespace {

using namespace std::chrono_literals;
using std::chrono::steady_clock;

constexpr auto topic_pause = 200ms;
constexpr auto quiet_wait = 30s, restart_pause_min = 1s, restart_pause_max = 30s;

// Any trouble ends the wait, since the part itself reports that best.
void await_topics(const part& of, const surroundings& around, program::console& term,
                  const program::metrics_output& report) {
  if (of.declared_topics.empty() && of.writers.empty()) return;
  const auto cluster = connect::connect_as_configured(around.config, around.connection, term);
  if (!cluster) return;
  const program::interrupts signals{term.stop_token()};
  const auto await = [&](const std::string& topic, const std::string& why, std::chrono::seconds quiet_time) {
    const auto waiting = joined("waiting for topic ", topic, ", which ", why);
    for (auto say_at = steady_clock::now() + quiet_time; !signals.raised();
         (void)signals.wait_for(topic_pause)) {
      if (const auto exists = has_topic_like(*cluster, topic); !exists || *exists) return;
      report("", waiting);
      if (steady_clock::now() < say_at) continue;
      term.say(waiting);
      say_at = steady_clock::time_point::max();
    }
  };
  const auto apply = command_for("apply", around.config.path.empty() ? "FILE" : around.config.path);
  for (const auto& topic : of.declared_topics)
    await(topic, "the file declares; create it with: " + apply, 0s);
  for (const auto& [topic, writer] : of.writers)
    await(topic, joined('[', writer, "] creates"), quiet_wait);
}

} // namespace

client::result<bool> has_topic_like(const client::cluster& cluster, const std::string& name) {
  if (connect::is_topic_pattern(name)) {
    PESSOA_TRY(const auto matches, connect::expand_patterns({name}, cluster));
    return matches.front() != name;
  }
  const auto found = cluster.topic(name);
  if (!found && found.error().code != ec::unknown_topic) return found.error();
  return found.ok();
}

void supervisor::follow(const pipeline& file) {
  const bool is_first = parts_.empty();
  for (const auto& [name, each] : parts_)
    if (!std::ranges::contains(file.parts, name, &part::name) && each->thread.request_stop())
      term_.say("stopping [" + name + "], which the file no longer has; its positions stay");
  for (const auto& wanted : file.parts) {
    auto& own = parts_[wanted.name];
    const bool is_running = own && !own->has_ended && !own->thread.get_stop_token().stop_requested();
    const bool awaits_other_topics =
        is_running && own->is_waiting
        && (own->of.declared_topics != wanted.declared_topics || own->of.writers != wanted.writers);
    if (is_running && own->of.settings == wanted.settings && !awaits_other_topics) continue;
    if (!is_first) term_.say((is_running ? "restarting [" : "starting [") + wanted.name + ']');
    if (own) own->thread.request_stop();
    auto former = std::exchange(own, std::make_unique<running>(wanted, file.around));
    own->thread =
        std::jthread{[this, &next = *own, former = std::move(former)](const std::stop_token& stop) mutable {
          if (!next.of.may_overlap) former.reset();
          keep_running(next, stop);
          former.reset();
          board_.remove(next.of.name);
        }};
  }
}

void supervisor::keep_running(running& own, const std::stop_token& stop) {
  const auto& name = own.of.name;
  program::console term{term_, name, stop};
  const program::interrupts signals{stop};
  const program::metrics_output report = [&](std::string metrics, std::string not_ready) {
    own.has_ended = false;
    board_.update(name, std::move(metrics), std::move(not_ready));
  };
  report("", "it is starting");
  for (auto pause = restart_pause_min;; pause = std::min(2 * pause, restart_pause_max)) {
    await_topics(own.of, *own.around, term, report);
    if (signals.raised()) return;
    own.is_waiting = false;
    const auto began = steady_clock::now();
    own.has_failed = own.of.run(term, report) != program::exit_ok;
    own.is_waiting = own.has_ended = true;
    if (signals.raised()) return;
    board_.note_end(name);
    // Another process has a newer statement, which a restart would replace in turn.
    if (!own.has_failed) break;
    if (steady_clock::now() - began > restart_pause_max) pause = restart_pause_min;
    term.say(joined("it starts again in ", pause.count(), " s, or at SIGHUP"));
    if (!signals.wait_for(pause)) return;
  }
  term.say("it starts again at SIGHUP");
  while (signals.wait_for(1h)) {
  }
}

std::vector<std::string> supervisor::stop() {
  std::vector<std::string> current, failed;
  for (const auto& [name, each] : parts_)
    if (each->thread.request_stop()) current.push_back(name);
  for (const auto& [name, each] : parts_) {
    each->thread.join();
    if (each->has_failed && std::ranges::contains(current, name)) failed.push_back(name);
  }
  return failed;
}

} // namespace pessoa::run
