// Records that are set aside, the marks beside a log, and the verification of its files.
#include "persistence/log/set_aside.hpp"

#include "persistence/data_directory.hpp"
#include "persistence/log/log_files.hpp"
#include "tests/support/log_fixture.hpp"

using namespace pessoa;
using namespace pessoa::persistence;

namespace {

struct aside_fixture : tests::log_fixture {
  aside_fixture() {
    settings.segment_bytes = 1024;
    open();
    append_synced(20);
  }
  // The base offsets in the only entry, as a new process finds it.
  std::vector<int64_t> found_aside(bool damaged = false) {
    set_aside_store store{disk.env(), "data"};
    store.load().value();
    REQUIRE(store.entries().size() == 1);
    auto entry = store.entries().front();
    CHECK(entry.key == key);
    CHECK(store.topic_of(entry) == "orders");
    std::vector<int64_t> out;
    auto skipped =
        store.read(entry, [&](auto& header, byte_view) { out.push_back(header.base_offset.value()); });
    CHECK((skipped.value() > 0) == damaged);
    return out;
  }
  result<size_t> verify(const std::function<void()>& between_pieces = [] {}) {
    verify_cursor cursor;
    size_t batches = 0;
    for (int piece = 0; piece < 100 && !cursor.at_end; ++piece) {
      PESSOA_CHECK(log->verify(cursor, 200, [&](auto&, byte_view) { ++batches; }));
      between_pieces();
    }
    REQUIRE(cursor.at_end);
    return batches;
  }
};

} // namespace

#define ASIDE_TEST(name) TEST_CASE_METHOD(aside_fixture, name, "[persistence][log]")

ASIDE_TEST("set aside: a tail survives a power loss, and so does its removal") {
  auto name = set_aside_store{disk.env(), "data"}.save_tail(*log, offset{17}, "orders", timestamp{5}).value();
  crash();
  CHECK(found_aside() == std::vector<int64_t>{17, 18, 19});
  set_aside_store{disk.env(), "data"}.remove(name).value();
  crash();
  CHECK(disk.names_in("data/set-aside").empty());
}

ASIDE_TEST("set aside: a replica stays unchecked across power losses, until it is marked") {
  const auto folder = log->directory();
  crash();
  set_aside_store{disk.env(), "data"}.move_replica(folder, key, "orders", timestamp{5}).value();
  for (const size_t expected : {size_t{1}, size_t{0}}) {
    crash();
    set_aside_store store{disk.env(), "data"};
    store.load().value();
    CHECK(store.take_unchecked().size() == expected);
    CHECK(store.take_unchecked().empty());
    CHECK(store.tip_of(store.entries().at(0)).value().end == offset{20});
    store.mark_checked(store.entries().at(0).name).value();
  }
}

ASIDE_TEST("set aside: a full disk leaves no part of an entry") {
  disk.set_capacity(disk.bytes_used() + 100);
  set_aside_store store{disk.env(), "data"};
  CHECK(store.save_tail(*log, offset{0}, "orders", timestamp{5}).error().code == ec::disk_full);
  CHECK(store.entries().empty());
  CHECK(disk.names_in("data/set-aside").empty());
}

ASIDE_TEST("set aside: a replica keeps the batches that only the journal had") {
  log.reset();
  journal_frames journal;
  for (int64_t base = 18; base < 22; ++base)
    journal.entries.push_back({{tests::make_batch(offset{base}, leader_epoch{0}), timestamp{5}}, 0});
  set_aside_store store{disk.env(), "data"};
  REQUIRE(store.save_journalled(directory, key, journal).ok());
  store.move_replica(directory, key, "orders", timestamp{5}).value();
  crash();
  const auto bases = found_aside();
  CHECK(bases.size() == 22);
  CHECK(bases.back() == 21);
}

ASIDE_TEST("set aside: of a damaged replica all intact batches are read") {
  log.reset();
  disk.flip_bit(segment_path(), 20);
  set_aside_store{disk.env(), "data"}.move_replica(directory, key, "orders", timestamp{5}).value();
  crash();
  auto bases = found_aside(true);
  CHECK(bases.size() == 19);
  CHECK(bases.front() == 1);
  CHECK_FALSE(disk.env().exists(directory));
}

