// What a file source stores about one file. docs/internals/formats/connect.md
#pragma once

#include "services/connect/connectors/file/fingerprint.hpp"

namespace pessoa::connect {

struct file_position {

  int64_t offset = 0; // after the last line that was taken
  bool after_unfinished = false;
  bool is_finished = false; // rotated and read to its end, so that its deletion loses nothing
  bool is_copy = false;     // it is finished, because its lines were read from another file
  bool is_missing = false;  // the position is kept in case the file comes back
  fingerprint known;
  file_status status;     // as last seen
  uint64_t directory = 0; // a hash of its device and inode
  int64_t created_ns = 0; // the birth of the first file that had this content
  int64_t since_ns = 0;   // rotated files of this origin that are no newer predate the connector
  std::string path;       // as last seen
  std::string origin;     // the path before any rotation
  // In the first version of the format, all that is known of the content: the bytes at offset 0.
  std::optional<fingerprint::sample> first_bytes;

  [[nodiscard]] std::string encode() const;
  static std::optional<file_position> decode(const std::string& key, const std::string& text);
};

} // namespace pessoa::connect
