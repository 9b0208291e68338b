// The bytes of the journal (docs/internals/formats/journal.md): files of records, each a partition's frames of one
// round.
//
//   file header, 32 bytes:
//      0 magic u32 | 4 version u16 | 6 header size u16 | 8 file number u64
//     16 bytes of the file before that count u64 | 24 tag u32 | 28 CRC-32C of bytes 0..28
//   record header, 88 bytes:
//      0 magic u32 | 4 version u16 | 6 kind u16 (1 frames, 2 forget) | 8 record length u32 | 12 frame count u32
//     16 topic id | 32 partition i32 | 36 generation u32 | 40 base offset i64 | 48 end offset i64
//     56 bytes of this file known durable u64 | 64 file number u64 | 72 CRC of the previous record u32
//     76 the file's tag u32 | 80 CRC-32C of the frames u32 | 84 CRC-32C of bytes 0..84
//
// Little-endian; lengths are multiples of 8. The frames follow as they lie in the segment. The first record
// is chained to the file header.
//
// A file may be written over an older one, whose content still lies behind the new records. The file number, the tag and
// the CRC of the frames tell them apart: frames of a deleted log can have the offsets of a new one, and a record's payload
// can have the form of a journal record. Version 1 has none of this: its files were always new, the tag is zero, and the
// CRC of the header lies at 76.
#pragma once

#include "schema/base/bytes.hpp"
#include "schema/ids.hpp"

#include <optional>
#include <string>

namespace pessoa::persistence {

inline constexpr size_t journal_file_header_size = 32;
inline constexpr size_t journal_record_header_size = 88;
inline constexpr size_t journal_record_header_size_v1 = 80;
// Each life of a node numbers its files from the next multiple of this, its series. A life removes its own oldest files
// first; those of an earlier one stay as long as a log that may need them could not be opened. So files may be missing
// between two series, and never within one.
inline constexpr uint64_t journal_series_files = 1u << 20;

enum class journal_kind : uint16_t {
  frames = 1,
  forget = 2, // what came before for this partition belongs to a log that was closed or deleted
};

struct journal_record {
  journal_kind kind = journal_kind::frames;
  uint32_t length = journal_record_header_size; // with header
  uint32_t frame_count = 0;
  partition_key key;
  uint32_t generation = 0;
  offset base{0};
  offset end{0};
  uint64_t durable_bytes = 0;
  uint64_t file_number = 0;
  uint32_t previous_crc = 0;
  uint32_t tag = 0;
  std::optional<uint32_t> frames_crc; // nullopt in version 1
  uint32_t crc = 0;

  [[nodiscard]] size_t header_size() const {
    return frames_crc ? journal_record_header_size : journal_record_header_size_v1;
  }
};

// Writes 88 bytes and fills in crc. Requires: frames_crc.
void encode_journal_record(journal_record& record, uint8_t* out);
// nullopt if it is no whole record header of that file, of either version. Does not know the file's tag.
std::optional<journal_record> parse_journal_record(byte_view data, uint64_t file_number);

struct journal_file_header {
  uint64_t number = 0;
  uint64_t previous_bytes = 0; // where the file before ended when this one was begun: all of that was durable
  uint32_t tag = 0;            // cannot be guessed by a client, and is in no other file
  uint32_t crc = 0;
};
std::vector<uint8_t> encode_journal_file_header(journal_file_header& header);
// nullopt if it is not the header of that file.
std::optional<journal_file_header> parse_journal_file_header(byte_view data, uint64_t file_number);
[[nodiscard]] bool is_newer_journal_version(byte_view file_header);

std::string journal_file_name(uint64_t number); // "0000000000000001.journal"
std::optional<uint64_t> parse_journal_file_name(std::string_view name);
// A trimmed file that waits to be written over. Nothing in it counts.
std::string spare_journal_file_name(uint64_t number); // "0000000000000001.spare"
[[nodiscard]] bool is_spare_journal_file(std::string_view name);

} // namespace pessoa::persistence
