#include "services/connect/connectors/s3/content_format.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"
#include "services/connect/connectors/lines.hpp"

#include <algorithm>

namespace pessoa::connect {

namespace {

using namespace std::string_view_literals;

constexpr size_t sample_bytes = 4096;

struct magic_number {
  std::string_view magic, format;
  size_t offset = 0;
};

constexpr magic_number magic_numbers[] = {
    {"\x1f\x8b", "compressed twice"},
    {"\x28\xb5\x2f\xfd", "compressed twice"},
    {"BZh", "compressed with bzip2"},
    {"\3757zXZ", "compressed with xz"},
    {"\x5d\0\0"sv, "compressed with LZMA"},
    {"\x04\x22\x4d\x18", "compressed with LZ4"},
    {"\x89LZO", "compressed with LZO"},
    {"\x1f\x9d", "compressed with LZW"},
    {"sNaPpY", "compressed with Snappy", 4},
    {"\x82SNAPPY", "compressed with Snappy"},
    {"\x78\x01", "compressed with zlib"},
    {"\x78\x9c", "compressed with zlib"},
    {"\x78\xda", "compressed with zlib"},
    {"PK\x03\x04", "a ZIP archive"},
    {"PK\x05\x06", "a ZIP archive"},
    {"7z\xbc\xaf", "a 7z archive"},
    {"Rar!\x1a", "a RAR archive"},
    {"ustar", "a tar archive", 257},
    {"PAR1", "a Parquet file"},
    {"ORC", "an ORC file"},
    {"Obj\x01", "an Avro file"},
    {"ARROW1", "an Arrow file"},
    {"SEQ\x06", "a Hadoop sequence file"},
    {"SQLite format 3", "an SQLite database"},
    {"%PDF-", "a PDF file"},
};

// Logs have tabs, line and page breaks, bells, and the escapes of colours.
bool is_binary_byte(char c) {
  const auto byte = static_cast<unsigned char>(c);
  return byte < 0x20 && (byte < '\a' || byte > '\r') && byte != 0x1b;
}

// The sample may end within a character.
bool begins_as_utf8(std::string_view sample) {
  for (size_t cut = 0; cut < 4 && cut < sample.size(); ++cut)
    if (is_utf8(sample.substr(0, sample.size() - cut))) return true;
  return false;
}

// Empty for text, which may be in a legacy encoding, begin like a signature, or have a few control characters.
std::string_view binary_format_of(std::string_view sample) {
  const auto controls = static_cast<size_t>(std::ranges::count_if(sample, is_binary_byte));
  const bool is_unicode = begins_as_utf8(sample);
  if (controls == 0 && is_unicode) return {};
  for (const auto& [magic, format, offset] : magic_numbers) {
    const bool is_a_word = magic.size() < 4 && is_utf8(magic);
    if (sample.size() > offset && sample.substr(offset).starts_with(magic)
        && (!is_a_word || (controls > 0 && !is_unicode)))
      return format;
  }
  // Hadoop's block codecs begin with two lengths.
  if (sample.size() > 8 && sample[0] == 0 && sample[4] == 0 && sample.substr(1, 3) != "\0\0\0"sv
      && sample.substr(5, 3) != "\0\0\0"sv)
    return "binary data";
  // One in eleven random bytes is such a control character.
  return !is_unicode && controls * 32 > sample.size() ? "binary data" : "";
}

} // namespace

object_compression compression_of(std::string_view front) {
  if (front.starts_with("\x1f\x8b")) return object_compression::gzip;
  const bool is_skippable_frame =
      front.size() >= 4 && (front[0] & 0xf0) == 0x50 && front.substr(1, 3) == "\x2a\x4d\x18";
  return front.starts_with("\x28\xb5\x2f\xfd") || is_skippable_frame ? object_compression::zstd
                                                                     : object_compression::none;
}

object_compression compression_by_name(std::string_view key) {
  return key.ends_with(".zst")  ? object_compression::zstd
         : key.ends_with(".gz") ? object_compression::gzip
                                : object_compression::none;
}

result<void> check_is_text(std::string_view front, const std::string& subject) {
  if (auto encoding = check_line_encoding(front, subject); !encoding) return encoding;
  const auto format = binary_format_of(front.substr(0, sample_bytes));
  if (format.empty()) return {};
  return blocked(joined(subject, " is ", format, ", and cannot be read as lines"),
                 "store it as text, plain or compressed with gzip or zstd, or move it out of the prefix");
}

} // namespace pessoa::connect
