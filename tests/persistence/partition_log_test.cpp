// A log in ordinary use: what it reads, and how it grows in segments.
#include "tests/support/log_fixture.hpp"

using namespace pessoa;
using namespace pessoa::persistence;
using namespace pessoa::tests;

TEST_CASE_METHOD(log_fixture, "log: what was written is read back byte for byte", "[persistence][log]") {
  open();
  append(20, 3);
  CHECK(log->log_end() == offset{60});
  CHECK(log->durable_end() == offset{0});
  CHECK(log->sync().value() == offset{60});
  CHECK(log->durable_end() == offset{60});
  CHECK(content() == expected(0, 20));
  auto one = log->read(offset{31}, offset{60}, 1).value();
  CHECK(one.first == offset{30}); // the batch that contains it, whole, although one byte was allowed
  CHECK(one.next == offset{33});
  CHECK(same_bytes(one.data, written[10]));
  auto below = log->read(offset{0}, offset{5}, 1 << 20).value();
  CHECK(below.next == offset{3}); // the batch that crosses the limit stays away
  CHECK(log->read(offset{60}, offset{60}, 100).value().data.empty());
  CHECK(log->read(offset{61}, offset{99}, 100).error().code == ec::offset_out_of_range);
}

TEST_CASE_METHOD(log_fixture, "log: a batch larger than any read ahead is read whole", "[persistence][log]") {
  open();
  append(1, 1);
  append(1, 1, leader_epoch{0}, 300'000);
  append(1, 1);
  CHECK(content(1000) == expected(0, 3));
  auto large = log->read(offset{1}, offset{3}, 10).value();
  CHECK(same_bytes(large.data, written[1]));
}

TEST_CASE_METHOD(log_fixture, "log: what a read would find is known without reading it",
                 "[persistence][log]") {
  open();
  append(20, 3);
  append(3, 2, leader_epoch{0}, 40'000);
  auto end = log->log_end();
  for (offset at{0}; at < end;) {
    auto there = log->measure(at, end).value();
    auto first = log->read(at, end, 1).value();
    CHECK(there.first_bytes == first.data.size());
    CHECK(there.first_time == parse_batch_header(first.data)->base_timestamp);
    CHECK(there.bytes_left >= log->read(at, end, 1 << 30).value().data.size());
    // From inside a batch, and where only a part of it is below the limit.
    CHECK(log->measure(first.next - 1, end)->first_bytes == first.data.size());
    CHECK(log->measure(at, first.next - 1)->first_bytes == 0);
    at = first.next;
  }
  CHECK(log->measure(end, end)->first_bytes == 0);
  CHECK(log->measure(end + 1, end).error().code == ec::offset_out_of_range);
}

TEST_CASE_METHOD(log_fixture, "log: a batch that does not follow is refused and nothing is written",
                 "[persistence][log]") {
  open();
  append(2);
  auto gap = log->write({{make_batch(offset{3}, leader_epoch{0}), timestamp{1}}});
  CHECK(gap.error().code == ec::internal);
  CHECK(log->log_end() == offset{2});
  append(1, 1, leader_epoch{4});
  auto back = log->write({{make_batch(offset{3}, leader_epoch{3}), timestamp{1}}});
  CHECK(back.error().code == ec::internal);
  CHECK_FALSE(log->failed());
}

TEST_CASE_METHOD(log_fixture, "log: segments roll by size and by age, and are found again",
                 "[persistence][log]") {
  settings.segment_bytes = 2000;
  settings.segment_ms = 100;
  open();
  append(50, 1, leader_epoch{0}, 100);
  CHECK(log->segment_count() > 4);
  auto before = log->segment_count();
  append(1, 1, leader_epoch{0}, 16, timestamp{1200}); // older than 100 ms
  CHECK(log->segment_count() == before + 1);
  log->sync().value();
  CHECK(content() == expected(0, 51));
  crash();
  open();
  CHECK_FALSE(report.loss);
  CHECK(log->segment_count() == before + 1);
  CHECK(content() == expected(0, 51));
  append_synced(5);
  CHECK(content() == expected(0, 56));
}

TEST_CASE_METHOD(log_fixture, "log: jitter closes segments earlier, each by another share of it",
                 "[persistence][log]") {
  settings.segment_ms = 1000;
  settings.segment_jitter_ms = 400;
  open();
  std::set<int64_t> ages; // of the segments that were closed
  int64_t begun = 0;
  for (int64_t now = 0; ages.size() < 10 && now < 30'000; now += 10) {
    auto before = log->segment_count();
    append(1, 1, leader_epoch{0}, 16, timestamp{now});
    if (log->segment_count() == before) continue;
    CHECK(now - begun > 600);
    CHECK(now - begun <= 1000);
    ages.insert(now - begun);
    begun = now;
  }
  CHECK(ages.size() == 10);
}

TEST_CASE_METHOD(log_fixture, "log: a record is found by its time", "[persistence][log]") {
  settings.segment_bytes = 1500;
  open();
  for (int i = 0; i < 60; ++i)
    append(1, 2, leader_epoch{i / 20}, 16, timestamp{1000 + i * 10});
  auto find = [&](int64_t at) { return log->offset_for_time(timestamp{at}, log->log_end()).value(); };
  CHECK(find(0)->at == offset{0});
  CHECK(find(1000)->at == offset{0});
  CHECK(find(1001)->at == offset{2});
  CHECK(find(1455)->at == offset{92});
  CHECK(find(1455)->time == timestamp{1460});
  CHECK(find(1455)->epoch == leader_epoch{2});
  CHECK_FALSE(find(2000));
  CHECK_FALSE(log->offset_for_time(timestamp{1455}, offset{92}).value());
}

TEST_CASE("log: the worked example of docs/internals/formats/segment.md is what is written",
          "[persistence][log]") {
  seeded_random random{1};
  sim::sim_disk disk{random};
  disk.env().create_directories("data").value();
  partition_key key{topic_id{*parse_uuid("00112233-4455-4677-8899-aabbccddeeff")}, partition_id{3}};
  recovery_report report;
  auto log = partition_log::open(disk.env(), "data/log", key, {}, false, {}, report).value();
  batch_builder builder;
  builder.add({timestamp{1'700'000'000'000}, std::nullopt, as_bytes("hi"), {}});
  auto batch = builder.finish();
  stamp_batch(batch.data(), offset{0}, leader_epoch{0});
  log->write({{bytes::take(std::move(batch)), timestamp{1'700'000'000'005}}}).value();
  auto file = read_whole_file(disk.env(), "data/log/00000000000000000000.log", 1000).value();
  std::string hex;
  for (auto byte : byte_view{file}.first(0x65)) {
    char text[3];
    std::snprintf(text, sizeof text, "%02x", byte);
    hex += text;
  }
  CHECK(file.size() == 152);
  CHECK(hex
        == "5053464d0100500098000000460000004a73868c213e351c0300000000000000"
           "00000000000000000568e5cf8b01000000000000000000000000000000000000"
           "00000000000000001541ccbb1f4d61e800000000000000000000003a00000000"
           "02bbcc4115");
}
