// A worker's tables are kept only while their changelog can bring them up to date.
#include "services/streams/worker/local_state.hpp"
#include "simulations/disk/sim_disk.hpp"

#include <catch2/catch.hpp>

namespace pessoa::streams::test {

using Catch::Contains;

namespace {

struct state_fixture {
  seeded_random random{1};
  sim::sim_disk disk{random};
  result<state_directory> directory = state_directory::open(disk.env(), "/state", "app");
  client::known_topic changelog{
      {}, {.name = "app.n.changelog", .id = "first", .config = {{"delete.retention.ms", "1000"}}}};

  local_state state() { return {*directory, "n", changelog, 3, 1 << 20}; }

  static result<void> put(local_state& into, int64_t position, const std::string& value) {
    persistence::table_batch batch;
    batch.put("key" + std::to_string(position), value);
    return into.apply(batch, position);
  }
};

} // namespace

TEST_CASE_METHOD(state_fixture, "local state: it is discarded when the changelog cannot bring it up to date",
                 "[streams]") {
  {
    auto before = state();
    before.prepare(0).value();
    put(before, 7, "value").value();
  }
  auto discarded = [&](int64_t end) {
    auto after = state();
    const auto why = after.prepare(end).value();
    CHECK(after.position() == (why ? -1 : 7));
    CHECK(after.get("key7").has_value() == !why);
    return why.value_or("");
  };
  SECTION("current") { CHECK(discarded(7).empty()); }
  SECTION("ahead") { CHECK_THAT(discarded(6), Contains("ahead")); }
  SECTION("of another topic") {
    changelog.info.id = "second";
    CHECK_THAT(discarded(9), Contains("deleted topic"));
  }
}

TEST_CASE_METHOD(state_fixture, "local state: it keeps its receipt, and that of an earlier release has none",
                 "[streams]") {
  {
    auto released = persistence::table::open(disk.env(), directory->path() + "/n-3").value().store;
    persistence::table_batch batch;
    std::string source;
    append_sortable(source, 0);
    batch.put("#source", source + "first");
    released->write(batch, 7).value();
  }
  {
    auto upgraded = state();
    CHECK(!upgraded.prepare(7).value());
    CHECK(upgraded.position() == 7);
    CHECK(!upgraded.receipt());
    upgraded.set_receipt({8, 2, 1234});
    put(upgraded, 9, "value").value();
  }
  auto reopened = state();
  CHECK(!reopened.prepare(9).value());
  const auto receipt = reopened.receipt().value_or(client::write_receipt{});
  CHECK(receipt.offset == 8);
  CHECK(receipt.epoch == 2);
  CHECK(receipt.timestamp_ms == 1234);
  CHECK(reopened.check_new_record(9).ok());
  CHECK_THAT(reopened.check_new_record(8).error().message, Contains("went back from offset 9 to 8"));
  reopened.discard().value();
  CHECK(!reopened.receipt());
}

TEST_CASE_METHOD(state_fixture, "local state: the mark at which it began is stored with its changes",
                 "[streams]") {
  {
    auto before = state();
    before.prepare(0).value();
    CHECK(!before.stored_position().deletions.began_at());
    before.set_began_at(40);
    put(before, 7, "value").value();
  }
  auto after = state();
  after.prepare(50).value();
  CHECK(after.stored_position().deletions.began_at() == 40);
  after.discard().value();
  CHECK(!after.stored_position().deletions.began_at());
}

TEST_CASE_METHOD(state_fixture, "local state: a full disk is reported with the position and a remedy",
                 "[streams]") {
  auto table = state();
  table.prepare(0).value();
  put(table, 7, "small").value();
  disk.set_capacity(disk.bytes_used() + 100);
  const auto why = put(table, 9, std::string(100'000, 'x')).error();
  CHECK(why.code == ec::disk_full);
  CHECK_THAT(why.message, Contains("topic app.n.changelog, partition 3, offset 7"));
  CHECK_THAT(why.hint, Contains("free space"));
}

TEST_CASE_METHOD(state_fixture,
                 "local state: workers on one machine get directories of their own, and unused tables go",
                 "[streams]") {
  const auto second = state_directory::open(disk.env(), "/state", "app");
  CHECK(second->path() == "/state/app/slot-2");
  state().prepare(0).value();
  for (const auto& in_use : {std::set<std::string>{}, {"n-3"}, {}}) {
    directory->remove_unused(in_use).value();
    CHECK(disk.env().exists("/state/app/slot-1/n-3"));
  }
  directory->remove_unused({}).value();
  CHECK(!disk.env().exists("/state/app/slot-1/n-3"));
}

} // namespace pessoa::streams::test
