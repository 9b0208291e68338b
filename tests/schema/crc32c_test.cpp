#include "schema/base/crc32c.hpp"
#include "schema/seams/random.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;

TEST_CASE("crc32c: the published vectors come out", "[schema][crc32c]") {
  std::vector<uint8_t> zeros(32, 0), ones(32, 0xff), up(32), down(32);
  for (size_t i = 0; i < 32; ++i) {
    up[i] = static_cast<uint8_t>(i);
    down[i] = static_cast<uint8_t>(31 - i);
  }
  // RFC 3720, B.4; the check value of the CRC catalogue.
  CHECK(crc32c(zeros) == 0x8a9136aa);
  CHECK(crc32c(ones) == 0x62a8ab43);
  CHECK(crc32c(up) == 0x46dd794e);
  CHECK(crc32c(down) == 0x113fdb5c);
  CHECK(crc32c(as_bytes("123456789")) == 0xe3069283);
  CHECK(crc32c({}) == 0);
}

TEST_CASE("crc32c: pieces give the checksum of the whole", "[schema][crc32c]") {
  seeded_random random{2};
  std::vector<uint8_t> data(1000);
  for (auto& byte : data)
    byte = static_cast<uint8_t>(random.next());
  byte_view all{data};
  auto whole = crc32c(all);
  for (size_t cut = 0; cut <= data.size(); ++cut)
    REQUIRE(crc32c(all.subspan(cut), crc32c(all.first(cut))) == whole);
  CHECK(crc32c({}, 0x12345678) == 0x12345678);
}
