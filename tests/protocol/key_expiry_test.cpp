#include "protocol/index/key_requests.hpp"
#include "tests/protocol/replicated_fixture.hpp"

using namespace pessoa;
using namespace pessoa::protocol;

namespace {

// Five records are committed. The key's only one is at offset 1, and those below 3 are beyond the retention.
struct expiry_fixture : replicated_fixture {
  using kind = key_step::kind;
  static constexpr uint64_t key_hash = 7;
  std::optional<key_requests> requests;
  std::map<request_id, key_step> last_steps;

  expiry_fixture() {
    begin(5);
    join_all();
    requests.emplace(*leader);
  }

  void take(const key_steps& steps) {
    for (const auto& step : steps) {
      last_steps.insert_or_assign(step.id, step);
      if (step.what == kind::expire) note(leader->remove_before(step.position, now));
    }
  }
  void advance() { take(requests->advance(now)); }
  void read(request_id id) {
    take(requests->read(id, now + std::chrono::seconds{5}));
    take(requests->confirmed(id));
  }
  void renew(request_id id) {
    take(requests->append(id, key_hash, offset{1}, now + std::chrono::seconds{5}));
  }
  void answer(request_id id, const lookup_outcome& outcome) {
    REQUIRE(step_of(id) == kind::look_up);
    last_steps.erase(id);
    take(requests->looked_up(id, outcome));
    advance();
  }
  void find_expired(request_id id) {
    answer(id, {.position = offset{5}, .expired = awaited_expiry{offset{1}, offset{3}}});
  }
  void find_absent(request_id id, int64_t position = 5) {
    answer(id, {.position = offset{position}, .relied_start = leader->log_start()});
  }
  void find_present(request_id id) { answer(id, {.position = offset{5}, .present = offset{1}}); }
  void remove_at(int node, int64_t durable_end = 5) {
    report(node, durable_end, 0, 3);
    advance();
  }
  void remove_everywhere() {
    remove_at(2);
    remove_at(3);
    move_start(3);
    advance();
  }
  [[nodiscard]] std::optional<kind> step_of(request_id id) const {
    const auto found = last_steps.find(id);
    return found == last_steps.end() ? std::nullopt : std::optional{found->second.what};
  }
};

topic_config leases_of(int64_t retention_ms) {
  topic_config out;
  out.index_keys = true;
  out.retention_ms = retention_ms;
  return out;
}

} // namespace

TEST_CASE_METHOD(expiry_fixture, "expiry: a key is absent only after every in-sync replica has removed it",
                 "[protocol][index]") {
  read(1);
  find_expired(1);
  CHECK(leader->wanted_start() == offset{3});
  remove_at(2);
  CHECK(step_of(1) == kind::expire);
  remove_at(3);
  CHECK(step_of(1) == kind::expire);
  move_start(3);
  advance();
  find_absent(1);
  CHECK(step_of(1) == kind::deliver);
}

TEST_CASE_METHOD(expiry_fixture, "expiry: a log start that a follower lacks makes no key absent",
                 "[protocol][index]") {
  move_start(3);
  read(1);
  find_absent(1);
  remove_at(2);
  CHECK(step_of(1) == std::nullopt);
  SECTION("until the follower has it") {
    remove_at(3);
    find_absent(1);
    CHECK(step_of(1) == kind::deliver);
  }
  SECTION("and the lookup fails with that reason") {
    now += std::chrono::seconds{5};
    advance();
    CHECK(step_of(1) == kind::expiry_is_unsettled);
  }
}

TEST_CASE_METHOD(expiry_fixture, "expiry: a record whose removal has begun is not renewed",
                 "[protocol][index]") {
  renew(1);
  read(2);
  find_expired(2);
  find_present(1);
  CHECK(step_of(1) != kind::append);
  remove_everywhere();
  find_absent(1);
  take(requests->confirmed(1));
  CHECK(step_of(1) == kind::refuse);
}

TEST_CASE_METHOD(expiry_fixture, "expiry: a key is not absent while its renewal waits for the commit",
                 "[protocol][index]") {
  renew(1);
  find_present(1);
  REQUIRE(step_of(1) == kind::append);
  produce(plain_batch());
  read(2);
  read(3);
  find_expired(2);
  remove_everywhere();
  CHECK(step_of(2) == kind::expire);
  commit_all();
  remove_at(2, 6);
  remove_at(3, 6);
  CHECK(last_steps.at(2).position == offset{6});
  // This lookup began before the commit, and has seen the new start.
  find_absent(3);
  CHECK(step_of(3) == kind::look_up);
  CHECK(last_steps.at(3).position == offset{6});
}

TEST_CASE("expiry: only an index of keys with a limit of time has a cutoff", "[protocol][index]") {
  const timestamp wall{10'000};
  auto config = leases_of(3000);
  CHECK(key_retention{config}.cutoff(wall) == timestamp{7000});
  config.cleanup = cleanup_policy::compact_and_remove;
  CHECK(key_retention{config}.cutoff(wall) == timestamp{7000});
  config.cleanup = cleanup_policy::compact;
  CHECK(key_retention{config}.cutoff(wall) == no_timestamp);
  CHECK(key_retention{leases_of(-1)}.cutoff(wall) == no_timestamp);
  CHECK(key_retention{leases_of(INT64_MAX)}.cutoff(wall) == no_timestamp);
}

TEST_CASE("expiry: an answer to a follower spans a hundredth of the retention, or all that has expired",
          "[protocol][index]") {
  const key_retention retention{leases_of(100'000)};
  const timestamp wall{1'000'000};
  CHECK(retention.answer_limit(timestamp{950'000}, wall) == timestamp{951'000});
  CHECK(retention.answer_limit(timestamp{1}, wall) == timestamp{900'000});
  CHECK(key_retention{leases_of(-1)}.is_one_age(timestamp{1}, wall));
}
