#include "protocol/archive/block_reads.hpp"
#include "schema/batch/batch_filter.hpp"
#include "tests/support/archive_batches.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;
using namespace pessoa::protocol;
using pessoa::test::concatenated;
using pessoa::test::timed_batch;

namespace {

const aborted_range aborted_11_to_13{producer_id{7}, offset{11}, offset{13}, offset{11}};

bytes object_of_two_blocks(object_header& header) {
  header.number = 9;
  header.first = 2;
  header.base = header.end = offset{10};
  header.last = {leader_epoch{3}, 77U};
  header.abandoned = {{4, 6, timestamp{5}}};
  header.total_bytes = 1000;
  header.max_time = timestamp{150};
  object_builder builder{0};
  builder.add({concatenated({timed_batch(10, {100, 120}), timed_batch(12, {110})}), {aborted_11_to_13}},
              timestamp{7});
  builder.add({timed_batch(13, {300}), {}}, timestamp{8});
  return std::move(builder).finish(header);
}

result<object_block> block_of_object(const bytes& object, const object_header& header, size_t index) {
  const auto& entry = header.blocks[index];
  return decode_block(object.slice(header.encoded_size() + entry.position, entry.size), entry);
}

} // namespace

TEST_CASE("object keys: a listing begins with the newest", "[bucket]") {
  const partition_key key{{}, partition_id{3}};
  const auto folder = partition_folder({}, key);
  CHECK(object_key({}, key, 0) == folder + "9223372036854775807");
  CHECK(object_key({}, key, 10) < object_key({}, key, 9));
  CHECK(number_of_key(folder, object_key({}, key, 1234)) == 1234);
  for (const auto* name :
       {"", "9223372036854775808", "0000000000000000001", "922337203685477580x", "92233720368547758070"})
    CHECK_FALSE(number_of_key(folder, folder + name));
}

TEST_CASE("objects: header and blocks are read as they were written", "[bucket]") {
  object_header header;
  const auto object = object_of_two_blocks(header);
  CHECK((decode_object_header(object).value() == header));
  CHECK(header.end == offset{14});
  CHECK(header.total_bytes == 1000 + object.size() - header.encoded_size());
  CHECK(header.max_time == timestamp{300});
  CHECK(header.max_append == timestamp{8});
  CHECK(header.blocks[0].max_time == timestamp{120});
  CHECK(block_with(header, offset{12}) == 0);
  CHECK(block_with(header, offset{13}) == 1);
  CHECK(block_of_object(object, header, 0)->aborted == std::vector{aborted_11_to_13});
  CHECK(block_of_object(object, header, 1)->batches == timed_batch(13, {300}));
}

TEST_CASE("objects: every changed byte and every cut is found", "[bucket]") {
  object_header header;
  const auto object = object_of_two_blocks(header);
  for (size_t at = 0; at < object.size(); ++at) {
    std::vector<uint8_t> changed(object.view().begin(), object.view().end());
    changed[at] ^= 0x10U;
    const auto data = bytes::take(std::move(changed));
    INFO("byte " << at);
    CHECK_FALSE(
        (decode_object_header(data) && block_of_object(data, header, 0) && block_of_object(data, header, 1)));
    if (at < header.encoded_size())
      CHECK(decode_object_header(object.slice(0, at)).error().code == ec::corrupt_data);
  }
}

TEST_CASE("blocks: a fetch gets whole batches, with the aborted ranges that overlap them", "[bucket]") {
  const auto first = timed_batch(10, {1, 2}), second = timed_batch(12, {3, 4}), third = timed_batch(14, {5});
  const object_block block{concatenated({first, second, third}), {aborted_11_to_13}};
  const auto middle = slice_block(block, offset{13}, second.size() + 1, true);
  CHECK(middle.batches == second);
  CHECK(middle.next == offset{14});
  CHECK(middle.aborted.size() == 1);
  CHECK(slice_block(block, offset{14}, 1, true).batches == third);
  CHECK(slice_block(block, offset{14}, 1, true).aborted.empty());
  CHECK(slice_block(block, offset{10}, 1 << 20, true).batches == block.batches);

  const auto measured = slice_block(block, offset{12}, 0, false);
  CHECK(measured.batches.empty());
  CHECK(measured.next == offset{12});
  CHECK(measured.first_bytes == second.size());
  CHECK(measured.bytes_left == second.size() + third.size());
}

TEST_CASE("blocks: a fetch goes past a range that was compacted (KAFKA-15388)", "[bucket]") {
  const auto gap = [](int64_t begin, int64_t end) {
    return bytes::take(make_gap(offset{begin}, offset{end}, leader_epoch{0}));
  };
  const object_block block{
      concatenated({gap(0, 5), gap(5, 9), timed_batch(9, {1}), gap(10, 12), gap(12, 20)}), {}};
  CHECK(slice_block(block, offset{2}, 1, true).batches == timed_batch(9, {1}));
  CHECK(slice_block(block, offset{10}, 1, true).next == offset{20});
}

TEST_CASE("blocks: a search by time leaves out the records below the log start", "[bucket]") {
  const object_block block{concatenated({timed_batch(0, {900, 100}, 4), timed_batch(2, {200, 150}, 5)}), {}};
  CHECK(first_record_since(block, timestamp{150}, offset{0}).value()
        == timed_record{offset{0}, timestamp{900}, leader_epoch{4}});
  CHECK(first_record_since(block, timestamp{150}, offset{1}).value()
        == timed_record{offset{2}, timestamp{200}, leader_epoch{5}});
  CHECK_FALSE(first_record_since(block, timestamp{201}, offset{1}).value());
  CHECK(largest_record_time(block, offset{1}).value() == timestamp{200});
}
