// An open file whose content is read by offset. The content of a gzip or zstd file is its decompressed bytes.
#pragma once

#include "pessoa/connect.hpp"

#include <kj/io.h>

namespace pessoa::connect {

// For errno: "WHAT PATH: REASON", blocked.
error file_failure(const std::string& what, const std::string& path);

struct file_status {
  uint64_t device = 0, inode = 0;
  int64_t born_ns = 0; // 0 if the file system does not tell
  int64_t modified_ns = 0;
  int64_t changed_ns = 0; // also by its deletion; it is not stored
  int64_t size = 0;
  bool is_regular = false, is_directory = false, is_deleted = false;

  [[nodiscard]] std::pair<uint64_t, uint64_t> id() const { return {device, inode}; }
  // The time of birth tells a reused inode.
  [[nodiscard]] bool is_same_file(const file_status& other) const {
    return id() == other.id() && (born_ns == other.born_ns || born_ns == 0 || other.born_ns == 0);
  }
  [[nodiscard]] bool is_same_version(const file_status& other) const {
    return size == other.size && modified_ns == other.modified_ns;
  }
  [[nodiscard]] std::chrono::nanoseconds age() const {
    return std::chrono::system_clock::now().time_since_epoch() - std::chrono::nanoseconds{modified_ns};
  }
};

// It follows symbolic links. None: see errno.
std::optional<file_status> status_of(const std::string& path);

class file_content {
public:
  // So many bytes before a read can be read again without decompressing from the start.
  static constexpr int64_t look_back_bytes = 1024;

  // Null if there is no such regular file.
  static result<std::unique_ptr<file_content>> open(const std::string& path);
  file_content(std::string path, kj::AutoCloseFd descriptor);
  file_content(const file_content&) = delete;
  file_content& operator=(const file_content&) = delete;
  ~file_content();

  // Renews status() and compression().
  result<void> refresh();
  // Fewer bytes only at the end. Error also: damaged compression.
  result<std::string> read_at(int64_t offset, int64_t bytes);
  // The offset of the next byte that is not NUL, if there is one.
  result<std::optional<int64_t>> find_data(int64_t offset);
  // Whether size and time are still those of status().
  [[nodiscard]] bool is_unchanged() const;
  // Where the file is now, or was when it was deleted.
  [[nodiscard]] std::string current_path() const;
  // A checksum of the size, and the first and last KiB, as they are stored. A compression ends with a checksum of its content.
  [[nodiscard]] result<std::string> raw_signature() const;
  // None if the system does not tell, as for another user's file.
  [[nodiscard]] std::optional<bool> is_open_for_writing() const;
  // Frees the memory of decompression.
  void release_buffers();

  [[nodiscard]] const file_status& status() const { return status_; }
  [[nodiscard]] std::string_view compression() const { return compression_; } // the format's name, or empty
  [[nodiscard]] bool is_compressed() const { return !compression_.empty(); }
  [[nodiscard]] bool is_readable() const;
  // After a read up to the end: the compressed stream is incomplete.
  [[nodiscard]] bool is_cut_off() const;
  // Bytes of the file that follow this offset of the content.
  [[nodiscard]] int64_t bytes_after(int64_t offset) const;

private:
  class decompressor;
  result<std::string> read_raw(int64_t offset, int64_t bytes) const;
  result<std::string> read_decompressed(int64_t offset, int64_t bytes);

  std::string opened_as_;
  kj::AutoCloseFd descriptor_;
  file_status status_;
  std::string_view compression_;
  std::unique_ptr<decompressor> stream_;
  std::optional<int64_t> first_data_; // a hole may have gigabytes
};

} // namespace pessoa::connect
