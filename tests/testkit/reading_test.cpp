// world::read() against each event that can cut it short. Its result is whole, or it says what it lacks.
#include "pessoa/access.hpp"
#include "tests/testkit/programs.hpp"

#include <functional>
#include <string>
#include <vector>

namespace pessoa::testkit::programs {

namespace {

constexpr int count = 40; // records, so large that reading takes several fetches

// The key is the number modulo 100.
void write(client::producer& to, int first, int end) {
  for (int number = first; number < end; ++number)
    to.send("t", record{.key = std::to_string(number % 100),
                        .value = std::to_string(number) + std::string(100'000, ' ')})
        .get()
        .value();
}

void write(const world& w, int first, int end) {
  auto to = client::producer::create(connect_to(w, {{"compression.type", "none"}})).value();
  write(to, first, end);
}

std::vector<int> numbers(int first, int end, std::vector<int> before = {}) {
  for (int number = first; number < end; ++number)
    before.push_back(number);
  return before;
}

struct filled_world {
  filled_world() {
    w.create_topic("t");
    write(w, 0, count);
  }

  client::producer begin_transaction() {
    auto to = client::producer::create(connect_to(w, {{"transactional.id", "loader"}})).value();
    to.begin_transaction().value();
    write(to, count, count + 2);
    return to;
  }

  // A quota makes the next read last for seconds, and the event happens early in it.
  void meanwhile(const std::function<void(const client::admin&)>& event) {
    client::access_admin{w.cluster()}
        .set_quota({{.client_id = "*"}, quota_kind::consume_bytes, 100'000})
        .value();
    w.run_for(100ms);
    w.spawn("event", [this, event] {
      sleep_for(100ms);
      event(client::admin{connect_to(w)});
    });
  }

  std::vector<int> read() {
    std::vector<int> out;
    for (const auto& each : w.read("t"))
      out.push_back(std::stoi(each.value.value()));
    return out;
  }

  world w{{.nodes = 1, .node_settings = {{"upkeep-interval", "100ms"}}}};
};

} // namespace

TEST_CASE_METHOD(filled_world, "testkit: read() is whole, or says what it lacks") {
  SECTION("markers and aborted records at the end") {
    begin_transaction().abort_transaction().value();
    w.run_for(1s);
    CHECK(read() == numbers(0, count));
    CHECK_THAT(w.story(), !Contains("read()"));
  }
  SECTION("an open transaction") {
    const auto open = begin_transaction();
    write(w, 50, 51);
    CHECK(read() == numbers(0, count));
    CHECK_THAT(w.story(),
               Contains("read() stopped before an open transaction, without offsets 40 to 42 of t-0"));
  }
  SECTION("retention that overtakes it") {
    meanwhile([](const client::admin& admin) { admin.delete_records({"t", 0}, count - 1).value(); });
    CHECK_THROWS_WITH(read(), Contains("t-0") && Contains("is outside the log"));
  }
  SECTION("compaction that replaces unread records") {
    meanwhile([this](const client::admin& admin) {
      write(w, 138, 140);
      admin.alter_topic({"t", {}, {{"cleanup.policy", "compact"}, {"max.compaction.lag.ms", "50"}}}).value();
    });
    CHECK(read() == numbers(138, 140, numbers(0, 38)));
  }
  SECTION("records that arrive meanwhile") {
    meanwhile([this](const client::admin&) { write(w, count, count + 2); });
    CHECK(read() == numbers(0, count));
    CHECK(read() == numbers(0, count + 2));
  }
}

} // namespace pessoa::testkit::programs
