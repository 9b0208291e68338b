#include "services/connect/connectors/postgres/change_decoder.hpp"

#include <catch2/catch.hpp>

using namespace pessoa::connect;
using pgoutput::cell;

namespace {

struct decoding {
  explicit decoding(log_position from, pgoutput::lsn slot_position = 0)
      : decoder("shop", tables, from, slot_position, truncate_policy::block) {
    feed(pgoutput::relation{7, "public", "t", 'd', {{"id", 23, true}, {"v", 25, false}}});
  }

  void feed(pgoutput::message message) { REQUIRE(decoder.take(message, batch).ok()); }
  void insert(std::string_view id, std::string_view text = "") {
    feed(pgoutput::change{7, std::nullopt, pgoutput::row{{cell::kind::text, id}, {cell::kind::text, text}}});
  }
  [[nodiscard]] std::pair<uint64_t, uint64_t> position() const {
    return {decoder.position().lsn, decoder.position().changes};
  }

  std::vector<captured_table> tables{
      {{{.id = 7, .columns = {{1, "id", 23}, {2, "v", 25}}, .key = {"id"}}}, "t", "topic"}};
  change_decoder decoder;
  source_batch batch;
};

using place = std::pair<uint64_t, uint64_t>;

} // namespace

TEST_CASE("connect: a transaction's records and position come at its commit, and a keepalive counts only "
          "between transactions") {
  decoding d{{100, 0}};
  d.feed(pgoutput::keepalive{50});
  d.feed(pgoutput::begin{200, 1});
  d.insert("1");
  d.feed(pgoutput::keepalive{300});
  CHECK(d.batch.records.empty());
  CHECK(d.position() == place{100, 0});
  d.feed(pgoutput::commit{210});
  CHECK(d.batch.records.size() == 1);
  CHECK(d.position() == place{210, 0});
  d.feed(pgoutput::keepalive{300});
  CHECK(d.position() == place{300, 0});
}

TEST_CASE("connect: a large transaction is split, and resumes behind the counted changes") {
  const std::string large(whole_transaction_bytes_max / 2, 'x');
  decoding first{{100, 0}};
  first.feed(pgoutput::begin{200, 1});
  first.insert("1", large);
  CHECK(first.batch.records.empty());
  first.insert("2", large);
  CHECK(first.position() == place{200, 2});

  decoding second{first.decoder.position()};
  second.feed(pgoutput::keepalive{200});
  second.feed(pgoutput::begin{200, 1});
  for (const auto* id : {"1", "2", "3"})
    second.insert(id);
  REQUIRE(second.batch.records.size() == 1);
  CHECK(second.batch.records.front().record.key == R"({"id":3})");
}

TEST_CASE("connect: a row that contradicts its table's description is an error") {
  decoding d{{100, 0}};
  d.feed(pgoutput::begin{200, 1});
  pgoutput::message narrow = pgoutput::change{7, std::nullopt, pgoutput::row{{cell::kind::text, "1"}}};
  pgoutput::message unknown = pgoutput::change{8, std::nullopt, pgoutput::row{}};
  CHECK_FALSE(d.decoder.take(narrow, d.batch).ok());
  CHECK_FALSE(d.decoder.take(unknown, d.batch).ok());
}

TEST_CASE("connect: the stream resumes only through the transaction that was read last") {
  const log_position stored{300, 0, 200, 5};
  const auto refuses = [](decoding& d, pgoutput::message message) {
    return !d.decoder.take(message, d.batch).ok();
  };
  decoding d{stored, 150};
  SECTION("which is not sent again") {
    d.feed(pgoutput::begin{200, 5});
    d.insert("1");
    d.feed(pgoutput::commit{210});
    CHECK_FALSE(d.decoder.has_resumed());
    d.feed(pgoutput::keepalive{300});
    CHECK(d.decoder.has_resumed());
    CHECK(d.batch.records.empty());
    CHECK(d.position() == place{300, 0});
  }
  SECTION("another one at its position") { CHECK(refuses(d, pgoutput::begin{200, 6})); }
  SECTION("none at its position") { CHECK(refuses(d, pgoutput::keepalive{201})); }
  SECTION("a later one that was never read") {
    decoding confirmed{stored, 210};
    CHECK(refuses(confirmed, pgoutput::begin{250, 7}));
  }
}

TEST_CASE("connect: a position of an older release starts the stream where it is") {
  const auto position = capture_position::decode("streaming 42 0/1A0 3").value_or(capture_position{});
  CHECK(position.at.lsn == 0x1A0);
  CHECK(position.at.changes == 3);
  CHECK(position.at.last_commit == 0x1A0);
  CHECK(position.at.last_commit_ms == 0);
  CHECK(position.timeline == 0);
}
