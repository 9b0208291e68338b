#include "protocol/archive/sealed_object.hpp"

#include "protocol/archive/catalog_format.hpp"
#include "schema/base/crc32c.hpp"
#include "schema/base/endian.hpp"
#include "schema/base/joined.hpp"

namespace pessoa::protocol {

namespace {

constexpr size_t catalog_version_at = 4, catalog_crc_at = 5;

} // namespace

std::vector<uint8_t> seal_catalog_object(std::string_view magic, field_writer& fields) {
  auto out = fields.finish();
  std::array<uint8_t, sizeof(uint32_t)> crc{};
  store_le(crc.data(), crc32c(byte_view{out}.subspan(1)));
  out.insert(out.begin() + 1, crc.begin(), crc.end());
  out.insert(out.begin(), magic.begin(), magic.end());
  return out;
}

result<field_reader> open_catalog_object(std::string_view magic, std::string_view what, byte_view data,
                                         uint8_t newest) {
  if (data.size() < catalog_header_bytes || !as_text(data).starts_with(magic))
    return error{ec::corrupt_data, joined("it is no ", what)};
  if (data[catalog_version_at] > newest)
    return error{ec::unsupported_version, joined("a later release has written this ", what, ": upgrade")};
  const auto fields = data.subspan(catalog_header_bytes);
  if (data[catalog_version_at] == 0 || load_le<uint32_t>(&data[catalog_crc_at]) != crc32c(fields))
    return error{ec::corrupt_data, joined("the ", what, " contradicts its checksum")};
  return field_reader{fields};
}

} // namespace pessoa::protocol
