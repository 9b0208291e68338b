// Which records a compacted log keeps.
#include "protocol/partition/compaction.hpp"

#include "schema/internal_topics.hpp"
#include "schema/seams/random.hpp"
#include "tests/support/keyed_records.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;
using namespace pessoa::protocol;
using namespace pessoa::test;

namespace {

using records = std::map<int64_t, keyed_record>;

struct compacted_log {
  std::vector<bytes> batches;
  producer_table producers;
  offset end{0};
  offset compacted{0};
  purge_marks purged; // by the last round
  compaction_settings settings{1000, 100, offset{INT64_MAX}};

  void append(const std::vector<keyed_record>& written, const batch_identity& producer = {}) {
    auto batch = keyed_batch(end, written, leader_epoch{0}, producer);
    producers.apply(parse_batch_header(batch).value(), timestamp{1});
    end = end + static_cast<int64_t>(written.size());
    batches.push_back(std::move(batch));
  }
  // One round over all that there is. Batches that go leave the vector.
  kept_tombstones compact(timestamp now = timestamp{1000}) {
    compaction_round round{compacted, end, now, settings, producers, {1, 2}};
    for (auto& batch : batches)
      if (!round.knows_all()) round.read(batch).value();
    REQUIRE(round.knows_all());
    std::vector<bytes> left;
    for (auto& batch : batches) {
      auto rest = round.clean(parse_batch_header(batch).value(), batch).value();
      if (rest.what == batch_rest::part::whole) left.push_back(batch);
      if (rest.what == batch_rest::part::changed) left.push_back(bytes::take(std::move(rest.data)));
    }
    batches = std::move(left);
    compacted = round.end();
    purged = round.purged();
    return round.tombstones();
  }
  [[nodiscard]] records content() const {
    records out;
    for (auto& batch : batches)
      add_records(batch, out);
    return out;
  }
};

} // namespace

TEST_CASE("compaction: the keys' hash is SipHash-2-4 with 128 bits", "[protocol][compaction]") {
  // The key 00 01 .. 0f; the first two are of the authors' own list, the third is OpenSSL's.
  const key_offsets::secret secret{0x0706050403020100, 0x0f0e0d0c0b0a0908};
  auto hash = [&](std::string_view text) { return siphash128(as_bytes(text), secret); };
  CHECK(hash("") == std::array<uint64_t, 2>{0xe6a825ba047f81a3, 0x930255c71472f66d});
  CHECK(hash(std::string_view{"\0", 1}) == std::array<uint64_t, 2>{0x44af996bd8c187da, 0x45fc229b11597634});
  CHECK(hash("lisbon and porto") == std::array<uint64_t, 2>{0x6ca19585dac1fc83, 0xb994f5aee13d5983});
}

