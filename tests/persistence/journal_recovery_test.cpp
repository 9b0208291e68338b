// A start reads journal files that were written over older ones, and those of earlier releases.
#include "persistence/commit/journal_recovery.hpp"
#include "persistence/log/frame.hpp"
#include "schema/base/crc32c.hpp"
#include "schema/base/endian.hpp"
#include "tests/support/log_fixture.hpp"

using namespace pessoa;
using namespace pessoa::persistence;
using namespace pessoa::tests;

namespace {

using buffer = std::vector<uint8_t>;

void append(buffer& to, const buffer& more) { to.insert(to.end(), more.begin(), more.end()); }

buffer frame_of(const partition_key& key, offset base, std::string_view value,
                timestamp time = timestamp{1000}) {
  batch_builder builder;
  builder.add({time, std::nullopt, as_bytes(value), {}});
  auto batch = builder.finish();
  stamp_batch(batch.data(), base, leader_epoch{0});
  frame_header header;
  header.frame_length = static_cast<uint32_t>(frame_length_of(batch.size()));
  header.batch_length = static_cast<uint32_t>(batch.size());
  header.topic_hash = topic_hash(key.topic);
  header.partition = key.index;
  header.epoch = leader_epoch{0};
  header.base = base;
  header.append_time = time + 5;
  header.batch_crc = parse_batch_header(batch)->crc;
  buffer frame(frame_header_size);
  encode_frame_header(header, frame.data());
  append(frame, batch);
  frame.resize(header.frame_length);
  return frame;
}

// The records of one journal file, as its writer would chain them.
struct file_of_records {
  uint64_t number;
  uint32_t tag;
  buffer data;
  uint32_t previous_crc = 0;

  explicit file_of_records(uint64_t its_number, uint32_t its_tag) : number(its_number), tag(its_tag) {
    journal_file_header header;
    header.number = number;
    header.tag = tag;
    data = encode_journal_file_header(header);
    previous_crc = header.crc;
  }
  journal_record record(const partition_key& key, offset base, const buffer& frame) const {
    journal_record r;
    r.length = static_cast<uint32_t>(journal_record_header_size + frame.size());
    r.frame_count = 1;
    r.key = key;
    r.base = base;
    r.end = base + 1;
    r.durable_bytes = data.size();
    r.file_number = number;
    r.previous_crc = previous_crc;
    r.tag = tag;
    r.frames_crc = crc32c(frame);
    return r;
  }
  void add(const partition_key& key, offset base, const buffer& frame) {
    auto r = record(key, base, frame);
    buffer header(journal_record_header_size);
    encode_journal_record(r, header.data());
    previous_crc = r.crc;
    append(data, header);
    append(data, frame);
  }
};

struct journal_on_disk {
  seeded_random random{7};
  sim::sim_disk disk{random};
  partition_key key{topic_id{draw_uuid(random)}, partition_id{3}};

  journal_on_disk() { disk.env().create_directories("journal").value(); }
  void write(uint64_t number, const buffer& data) {
    auto file = disk.env().open_file("journal/" + journal_file_name(number), open_mode::create_new).value();
    file->write_at(0, byte_view{data}).value();
  }
  journal_frames read() { return journal_recovery::read(disk.env(), "journal").value().take(key); }
};

// `recent` lies where the older content began.
buffer written_over(buffer old, const buffer& recent) {
  std::copy(recent.begin(), recent.end(), old.begin());
  return old;
}

} // namespace

TEST_CASE("journal: the worked example of docs/internals/formats/journal.md is what is written",
          "[persistence][journal]") {
  partition_key key{topic_id{*parse_uuid("00112233-4455-4677-8899-aabbccddeeff")}, partition_id{3}};
  file_of_records file{1, 0x5eed0001};
  file.add(key, offset{0}, frame_of(key, offset{0}, "hi", timestamp{1'700'000'000'000}));
  CHECK(file.data.size() == 272);
  std::string hex;
  for (auto byte : byte_view{file.data}.first(0x78)) {
    char text[3];
    std::snprintf(text, sizeof text, "%02x", byte);
    hex += text;
  }
  CHECK(hex
        == "50534a46020020000100000000000000"
           "00000000000000000100ed5e4beaf971"
           "50534a5202000100f000000001000000"
           "0011223344554677"
           "8899aabbccddeeff"
           "03000000000000000000000000000000"
           "01000000000000002000000000000000"
           "01000000000000004beaf9710100ed5e"
           "0c0b31105242b70c");
}

