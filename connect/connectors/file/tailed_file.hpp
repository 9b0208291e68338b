// One open file of a file source. Its identity is device, inode and a checksum of its first bytes: inodes are reused, and logs may
// begin alike.
#pragma once

#include "connect/connectors/lines.hpp"

#include <kj/io.h>

#include <filesystem>
#include <sys/stat.h>

namespace pessoa::connect {

// For errno: "WHAT PATH: REASON", blocked.
error file_failure(const std::string& what, const std::string& path);

// The key of a file's position.
std::string file_key(const struct stat& of);

struct file_position {
  int64_t offset = 0;
  size_t head_bytes = 0;
  uint32_t head_checksum = 0;
  bool after_unfinished = false;
  std::string path;

  [[nodiscard]] std::string encode() const;
  static std::optional<file_position> decode(const std::string& text);
};

class tailed_file {
public:
  using clock = std::chrono::steady_clock;

  // Null if there is no such regular file.
  static result<std::unique_ptr<tailed_file>> open(const std::string& path);

  // False if the file is not the one that this position was taken from.
  result<bool> resume(const file_position& stored);
  // Takes note of size and time. A file that has shrunk or changed starts at zero; then this returns a warning.
  result<std::optional<std::string>> inspect();
  // Adds lines, up to the size that inspect() saw. A compressed file is skipped with a warning. Error also: another encoding.
  result<void> read(source_batch& batch, const std::string& topic, size_t bytes);
  void finish_line(source_batch& batch, const std::string& topic);
  // Error: another encoding.
  result<bool> is_text();

  [[nodiscard]] std::string key() const { return file_key(status_); }
  [[nodiscard]] file_position position() const {
    return {lines_.taken(), head_bytes_, head_checksum_, lines_.after_unfinished(), path};
  }
  [[nodiscard]] int64_t unread_bytes() const {
    return is_skipped_ ? 0 : std::max<int64_t>(0, status_.st_size - lines_.fed());
  }
  [[nodiscard]] bool has_unfinished_line() const { return lines_.has_unfinished(); }
  [[nodiscard]] std::chrono::nanoseconds modified() const {
    return std::chrono::seconds{status_.st_mtim.tv_sec} + std::chrono::nanoseconds{status_.st_mtim.tv_nsec};
  }

  std::string path;                             // as last seen
  bool matches = true;                          // one of the globs
  bool was_renamed = false;                     // or deleted
  clock::time_point quiet_since = clock::now(); // its last growth or renaming

private:
  result<std::string> read_at(int64_t offset, size_t bytes) const;
  result<bool> head_is(size_t bytes, uint32_t checksum) const;
  [[nodiscard]] line_splitter::emit adder(source_batch& batch, const std::string& topic) const;

  kj::AutoCloseFd descriptor_;
  struct stat status_ {};
  line_splitter lines_{0};
  size_t head_bytes_ = 0;
  uint32_t head_checksum_ = 0;
  bool is_skipped_ = false;
};

} // namespace pessoa::connect
