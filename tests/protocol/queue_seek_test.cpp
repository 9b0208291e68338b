// The coordinator's seek keeps scheduled jobs, and revives the letters of the dead jobs that it delivers again.
#include "tests/protocol/group_fixture.hpp"
#include "tests/protocol/planted_histories.hpp"

#include <random>

using namespace pessoa;
using namespace pessoa::test;

namespace {

const topic_id letters_topic{{9}};

struct seek_world : group_world {
  explicit seek_world(const queue_progress& progress) {
    topics.set("t", 1);
    ask<p::group_acknowledged>(p::share_request{
        "q", p::seek_queue{.restored = {{at(0), progress}}, .restored_topics = {{topic_t, 1}}}});
  }
  queue_progress progress() {
    return ask<p::queue_described>(p::share_request{"q", p::describe_queue{}}).partitions.at(at(0)).progress;
  }
  queue_progress seek(p::seek_queue asked) {
    const auto answer = ask<p::group_acknowledged>(p::share_request{"q", std::move(asked)});
    REQUIRE(answer.error == group_error::none);
    return progress();
  }
};

std::string seek_history(uint32_t seed) {
  constexpr int64_t records = 30;
  std::mt19937 random{seed};
  queue_progress before{.end = offset{records}, .retries = {.series = 1}};
  std::vector<p::unretried_letters::letter> letters;
  for (offset letter{0}; letter < offset{20}; ++letter) {
    letters.push_back({letter, offset{static_cast<int64_t>(random() % records)}});
    if (random() % 4 == 0)
      before.retries.add(letters_topic, {letter, letter + 1}); // after the front has read it
    else
      ++before.dead;
  }
  const offset position{static_cast<int64_t>(random() % records)};
  const auto after = seek_world{before}.seek(
      {.positions = {{at(0), position}}, .letters = {{at(0), {{}, {{letters_topic, letters}}}}}});
  int64_t dead = 0;
  for (const auto& [letter, record] : letters) {
    const bool stays_dead = record < position && !before.retries.has_retried(letters_topic, letter);
    if (after.retries.has_retried(letters_topic, letter) == stays_dead)
      return stays_dead ? "a dead job is lost" : "a job can run twice";
    dead += stays_dead ? 1 : 0;
  }
  return after.dead == dead ? "" : "the count of dead jobs is wrong";
}

} // namespace

TEST_CASE("queue seek: scheduled jobs stay unless the request drops them", "[queue]") {
  seek_world w{{.end = offset{5}, .timing = due_progress{.waiting = 2}}};
  w.topics.has_due = true;
  const auto kept = w.seek({{{at(0), offset{8}}}}).timing.value();
  CHECK(kept == due_progress{{w.wall + 1, no_offset}, offset{0}, due_progress::uncounted});
  const auto dropped =
      w.seek({.positions = {{at(0), offset{9}}}, .keeps_due_after = no_timestamp}).timing.value();
  CHECK(dropped == due_progress{kept.cursor, offset{9}, 0});
}

TEST_CASE("queue seek: one that may lack letters changes nothing, and can be repeated", "[queue]") {
  const queue_progress before{.end = offset{5}, .dead = 1, .retries = {.series = 1}};
  seek_world w{before};
  p::seek_queue seek{{{at(0), offset{0}}}};
  if (GENERATE(false, true)) seek.letters[at(0)].read_after.sequence = 7;
  CHECK(w.ask<p::group_refused>(p::share_request{"q", seek}).why.code == ec::overloaded);
  CHECK(w.progress() == before);
}

TEST_CASE("queue seek: exactly the letters of records from the position on count as retried", "[queue]") {
  CHECK_THAT(first_broken_rule(seek_history), Catch::Equals(""));
  CHECK_THAT(first_broken_rule(seek_history, "seek_revives_earlier_records"),
             Catch::StartsWith("a dead job is lost"));
  CHECK_THAT(first_broken_rule(seek_history, "seek_leaves_letters_dead"),
             Catch::StartsWith("a job can run twice"));
}
