// pessoa mirror run --from HOST:PORT [--from-config FILE] [--topic PATTERN] [--no-schemas] [--allow-hidden]
#include "services/mirror/group_copier.hpp"
#include "services/mirror/mirror.hpp"
#include "services/mirror/record_copier.hpp"
#include "services/mirror/reporter.hpp"
#include "services/mirror/status_text.hpp"
#include "services/mirror/topic_copier.hpp"
#include "services/program/interrupt.hpp"
#include "services/program/log_flag.hpp"

#include <future>

namespace pessoa::mirror {

namespace {

constexpr std::chrono::seconds topic_interval{30}, group_interval{5};

// The problems of a repeated pass. One that may pass by itself counts when the pass before has had one too.
class lasting_problems {
public:
  lasting_problems(mirror_context& mirror, std::string mirror_context::*shown)
      : mirror_(mirror), shown_(shown) {}

  void set(const std::vector<client::error>& problems) {
    std::vector<std::string> texts;
    std::set<std::string> told;
    for (const auto& problem : problems)
      if (had_problems_ || !is_transient(problem)) {
        texts.push_back(reason_of(problem));
        told.insert(texts.back() + (problem.code == ec::topic_exists ? "; " + problem.hint : ""));
      }
    had_problems_ = !problems.empty();
    std::unique_lock lock{mirror_.mutex};
    if (mirror_.is_stopping) return;
    mirror_.*shown_ = summary_of(texts);
    lock.unlock();
    for (const auto& text : told)
      if (!told_.contains(text)) mirror_.warn("not copied: " + text);
    told_ = std::move(told);
  }

private:
  mirror_context& mirror_;
  std::string mirror_context::*shown_;
  bool had_problems_ = false;
  std::set<std::string> told_;
};

void keep_copying_topics(mirror_context& mirror, lasting_problems& problems) {
  std::vector<client::error> of_topics;
  // The second pass comes early, with the log starts that the first fetches have brought.
  for (auto pause = group_interval;;) {
    std::unique_lock lock{mirror.mutex};
    if (!mirror.wait(lock, pause, [&] { return mirror.wants_topics; })) return;
    mirror.wants_topics = false;
    lock.unlock();
    const auto pass = copy_topics(mirror, missing_topics::create);
    if (pass) of_topics = pass->problems;
    auto all = of_topics;
    if (!pass) all.emplace_back(ec::timed_out, "new topics and settings: " + reason_of(pass.error()));
    problems.set(all);
    pause = std::ranges::any_of(all, is_transient) ? group_interval : topic_interval;
  }
}

void keep_copying_groups(mirror_context& mirror) {
  group_copier groups{mirror};
  lasting_problems problems{mirror, &mirror_context::groups_left_out};
  std::vector<std::string> told;
  for (std::chrono::seconds pause{1};; pause = group_interval) {
    std::unique_lock lock{mirror.mutex};
    if (!mirror.wait(lock, pause, [] { return false; })) return;
    lock.unlock();
    const auto pass = groups.copy(false);
    std::vector<client::error> all;
    if (pass) {
      for (const auto& group : pass->groups)
        if (group.problem) all.emplace_back(ec::timed_out, group.problem->message);
      if (pass->stall) all.emplace_back(ec::timed_out, *pass->stall);
    } else {
      all.emplace_back(ec::timed_out, "group offsets: " + reason_of(pass.error()));
    }
    problems.set(all);
    if (!pass) continue;
    for (const auto& note : pass->notes)
      if (std::ranges::count(told, note) == 0) mirror.say(note);
    told = pass->notes;
  }
}

// Error: that of the last report.
client::result<void> copy_until_stopped(mirror_context& mirror, lasting_problems& topic_problems) {
  {
    const record_copier records{mirror};
    const std::jthread groups{[&] { keep_copying_groups(mirror); }};
    keep_copying_topics(mirror, topic_problems);
  }
  return publish_reports(mirror);
}

int run_mirror(program::console& term, const mirror_options& options) {
  constexpr std::chrono::seconds ending_max{3};
  const auto opened = mirror_context::open(options, term);
  if (!opened) return program::fail(term, opened.error());
  auto& mirror = **opened;
  const auto first = copy_topics(mirror, missing_topics::create);
  if (!first) return program::fail(term, first.error());
  const auto lasting = std::ranges::find_if_not(first->problems, is_transient);
  if (mirror.copies.empty() && lasting != first->problems.end())
    return program::fail_at_runtime(term, *lasting);
  lasting_problems problems{mirror, &mirror_context::topics_left_out};
  problems.set(first->problems);
  for (const auto& name : first->promoted)
    mirror.say("topic " + name + " was promoted, and is left alone");

  const program::interrupts signals;
  mirror.say("mirroring " + options.from + "; 'pessoa mirror status' shows the lag");
  auto copying = std::async(std::launch::async, [&] { return copy_until_stopped(mirror, problems); });
  while (signals.wait_for(std::chrono::hours{1})) {
  }
  mirror.stop();
  mirror.source->interrupt();
  // Nothing is lost with the calls that this breaks off.
  if (copying.wait_for(ending_max) == std::future_status::timeout) mirror.destination.close();
  const auto reported = copying.get();
  if (!reported) term.warn("the destination has not stored the last report: " + reason_of(reported.error()));
  auto status = own_status(mirror);
  std::erase_if(status.partitions, [](const reports::mirrored_partition& one) { return !one.report; });
  print_mirror_status(term, status, options.as_json);
  return reported && status.is_healthy() ? program::exit_ok : program::exit_unhealthy;
}

} // namespace

void add_mirror_run(program::command mirror, program::invocation& inv) {
  auto app = mirror.add_subcommand("run", "Copy the source's topics and group offsets, until it is ended");
  program::add_log_format(app, inv.term);
  app.footer("No existing topic is touched. Consumers may read the copies; producers wait for 'pessoa mirror "
             "promote'.\n"
             "It may be killed or run twice, and goes on where the copies end.");
  auto o = std::make_shared<mirror_options>();
  add_mirror_options(app, *o).required();
  app.callback([&inv, o] { inv.run = [&term = inv.term, o] { return run_mirror(term, *o); }; });
}

} // namespace pessoa::mirror