ASIDE_TEST("log: verification visits each batch once and leaves no file open") {
  log->release_files();
  CHECK(verify().value() == 20);
  CHECK(disk.open_files().empty());
  bool first = true;
  auto truncate_once = [&] {
    if (std::exchange(first, false)) log->truncate(offset{4}).value();
  };
  CHECK(verify(truncate_once).value() == 4);
}

ASIDE_TEST("log: verification finds a flipped bit, a short segment and a missing one") {
  log->release_files();
  auto size = disk.content(segment_path())->size();
  SECTION("flipped") { disk.flip_bit(segment_path(), GENERATE(range(0, 16)) * size / 2); }
  SECTION("short") {
    disk.env()
        .open_file(segment_path(), open_mode::read_write)
        .value()
        ->truncate(size - GENERATE(1, 168))
        .value();
  }
  SECTION("missing") { disk.env().remove_file(segment_path()).value(); }
  CHECK(verify().error().code == ec::corrupt_data);
}

ASIDE_TEST("log: the marks of tombstones are read back, and an earlier release's mark is unclassified") {
  log->marks().raise_purged({offset{9}, offset{7}, offset{3}}).value();
  log->marks().raise_purged({offset{8}, offset{8}}).value();
  crash();
  open();
  CHECK(log->marks().purged() == purge_marks{offset{9}, offset{8}, offset{3}});
  file_writer earlier{file_kind::purged};
  earlier.put<int64_t>(12);
  replace_file(disk.env(), log->directory() + "/purged", std::move(earlier).finish()).value();
  open();
  CHECK(log->marks().purged() == purge_marks::unclassified(offset{12}));
}

ASIDE_TEST("log: the saved high watermark is read back, and never lies above a truncation") {
  log->marks().note_high_watermark(offset{18});
  log->marks().save_high_watermark();
  log->marks().raise_purged({offset{7}}).value();
  open();
  CHECK(log->marks().high_watermark() == offset{18});
  CHECK(log->marks().purged_end() == offset{7});
  log->truncate(offset{10}).value();
  append_synced(10);
  crash();
  open();
  CHECK(log->marks().high_watermark() <= offset{10});
}

ASIDE_TEST("log: a folder that was missing stays marked until the mark is cleared") {
  replica_marks::mark_if_missing(disk.env(), directory).value();
  open();
  CHECK_FALSE(log->marks().is_recreated());
  log.reset();
  disk.remove(directory);
  for (int start = 0; start < 2; ++start) {
    replica_marks::mark_if_missing(disk.env(), directory).value();
    open();
    CHECK(log->marks().is_recreated());
    crash();
  }
  open();
  log->marks().clear_recreated().value();
  open();
  CHECK_FALSE(log->marks().is_recreated());
}

TEST_CASE("data directory: starts are counted durably, except on a full disk", "[persistence]") {
  seeded_random random{1};
  sim::sim_disk disk{random};
  auto start = [&] {
    disk.crash(sim::crash_kind::power);
    auto directory = data_directory::open(disk.env(), "data").value();
    if (directory->is_fresh())
      directory->initialise(directory_identity::draw(cluster_id{draw_uuid(random)}, node_id{1}, random))
          .value();
    directory->begin_writing().value();
    return directory->count_start().value();
  };
  CHECK(start() == 1);
  CHECK(start() == 2);
  disk.set_capacity(disk.bytes_used());
  CHECK(start() == 0);
  disk.set_capacity(1 << 20);
  CHECK(start() == 3);

  disk.set_capacity(4 << 20);
  auto directory = data_directory::open(disk.env(), "data").value();
  directory->begin_writing().value();
  directory->keep_ballast(true).value();
  disk.set_capacity(disk.bytes_used());
  CHECK(directory->count_start().value() == 4);
  CHECK(!disk.env().exists("data/ballast"));
}
