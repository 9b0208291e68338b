#include "persistence/index/index_store.hpp"
#include "persistence/index/partition_index.hpp"
#include "schema/batch/batch_filter.hpp"
#include "schema/due_time.hpp"
#include "schema/records/field_codec.hpp"
#include "tests/support/log_fixture.hpp"

using namespace pessoa;
using namespace pessoa::persistence;

namespace {

struct key_index_fixture : tests::log_fixture {
  static constexpr int64_t retention_ms = 1000;
  std::shared_ptr<partition_log> lent;
  index_store store{disk.env(), "data/index", {.memory_bytes = 1U << 20U}};
  index_kinds kinds{.keys = true, .partitions = 1};
  std::shared_ptr<partition_index> index = store.index_of(key);

  key_index_fixture() {
    open();
    lent = std::move(log);
  }

  // The record's own time says nothing about its age.
  void put(const std::string& name, int64_t append_time, size_t value_bytes = 1,
           const std::string& due = {}) {
    const std::string value(value_bytes, 'v');
    record_view record{timestamp{1}, as_bytes(name), as_bytes(value), {}};
    if (!due.empty()) record.headers.push_back({due_header, as_bytes(due)});
    batch_builder builder;
    builder.add(record);
    auto batch = builder.finish();
    stamp_batch(batch.data(), lent->log_end(), leader_epoch{0});
    lent->write({{bytes::take(std::move(batch)), timestamp{append_time}}}).value();
  }
  void skip(decltype(&make_gap) make) {
    const auto end = lent->log_end();
    lent->write({{bytes::take(make(end, end + 1, leader_epoch{0})), timestamp{1}}}).value();
  }
  index_answer ask(const index_request& request, int64_t cutoff = -1) {
    while (index->fold(lent, kinds, lent->log_end(), false).value().position < lent->log_end()) {
    }
    return index
        ->answer(lent, request, {.now = timestamp{cutoff + retention_ms}, .expiry_cutoff = timestamp{cutoff}})
        .value();
  }
  // no_offset: the key's record is answered.
  offset expired_end(const std::string& name, int64_t cutoff) {
    const auto answer = ask(find_newest{{name}}, cutoff);
    if (const auto* expired = std::get_if<awaited_expiry>(&answer)) return expired->end;
    REQUIRE(std::get<newest_records>(answer).records.at(0).has_value());
    return no_offset;
  }
  bool may_lack_records(int64_t from) {
    return std::get<key_history>(ask(find_history{"a", offset{from}, 100})).may_lack_records;
  }
};

} // namespace

TEST_CASE_METHOD(tests::log_fixture,
                 "log: the first batch that was appended since a time is found in any order of times",
                 "[persistence][log]") {
  settings.segment_bytes = 4096;
  open();
  std::vector<int64_t> times;
  for (int64_t i = 0; i < 200; ++i) {
    const auto time = 1000 + 10 * i - static_cast<int64_t>(random.below(300));
    append(1, 2, leader_epoch{0}, 16, timestamp{time});
    times.insert(times.end(), 2, time);
  }
  for (int round = 0; round < 500; ++round) {
    const auto from = static_cast<int64_t>(random.below(400)),
               time = static_cast<int64_t>(random.below(3200));
    const auto limit = from + static_cast<int64_t>(random.below(static_cast<uint64_t>(401 - from)));
    CAPTURE(from, limit, time);
    const auto first = std::find_if(times.begin() + from, times.begin() + limit,
                                    [time](int64_t each) { return each >= time; });
    REQUIRE(log->first_appended_within({timestamp{time}}, offset{from}, offset{limit}).value()
            == offset{first - times.begin()});
  }
}

TEST_CASE_METHOD(key_index_fixture, "key index: records expire in the order of the log",
                 "[persistence][index]") {
  put("a", 100);
  put("b", 500);
  put("behind", 50);
  CHECK(expired_end("a", 100) == no_offset);
  CHECK(expired_end("a", 101) == offset{1});
  CHECK(expired_end("b", 101) == no_offset);
  lent->remove_before(offset{1}).value();
  CHECK(expired_end("behind", 101) == no_offset);
  CHECK(expired_end("behind", 501) == offset{3});
}

TEST_CASE_METHOD(key_index_fixture, "key index: records from before a clock went back hold up no later one",
                 "[persistence][index]") {
  put("before", 1'000'000);
  put("a", 100);
  put("ahead", 1'000'000);
  CHECK(expired_end("before", 101) == no_offset);
  CHECK(expired_end("a", 100) == no_offset);
  CHECK(expired_end("a", 101) == offset{2});
}

TEST_CASE_METHOD(key_index_fixture, "key index: a history waits for the expiry of an older version",
                 "[persistence][index]") {
  put("a", 100);
  put("a", 500);
  CHECK(expired_end("a", 200) == no_offset);
  CHECK(std::get<awaited_expiry>(ask(find_history{"a", offset{0}, 100}, 200)).end == offset{1});
}

TEST_CASE_METHOD(key_index_fixture, "key index: a job's retention counts from its due time",
                 "[persistence][index]") {
  constexpr int64_t due = 1'800'000'000'000;
  kinds.due = true;
  put("a", 100);
  put("job", 100, 1, std::to_string(due));
  CHECK(expired_end("a", due - 1) == offset{1});
  lent->remove_before(offset{1}).value();
  CHECK(expired_end("job", due - 1) == no_offset);
  CHECK(expired_end("job", due) == offset{2});
}

TEST_CASE_METHOD(key_index_fixture,
                 "key index: a history may lack records before a gap, unless that is lossless",
                 "[persistence][index]") {
  put("a", 1);
  skip(make_lossless_gap);
  CHECK_FALSE(may_lack_records(0));
  skip(make_gap);
  put("a", 1);
  CHECK(may_lack_records(2));
  CHECK_FALSE(may_lack_records(3));
}

TEST_CASE_METHOD(key_index_fixture,
                 "key index: one of the first format is built again, and then knows its gaps",
                 "[persistence][index]") {
  skip(make_gap);
  put("a", 1);
  REQUIRE(may_lack_records(0));
  const auto generation = store.open().value();
  const auto known = index_source::decode(store.get(generation, source_key_of(key)).value().value()).value();
  field_writer old{1};
  old.put_all(known.instance, true, false, 1, known.position, known.epoch, known.crc, known.key_entries, 0,
              0);
  table_batch change;
  change.put(source_key_of(key), as_text(old.finish()));
  store.write(generation, change).value();
  index.reset();
  index = store.index_of(key);
  CHECK(may_lack_records(0));
}

TEST_CASE_METHOD(key_index_fixture, "key index: large records leave the first keys of a call, in any order",
                 "[persistence][index]") {
  for (const auto* name : {"d", "c", "b", "a"})
    put(name, 1, 1'500'000);
  const auto found = std::get<newest_records>(ask(find_newest{{"a", "none", "b", "c", "d"}})).records;
  REQUIRE(found.size() == 3);
  CHECK(found[0]->key == "a");
  CHECK_FALSE(found[1]);
  CHECK(found[2]->key == "b");
}
