// Dead letters while rules, users and the chooser of their topic change.
#include "protocol/access/decision.hpp"
#include "tests/protocol/planted_histories.hpp"
#include "tests/protocol/queue_fixture.hpp"

#include <random>

using namespace pessoa;
using namespace pessoa::test;

namespace {

constexpr std::array letter_users{"ana", "bob", "*"};
constexpr std::array letter_hosts{"10.0.0.1", "10.0.0.2", "*"};

share_settings letter_choice(bool copies = true) {
  return {{dead_letter_topic_setting, "dead"}, {dead_letter_copy_setting, copies ? "true" : "false"}};
}

struct secured_queue : queue_world {
  secured_queue() : queue_world(letter_choice()) { rights.mode = security_mode::enforcing; }

  void choose(const letter_chooser& who, bool copies = true) {
    configure(letter_choice(copies), who);
    pass(1100ms);
  }
  void allow(const std::string& user, access_operation operation, const std::string& topic) {
    rights.rules.insert({"User:" + user, resource_kind::topic, topic, false, operation});
  }
  [[nodiscard]] bool may(const std::string& principal, const std::string& host, access_operation operation,
                         const std::string& topic) const {
    return p::decide_access(rights, {principal, host, operation, resource_kind::topic, topic}).allowed;
  }
  void fail_job() {
    produce("k");
    const offset job{fetch("a").at(0)};
    p::worker_request asked;
    asked.acknowledgements[at(0)] = {{job, job, acknowledge_type::reject}};
    asked.acknowledgements[at(0)].front().reason = "salary";
    send("a", std::move(asked));
  }
};

class letter_history {
public:
  explicit letter_history(uint32_t seed) : random_(seed) {}

  std::string run() {
    for (int step = 0; step < 30; ++step) {
      const auto before = w_.letters.size();
      take_step();
      w_.pass(250ms);
      if (w_.letters.size() > before && !may_copy()) return "a job is copied without the right";
      if (chooser_.is_known() && may_copy() && w_.letters.size() < jobs_)
        return "an allowed letter is missing";
    }
    w_.choose({letter_chooser::secret});
    w_.pass(250ms);
    const auto has_copy = [](const decoded_record& letter) { return letter.value.has_value(); };
    return w_.letters.size() == jobs_ && std::ranges::all_of(w_.letters, has_copy) ? "" : "a job is lost";
  }

private:
  size_t pick(size_t count) { return random_() % count; }

  void take_step() {
    const auto kind = pick(10);
    const std::string user = letter_users.at(pick(2));
    auto& rules = w_.rights.rules;
    if (kind < 4) {
      rules.insert(
          {std::string{"User:"} + letter_users.at(pick(3)), resource_kind::topic,
           std::array{"t", "dead", "*"}.at(pick(3)), false,
           std::array{access_operation::read, access_operation::write, access_operation::all}.at(pick(3)),
           pick(6) == 0, letter_hosts.at(pick(3))});
    } else if (kind == 4 && !rules.empty()) {
      rules.erase(std::next(rules.begin(), static_cast<std::ptrdiff_t>(pick(rules.size()))));
    } else if (kind == 5) {
      if (w_.rights.users.erase(user) == 0) w_.rights.users[user].admin = pick(4) == 0;
    } else if (kind == 6) {
      chooser_ = pick(3) == 0 ? letter_chooser{}
                              : letter_chooser{"User:" + user, letter_hosts.at(pick(2)), pick(2) == 0};
      w_.choose(chooser_);
    } else {
      ++jobs_;
      w_.fail_job();
    }
  }

  [[nodiscard]] bool may_copy() const {
    using enum access_operation;
    if (const auto& [principal, host, has_password] = chooser_; chooser_.is_known())
      return w_.may(principal, host, read, "t") && w_.may(principal, host, write, "dead")
             && (!has_password || w_.rights.account_of(principal) != nullptr);
    for (const auto* principal : {"User:ana", "User:bob", "User:other"})
      for (const auto* host : {"10.0.0.1", "10.0.0.2", "10.0.0.3"})
        if (w_.may(principal, host, read, "dead") && !w_.may(principal, host, read, "t")) return false;
    return true;
  }

  std::mt19937 random_;
  secured_queue w_;
  letter_chooser chooser_;
  size_t jobs_ = 0;
};

} // namespace

TEST_CASE("dead letters: a job is copied only with the right to it, and waits otherwise", "[queue]") {
  const auto history = [](uint32_t seed) { return letter_history{seed}.run(); };
  CHECK_THAT(first_broken_rule(history), Catch::Equals(""));
  for (const auto* plant :
       {"letters_without_the_read_right", "deleted_chooser_counts", "unknown_chooser_is_trusted"})
    CHECK_THAT(first_broken_rule(history, plant), Catch::StartsWith("a job is copied without the right"));
}

TEST_CASE_METHOD(secured_queue, "dead letters: the chooser outlasts failovers and other settings",
                 "[queue]") {
  allow("ana", access_operation::all, "dead");
  choose({"User:ana", "10.0.0.1"});
  configure({{"share.delivery.count.limit", "3"}}, {letter_chooser::secret});
  coordinator.fail_over();
  restart();
  fail_job();
  CHECK(letters.empty());
  CHECK_THAT(dispatcher->trouble(), Catch::Contains("User:ana") && Catch::Contains("'read' on topic 't'")
                                        && Catch::Contains("pessoa queue alter q"));
  allow("ana", access_operation::read, "t");
  pass(1s);
  CHECK(letters.size() == 1);
  CHECK(dispatcher->trouble().empty());
}

TEST_CASE_METHOD(secured_queue, "dead letters: without a copy, the worker's reason needs the right too",
                 "[queue]") {
  allow("ana", access_operation::all, "dead");
  choose(GENERATE(letter_chooser{}, letter_chooser{"User:ana", "10.0.0.1"}), false);
  fail_job();
  allow("ana", access_operation::read, "t");
  fail_job();
  REQUIRE(letters.size() == 2);
  CHECK(header_of(letters[0], "message") == "Offset rejected by client.");
  CHECK(header_of(letters[1], "message") == "Offset rejected by client. salary");
}

TEST_CASE_METHOD(secured_queue,
                 "dead letters: one that may be written already is finished after a revocation", "[queue]") {
  allow("ana", access_operation::all, "*");
  choose({"User:ana", "10.0.0.1"});
  loses_letter_answers = true;
  fail_job();
  rights.rules.clear();
  loses_letter_answers = false;
  fail_job();
  pass(4s);
  CHECK(letters.size() == 1);
  CHECK(stored_progress().dead == 1);
  CHECK(stored_progress().count_by_state().dying == 1);
}
