#include "schema/wire/metadata_snapshot.hpp"

#include "schema/base/crc32c.hpp"
#include "schema/base/endian.hpp"
#include "schema/wire/metadata_codec.hpp"

namespace pessoa::wire {

namespace {

constexpr uint32_t magic = 0x4e53444d; // "MDSN"
constexpr uint32_t newest_version = 1;

// magic u32 | version u32 | end i64 | last term i32 | records u32, each: size u32 and a MetadataRecord | CRC-32C of all before
constexpr size_t end_at = 8, term_at = 16, count_at = 20, head_size = 24, crc_size = 4;

template <class T>
void put(std::vector<uint8_t>& out, T value) {
  out.resize(out.size() + sizeof(T));
  store_le<T>(out.data() + out.size() - sizeof(T), value);
}

error damaged(const std::string& how) { return {ec::corrupt_data, "snapshot of the metadata: " + how}; }

} // namespace

std::vector<uint8_t> encode_snapshot(const metadata_snapshot& snapshot) {
  std::vector<uint8_t> out;
  put(out, magic);
  put(out, newest_version);
  put(out, snapshot.end.value());
  put(out, snapshot.last_term.value());
  put(out, static_cast<uint32_t>(snapshot.records.size()));
  for (auto& record : snapshot.records) {
    auto value = encode_metadata(record);
    put(out, static_cast<uint32_t>(value.size()));
    out.insert(out.end(), value.begin(), value.end());
  }
  put(out, crc32c(byte_view{out}));
  return out;
}

result<metadata_snapshot> decode_snapshot(byte_view data) {
  if (data.size() < head_size + crc_size || load_le<uint32_t>(data.data()) != magic)
    return damaged("its " + std::to_string(data.size()) + " bytes do not begin like one");
  if (auto version = load_le<uint32_t>(&data[4]); version > newest_version)
    return error{ec::unsupported_version, "snapshot of the metadata: it has format " + std::to_string(version)
                                              + ", this release supports " + std::to_string(newest_version)};
  auto body = data.first(data.size() - crc_size);
  if (load_le<uint32_t>(data.data() + body.size()) != crc32c(body))
    return damaged("its checksum does not match, or is cut short");
  metadata_snapshot out{
      offset{load_le<int64_t>(&data[end_at])}, leader_epoch{load_le<int32_t>(&data[term_at])}, {}};
  auto count = load_le<uint32_t>(&data[count_at]);
  auto rest = body.subspan(head_size);
  for (uint32_t i = 0; i < count; ++i) {
    if (rest.size() < sizeof(uint32_t)) return damaged("it has fewer records than it says");
    auto size = load_le<uint32_t>(rest.data());
    rest = rest.subspan(sizeof(uint32_t));
    if (size > rest.size()) return damaged("a record is cut short");
    PESSOA_TRY(auto record, decode_metadata(rest.first(size)));
    out.records.push_back(std::move(record));
    rest = rest.subspan(size);
  }
  if (!rest.empty() || out.end < offset{1}) return damaged("its length or its end offset is invalid");
  return out;
}

} // namespace pessoa::wire
