// A file without a name in TMPDIR, for data that would not fit in memory. It is created by the first append.
#pragma once

#include "services/lake/results.hpp"

#include <span>
#include <string_view>

namespace pessoa::lake {

class spill_file {
public:
  spill_file() = default;
  spill_file(const spill_file&) = delete;
  spill_file& operator=(const spill_file&) = delete;
  ~spill_file();

  result<void> append(std::string_view bytes);
  result<void> read(size_t position, std::span<char> into) const;
  // Gives the space of this range back, if the file system can.
  void discard(size_t position, size_t size) const;
  // All of it; valid until the file is destroyed. Once, after the last append.
  result<std::string_view> map();
  [[nodiscard]] size_t size() const { return size_; }

private:
  int descriptor_ = -1;
  size_t size_ = 0;
  void* mapped_ = nullptr;
};

} // namespace pessoa::lake
