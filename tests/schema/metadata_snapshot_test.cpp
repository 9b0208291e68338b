// The bytes of docs/internals/formats/metadata-snapshot.md.
#include "schema/wire/metadata_snapshot.hpp"

#include "schema/base/crc32c.hpp"
#include "schema/base/endian.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;

namespace {

wire::metadata_snapshot some_snapshot() {
  return {offset{300},
          leader_epoch{4},
          {cluster_created{cluster_id{{1, 2}}, "test"}, feature_level_raised{1},
           node_registered{node_id{1}, directory_id{{9}}, "a:1", "a:2", "", "", "", "1.0", 77, true, 1},
           node_unfenced{node_id{1}, incarnation{120}},
           topic_created{topic_id{{5}}, "orders", 3, {{"retention.ms", "5"}}, {{{node_id{1}}}}}}};
}

// A damaged one whose checksum was made to fit.
void seal(std::vector<uint8_t>& data) {
  store_le(data.data() + data.size() - 4, crc32c(byte_view{data}.first(data.size() - 4)));
}

} // namespace

TEST_CASE("metadata snapshot: what is written is read", "[schema][snapshot]") {
  auto snapshot = some_snapshot();
  auto data = wire::encode_snapshot(snapshot);
  CHECK(wire::decode_snapshot(data).value() == snapshot);
  CHECK(load_le<int64_t>(&data[8]) == 300);
  CHECK(load_le<uint32_t>(&data[20]) == 5);
}

TEST_CASE("metadata snapshot: each flipped bit and each missing end is noticed", "[schema][snapshot]") {
  auto data = wire::encode_snapshot(some_snapshot());
  for (size_t i = 0; i < data.size(); ++i) {
    auto damaged = data;
    damaged[i] ^= 0x10;
    REQUIRE_FALSE(wire::decode_snapshot(damaged).ok());
    REQUIRE_FALSE(wire::decode_snapshot(byte_view{data}.first(i)).ok());
  }
}

TEST_CASE("metadata snapshot: one of a newer format is refused as such", "[schema][snapshot]") {
  auto data = wire::encode_snapshot(some_snapshot());
  store_le<uint32_t>(&data[4], 2);
  CHECK(wire::decode_snapshot(data).error().code == ec::unsupported_version);
}

TEST_CASE("metadata snapshot: counts and sizes that lie are refused, under a right checksum too",
          "[schema][snapshot]") {
  auto data = wire::encode_snapshot(some_snapshot());
  auto refused = [&](size_t at, uint32_t value) {
    auto lying = data;
    store_le(&lying[at], value);
    seal(lying);
    auto read = wire::decode_snapshot(lying);
    return !read.ok() && read.error().code == ec::corrupt_data;
  };
  CHECK(refused(20, 4));          // a record more than it says
  CHECK(refused(20, 6));          // a record less
  CHECK(refused(20, 0xffffffff)); // no memory is taken for them
  CHECK(refused(24, 0xfffffff0)); // the size of the first
  CHECK(refused(24, 8));
}
