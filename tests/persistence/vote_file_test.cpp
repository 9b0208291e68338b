// The vote survives whatever the disk does to the write of the next one.
#include "persistence/vote_file.hpp"

#include "schema/seams/random.hpp"
#include "simulations/disk/sim_disk.hpp"
#include "tests/support/temporary_directory.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;
using namespace pessoa::persistence;
using namespace pessoa::sim;

namespace {

cast_vote vote_in(int32_t term) {
  return {leader_epoch{term}, voter{node_id{term % 5}, directory_id{{static_cast<uint8_t>(term)}}}};
}

std::unique_ptr<vote_file> open_ok(storage_env& env, const std::string& path) {
  auto opened = vote_file::open(env, path);
  if (!opened.ok()) FAIL(to_string(opened.error()));
  return std::move(*opened);
}

} // namespace

TEST_CASE("vote file: the last vote is read back, on the real disk too", "[persistence][vote]") {
  tests::temporary_directory place;
  auto env = make_posix_storage_env();
  auto path = place.path() + "/vote";
  CHECK(open_ok(*env, path)->last() == cast_vote{});
  for (int32_t term = 1; term < 6; ++term) {
    auto file = open_ok(*env, path);
    file->write(vote_in(term)).value();
    CHECK(open_ok(*env, path)->last() == vote_in(term));
    file->write({leader_epoch{term}, std::nullopt}).value();
    CHECK(open_ok(*env, path)->last() == cast_vote{leader_epoch{term}, std::nullopt});
  }
}

TEST_CASE("vote file: a power cut leaves the old vote or the new one", "[persistence][vote]") {
  size_t old_ones = 0;
  for (uint64_t seed = 1; seed <= 300; ++seed) {
    INFO("seed " << seed);
    seeded_random random{seed};
    sim_disk disk{random, sim_disk_options::draw(random)};
    create_directories_durably(disk.env(), "data").value();
    int32_t synced = 0;
    for (int life = 0; life < 4; ++life) {
      auto file = open_ok(disk.env(), "data/vote");
      auto term = std::max(file->last().term.value(), 0);
      REQUIRE((term == synced || term == synced + 1));
      if (term > 0) REQUIRE(file->last() == vote_in(term));
      if (life > 0 && term == synced) ++old_ones;
      synced = term;
      for (auto votes = random.below(3); votes > 0; --votes) {
        file->write(vote_in(synced + 1)).value();
        ++synced;
      }
      // The next one is under way when the power goes.
      disk.faults().cut_power_at(1 + random.below(2));
      (void)file->write(vote_in(synced + 1));
      file.reset();
      disk.crash(crash_kind::power);
      disk.faults().clear();
    }
  }
  CHECK(old_ones > 0);
}

TEST_CASE("vote file: damage to both votes is told, and nothing is voted on it", "[persistence][vote]") {
  seeded_random random{1};
  sim_disk disk{random};
  create_directories_durably(disk.env(), "data").value();
  open_ok(disk.env(), "data/vote")->write(vote_in(3)).value();
  auto file = disk.env().open_file("data/vote", open_mode::read_write).value();
  file->write_at(4096 + 20, as_bytes("x")).value();
  CHECK(open_ok(disk.env(), "data/vote")->last() == cast_vote{}); // as after a torn write
  file->write_at(20, as_bytes("x")).value();
  auto opened = vote_file::open(disk.env(), "data/vote");
  REQUIRE_FALSE(opened.ok());
  CHECK(opened.error().code == ec::corrupt_data);
}

TEST_CASE("vote file: the vote and the applied position keep each other", "[persistence][vote]") {
  seeded_random random{1};
  sim_disk disk{random};
  const applied_record applied{metadata_index{25}, 77};
  auto file = open_ok(disk.env(), "vote");
  CHECK(file->applied() == applied_record{});
  file->write(vote_in(3)).value();
  file->write_applied(applied).value();
  CHECK(open_ok(disk.env(), "vote")->last() == vote_in(3));
  file->write(vote_in(4)).value();
  file->write(vote_in(5)).value();
  file.reset();
  disk.crash(crash_kind::power);
  CHECK(open_ok(disk.env(), "vote")->applied() == applied);
}
