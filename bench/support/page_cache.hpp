// Empties the kernel's page cache of a directory's files, without root.
#pragma once

#include <fcntl.h>
#include <filesystem>
#include <stdexcept>
#include <unistd.h>

namespace pessoa::bench {

inline void evict_files_below(const std::string& directory) {
  for (const auto& entry : std::filesystem::recursive_directory_iterator{directory}) {
    if (!entry.is_regular_file()) continue;
    const int fd = open(entry.path().c_str(), O_RDONLY | O_CLOEXEC);
    if (fd < 0) throw std::runtime_error("cannot open " + entry.path().string());
    const bool done = fdatasync(fd) == 0 && posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED) == 0;
    close(fd);
    if (!done) throw std::runtime_error("cannot empty the cache of " + entry.path().string());
  }
}

} // namespace pessoa::bench