TEST_CASE("compaction: the newest offset of each of many keys is known", "[protocol][compaction]") {
  key_offsets known{5000, {3, 4}};
  for (int64_t at = 0; at < 20'000; ++at)
    known.note(as_bytes(std::to_string(at % 5000)), offset{at});
  CHECK(known.size() == 5000);
  CHECK(known.full());
  for (int64_t key = 0; key < 5000; ++key) {
    CHECK(known.superseded(as_bytes(std::to_string(key)), offset{14'999}));
    CHECK_FALSE(known.superseded(as_bytes(std::to_string(key)), offset{15'000 + key}));
  }
  CHECK_FALSE(known.superseded(as_bytes("5000"), offset{0}));
  CHECK_FALSE(key_offsets(1, {}).superseded(as_bytes("a"), offset{0}));
}

TEST_CASE("compaction: the last record of each key stays at its offset", "[protocol][compaction]") {
  compacted_log log;
  log.append({{"a", "1"}, {"b", "1"}, {"a", "2"}});
  log.append({{"c", "1"}});
  log.append({{"c", "2"}, {"a", "3"}});
  log.compact();
  CHECK(log.content() == records{{1, {"b", "1"}}, {4, {"c", "2"}}, {5, {"a", "3"}}});
  CHECK(log.batches.size() == 2);
  log.append({{"b", "2"}});
  log.compact();
  CHECK(log.content() == records{{4, {"c", "2"}}, {5, {"a", "3"}}, {6, {"b", "2"}}});
}

TEST_CASE("compaction: a tombstone stays for delete.retention.ms after it was first seen",
          "[protocol][compaction]") {
  compacted_log log;
  log.append({{"a", "1"}, {"b", "1"}});
  log.append({{"a", std::nullopt}});
  log.compact(timestamp{1000});
  CHECK(log.content() == records{{1, {"b", "1"}}, {2, {"a", std::nullopt}}});
  log.compact(timestamp{1100});
  CHECK(log.content().contains(2));
  CHECK(log.purged == purge_marks{});
  log.compact(timestamp{1101});
  CHECK(log.purged == purge_marks{offset{3}, offset{3}});
  CHECK(log.content() == records{{1, {"b", "1"}}});
}

TEST_CASE("compaction: a tombstone stays until every replica has it", "[protocol][compaction]") {
  compacted_log log;
  log.append({{"a", "1"}, {"a", std::nullopt}});
  log.append({{"b", std::nullopt}});
  log.settings.cleaned_by_all = offset{2};
  log.compact(timestamp{1000});
  log.compact(timestamp{5000});
  CHECK(log.content() == records{{2, {"b", std::nullopt}}});
  log.settings.cleaned_by_all = offset{3};
  log.compact(timestamp{5000});
  CHECK(log.content().empty());
}

TEST_CASE("compaction: a tombstone stays until its slowest reader has passed it", "[protocol][compaction]") {
  constexpr timestamp found{5000}, hours_later{10'000'000};
  compacted_log log;
  log.append({{"a", std::nullopt}, {"b", std::nullopt}, {"c", std::nullopt}});
  log.settings.read_by_all = offset{1};
  log.compact(timestamp{1000});
  const auto kept = log.compact(found);
  CHECK(log.content() == records{{1, {"b", std::nullopt}}, {2, {"c", std::nullopt}}});
  CHECK_FALSE(kept.removable(hours_later, log.end, offset{1}));
  CHECK_FALSE(kept.removable(found, log.end, offset{2}));
  CHECK(kept.removable(hours_later, log.end, offset{2}));
  CHECK(kept.removable(found, log.end, offset{3}));
  CHECK_FALSE(kept.removable(hours_later, offset{1}, offset{3}));
}

TEST_CASE("compaction: a topic's own delete.retention.ms ends the wait for groups, and not for queues",
          "[protocol][compaction]") {
  const reader_floors floors{reader_floor{offset{3}, "g"}, reader_floor{offset{5}, "q", true}};
  CHECK(tombstone_holder(floors, settings_in_force("t", {}).value()) == floors.group);
  CHECK(tombstone_holder(floors, settings_in_force("t", {{"delete.retention.ms", "86400000"}}).value())
        == floors.queue);
}

TEST_CASE("compaction: a record without a key stays", "[protocol][compaction]") {
  compacted_log log; // written before the topic was compacted
  batch_builder builder;
  for (int i = 0; i < 2; ++i)
    builder.add({timestamp{1}, std::nullopt, as_bytes("v"), {}});
  log.batches.push_back(bytes::take(builder.finish()));
  log.end = offset{2};
  log.append({{"a", "1"}, {"a", "2"}});
  log.compact();
  CHECK(log.content().size() == 3);
}

TEST_CASE("compaction: the place of a batch that its producer may repeat stays", "[protocol][compaction]") {
  compacted_log log;
  for (int32_t sequence = 0; sequence < 8; ++sequence)
    log.append({{"a", std::to_string(sequence)}}, {producer_id{9}, producer_epoch{0}, sequence});
  log.append({{"a", "last"}});
  log.compact();
  CHECK(log.content() == records{{8, {"a", "last"}}});
  producer_table again; // as a new copy of the log has it
  for (auto& batch : log.batches)
    again.apply(parse_batch_header(batch).value(), timestamp{1});
  CHECK(again == log.producers);
  // Once it is forgotten, nothing of it is needed.
  log.producers = {};
  log.compact();
  CHECK(log.batches.size() == 1);
}

TEST_CASE("compaction: what does not fit into memory waits for the next round", "[protocol][compaction]") {
  compacted_log log;
  log.settings.keys_max = 10;
  for (int i = 0; i < 100; ++i)
    log.append({{std::to_string(i % 50), std::to_string(i)}});
  // A tombstone that this round does not reach hides a value that is still there.
  log.append({{"0", std::nullopt}});
  auto rounds = 0;
  for (; log.compacted < log.end; ++rounds) {
    log.compact(timestamp{1000 + 1000 * rounds});
    auto content = log.content();
    for (int key = 0; key < 50; ++key)
      CHECK(content.contains(key == 0 ? 100 : 50 + key));
  }
  CHECK(rounds == 11);
  CHECK(log.content().size() == 50);
}

TEST_CASE("compaction: random logs keep exactly the last record of each key", "[protocol][compaction]") {
  for (uint64_t seed = 1; seed <= 200; ++seed) {
    CAPTURE(seed);
    seeded_random random{seed};
    compacted_log log;
    log.settings.keys_max = 1 + random.below(30);
    records expected; // of each key, by offset
    std::map<std::string, int64_t> newest;
    for (int step = 0; step < 40; ++step) {
      std::vector<keyed_record> batch;
      for (auto left = 1 + random.below(5); left > 0; --left)
        batch.push_back({std::to_string(random.below(20)), std::to_string(random.next())});
      for (size_t i = 0; i < batch.size(); ++i) {
        auto at = log.end.value() + static_cast<int64_t>(i);
        if (auto old = newest.find(batch[i].key); old != newest.end()) expected.erase(old->second);
        newest[batch[i].key] = at;
        expected[at] = batch[i];
      }
      log.append(batch);
      if (random.below(4) == 0) log.compact();
      auto content = log.content();
      for (auto& [at, record] : expected)
        REQUIRE(content.at(at) == record);
    }
    while (log.compacted < log.end)
      log.compact();
    REQUIRE(log.content() == expected);
  }
}

TEST_CASE("compaction: a round is due when enough is new, or something has waited for long",
          "[protocol][compaction]") {
  topic_config config;
  const timestamp now{10'000}, old{9'000};
  CHECK_FALSE(compaction_due(100, 0, no_timestamp, config, now));
  CHECK_FALSE(compaction_due(101, 100, old, config, now));
  CHECK(compaction_due(100, 100, old, config, now));
  config.min_cleanable_dirty_ratio = 0;
  CHECK(compaction_due(1000, 1, old, config, now));
  config.min_cleanable_dirty_ratio = 1;
  CHECK_FALSE(compaction_due(1000, 1, old, config, now));
  config.max_compaction_lag_ms = 3003;
  CHECK_FALSE(compaction_due(1000, 1, old, config, now));
  config.max_compaction_lag_ms = 3000;
  CHECK(compaction_due(1000, 1, old, config, now));
}

TEST_CASE("compaction: records below the log start go, although nothing has replaced them",
          "[protocol][compaction]") {
  compacted_log log;
  log.append({{"a", "deleted"}});
  log.append({{"b", "deleted"}, {"c", "kept"}});
  log.compacted = log.settings.local_start = offset{2};
  log.compact();
  REQUIRE(log.content().size() == 1);
  CHECK(log.content().contains(2));
}

TEST_CASE("compaction: a kept tombstone makes a round due once it can be removed", "[protocol][compaction]") {
  compacted_log log;
  log.append({{"k", "v"}, {"k", std::nullopt}});
  const offset all{INT64_MAX};
  auto kept = log.compact(timestamp{1000});
  CHECK_FALSE(kept.removable(timestamp{1100}, all));
  CHECK(kept.removable(timestamp{1101}, all));

  log.settings.cleaned_by_all = offset{1}; // a replica has not compacted it
  kept = log.compact(timestamp{1101});
  CHECK_FALSE(kept.removable(timestamp{9000}, offset{1}));
  CHECK(kept.removable(timestamp{1101}, offset{2}));

  log.settings.cleaned_by_all = offset{2};
  CHECK_FALSE(log.compact(timestamp{1101}).removable(timestamp{9000}, all));
  CHECK(log.content().empty());
}
