// The file of one partition in a backup: its batches one after the other, as the log holds them.
//
// Errors of all: not_found, denied, disk_full, storage_failed, each with the path.
#pragma once

#include "schema/batch/stored_batches.hpp"

#include <cstdio>
#include <memory>
#include <optional>
#include <string>

namespace pessoa::backup {

// The part of a file that has been read or written.
struct file_extent {
  uint64_t bytes = 0;
  uint32_t crc32c = 0;
  int64_t first = 0;                // the base offset of the first batch
  std::optional<batch_header> last; // nullopt: there is no batch

  void add(const stored_batch& batch);
};

class batch_file {
public:
  enum class mode : uint8_t { read, update }; // update creates a missing file
  static result<batch_file> open(const std::string& path, mode how);

  // The next batch, valid until the next call; nullopt at the end of the file. Error also: corrupt_data, and then extent() is
  // the intact part.
  result<std::optional<stored_batch>> next();
  // Drops everything behind `kept`, which is an earlier extent() or empty. Appends follow there.
  result<void> truncate(const file_extent& kept);
  // Requires: truncate() was called, and the batch follows the last one.
  result<void> append(const stored_batch& batch);
  result<void> sync();

  [[nodiscard]] const file_extent& extent() const { return extent_; }

private:
  struct closer {
    void operator()(std::FILE* file) const { (void)std::fclose(file); }
  };
  batch_file(std::string path, std::FILE* file) : path_(std::move(path)), file_(file) {}
  [[nodiscard]] error damaged(const std::string& why) const;

  std::string path_;
  std::unique_ptr<std::FILE, closer> file_;
  file_extent extent_;
  std::vector<uint8_t> buffer_;
};

} // namespace pessoa::backup