TEST_CASE_METHOD(journal_on_disk, "journal: what a file held before it was written over does not count",
                 "[persistence][journal]") {
  file_of_records old{1, 11}, recent{2, 13};
  for (int i = 0; i < 5; ++i)
    old.add(key, offset{i}, frame_of(key, offset{i}, "old frame"));
  auto records = GENERATE(0, 1, 3);
  for (int i = 0; i < records; ++i)
    recent.add(key, offset{5 + i}, frame_of(key, offset{5 + i}, "new frame"));
  write(2, written_over(old.data, recent.data));
  auto found = read();
  CHECK_FALSE(found.damage);
  CHECK(found.lost.empty());
  REQUIRE(found.entries.size() == static_cast<size_t>(records));
  for (auto& entry : found.entries)
    CHECK(parse_batch_header(entry.frame.batch)->base_offset >= offset{5});
}

TEST_CASE_METHOD(journal_on_disk, "journal: a torn record does not take the frames of a deleted log",
                 "[persistence][journal]") {
  // The log was deleted and made again: its frames have the same offsets, generation and length as the old ones.
  file_of_records old{1, 11}, recent{2, 13};
  auto deleted = frame_of(key, offset{0}, "old frame");
  old.add(key, offset{0}, deleted);
  recent.add(key, offset{0}, frame_of(key, offset{0}, "new frame"));
  REQUIRE(recent.data.size() == old.data.size());
  auto torn = recent.data;
  std::copy(deleted.begin(), deleted.end(), torn.end() - static_cast<ptrdiff_t>(deleted.size()));
  write(2, torn);
  auto found = read();
  CHECK_FALSE(found.damage);
  CHECK(found.lost.empty());
  CHECK(found.entries.empty());
}

TEST_CASE_METHOD(journal_on_disk,
                 "journal: a payload that looks like a record of the next file proves nothing",
                 "[persistence][journal]") {
  file_of_records old{1, 11}, recent{2, 13}, guess{2, 12};
  old.add(key, offset{0}, frame_of(key, offset{0}, "old frame"));
  old.add(key, offset{1}, frame_of(key, offset{1}, "old frame"));
  recent.add(key, offset{2}, frame_of(key, offset{2}, "new frame"));
  auto forged = guess.record(key, offset{3}, {});
  forged.length = journal_record_header_size;
  forged.durable_bytes = 1 << 20; // all of the file would have been durable
  buffer payload(journal_record_header_size);
  encode_journal_record(forged, payload.data());
  append(old.data, payload);
  write(2, written_over(old.data, recent.data));
  auto found = read();
  CHECK_FALSE(found.damage);
  CHECK(found.lost.empty());
  CHECK(found.entries.size() == 1);
}

TEST_CASE_METHOD(journal_on_disk, "journal: files of the first format are read", "[persistence][journal]") {
  // Both headers without a tag, the record's 80 bytes long, its CRC at 76.
  file_of_records file{1, 0};
  store_le<uint16_t>(file.data.data() + 4, 1);
  auto file_crc = crc32c(byte_view{file.data}.first(28));
  store_le<uint32_t>(file.data.data() + 28, file_crc);
  for (int i = 0; i < 2; ++i) {
    auto frame = frame_of(key, offset{i}, "of version 1");
    auto r = file.record(key, offset{i}, frame);
    r.previous_crc = i == 0 ? file_crc : file.previous_crc;
    buffer header(journal_record_header_size);
    encode_journal_record(r, header.data());
    header.resize(80);
    store_le<uint16_t>(header.data() + 4, 1);
    store_le<uint32_t>(header.data() + 8, static_cast<uint32_t>(80 + frame.size()));
    file.previous_crc = crc32c(byte_view{header}.first(76));
    store_le<uint32_t>(header.data() + 76, file.previous_crc);
    append(file.data, header);
    append(file.data, frame);
  }
  write(1, file.data);
  auto found = read();
  CHECK_FALSE(found.damage);
  CHECK(found.lost.empty());
  REQUIRE(found.entries.size() == 2);
  CHECK(
      same_bytes(found.entries[1].frame.batch, byte_view{frame_of(key, offset{1}, "of version 1")}.subspan(
                                                   frame_header_size, found.entries[1].frame.batch.size())));
}
