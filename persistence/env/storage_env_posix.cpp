// The real disk behind the seam: plain POSIX calls, each error with its path and the system's words.
#include "persistence/env/storage_env.hpp"
#include "persistence/log/open_segments.hpp"
#include "schema/files/private_directory.hpp"
#include "schema/seams/process_posix.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <dirent.h>
#include <fcntl.h>
#include <filesystem>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <system_error>
#include <unistd.h>

namespace pessoa::persistence {

namespace {

error failure(const char* what, const std::string& path, int number) {
  auto code = number == ENOENT                       ? ec::not_found
              : number == ENOSPC || number == EDQUOT ? ec::disk_full
                                                     : ec::storage_failed;
  return {code, std::string{what} + " " + path + ": " + std::generic_category().message(number)};
}

class descriptor {
public:
  explicit descriptor(int fd) : fd_(fd) {}
  descriptor(const descriptor&) = delete;
  descriptor& operator=(const descriptor&) = delete;
  ~descriptor() {
    if (fd_ >= 0) ::close(fd_);
  }
  int operator*() const { return fd_; }
  bool ok() const { return fd_ >= 0; }

private:
  int fd_;
};

// A lack of descriptors or memory is temporary and not a fault of the disk: nothing was done.
bool is_shortage(int number) { return number == EMFILE || number == ENFILE || number == ENOMEM; }

// After a shortage, whether to try again: a segment was closed, or a moment has passed.
class patience {
public:
  bool try_again() {
    if (open_segments::of_process().close_unused(1) > 0) return true;
    ::usleep(pause_micros);
    return ++pauses_ <= pauses_max;
  }

private:
  static constexpr unsigned pause_micros = 10'000;
  static constexpr int pauses_max = 6000; // a minute
  int pauses_ = 0;
};

int open_retrying(const std::string& path, int flags) {
  patience left;
  for (;;) {
    int fd = ::open(path.c_str(), flags | O_CLOEXEC, 0600);
    if (fd >= 0) return fd;
    const int number = errno;
    if (number == EINTR || (is_shortage(number) && left.try_again())) continue;
    errno = number;
    return fd;
  }
}

class posix_file final : public random_file {
public:
  posix_file(std::string path, int fd) : path_(std::move(path)), fd_(fd) {}

  result<void> write_at(uint64_t position, std::span<const byte_view> parts) override {
    std::array<iovec, 64> vectors;
    size_t next = 0; // first part not yet in `vectors` of this round
    size_t skip = 0; // bytes of parts[next] already written
    while (next < parts.size()) {
      size_t count = 0;
      size_t wanted = 0;
      for (size_t i = next; i < parts.size() && count < vectors.size(); ++i) {
        auto part = i == next ? parts[i].subspan(skip) : parts[i];
        vectors[count++] = {const_cast<uint8_t*>(part.data()), part.size()};
        wanted += part.size();
      }
      auto written = ::pwritev(*fd_, vectors.data(), static_cast<int>(count), static_cast<off_t>(position));
      if (written < 0) {
        if (errno == EINTR) continue;
        return failure("write", path_ + " at " + std::to_string(position), errno);
      }
      // The file system took nothing and gave no reason.
      if (written == 0 && wanted > 0)
        return failure("write", path_ + " at " + std::to_string(position), ENOSPC);
      auto left = static_cast<size_t>(written);
      position += left;
      while (next < parts.size() && left >= parts[next].size() - skip) {
        left -= parts[next].size() - skip;
        skip = 0;
        ++next;
      }
      skip += left;
    }
    return {};
  }

  result<size_t> read_at(uint64_t position, uint8_t* into, size_t size) const override {
    size_t done = 0;
    while (done < size) {
      auto count = ::pread(*fd_, into + done, size - done, static_cast<off_t>(position + done));
      if (count < 0) {
        if (errno == EINTR) continue;
        return failure("read", path_ + " at " + std::to_string(position + done), errno);
      }
      if (count == 0) break;
      done += static_cast<size_t>(count);
    }
    return done;
  }

  result<void> sync() override {
    // fdatasync also writes what is needed to read the data back: the length.
    // ENOSPC is no full disk here: earlier writes succeeded, and their data has not reached the disk.
    if (::fdatasync(*fd_) == 0) return {};
    const auto why = failure("sync", path_, errno);
    return error{ec::storage_failed,
                 why.message + (why.code == ec::disk_full ? "; make room, then restart the node" : "")};
  }

  // Without the flags that wait, the call leaves a write error for fdatasync to report.
  void start_write_back() override { (void)::sync_file_range(*fd_, 0, 0, SYNC_FILE_RANGE_WRITE); }

  // Not POSIX_FADV_WILLNEED, which reads into single pages: that costs more than three times the CPU.
  void expect_sequential_reads() override { (void)::posix_fadvise(*fd_, 0, 0, POSIX_FADV_SEQUENTIAL); }

  // Not the 512 bytes that most disks accept, because they would read their larger sector first. The read shows whether this
  // disk needs more.
  size_t bypass_page_cache() override {
    constexpr size_t block_bytes = 4096;
    const int flags = ::fcntl(*fd_, F_GETFL);
    if (flags < 0 || ::fcntl(*fd_, F_SETFL, flags | O_DIRECT) != 0) return 0;
    alignas(block_bytes) std::array<uint8_t, block_bytes> block;
    if (::pread(*fd_, block.data(), block.size(), 0) >= 0) return block_bytes;
    (void)::fcntl(*fd_, F_SETFL, flags);
    return 0;
  }

  // Any other error is left to the write.
  result<void> reserve(uint64_t end) override {
    PESSOA_TRY(const auto begin, size());
    if (end <= begin
        || ::fallocate(*fd_, FALLOC_FL_KEEP_SIZE, static_cast<off_t>(begin), static_cast<off_t>(end - begin))
               == 0)
      return {};
    const auto why = failure("allocate", path_ + " up to " + std::to_string(end), errno);
    return why.code == ec::disk_full ? result<void>{why} : result<void>{};
  }

  // The lock goes with the last reference to the open file, and a running write is one.
  int descriptor_to_write() override {
    is_locked_ = is_locked_ || ::flock(*fd_, LOCK_EX | LOCK_NB) == 0;
    return is_locked_ ? *fd_ : -1;
  }

  void await_earlier_writes() override {
    while (::flock(*fd_, LOCK_SH) != 0 && errno == EINTR) {
    }
  }

  result<void> truncate(uint64_t size) override {
    int done;
    do
      done = ::ftruncate(*fd_, static_cast<off_t>(size));
    while (done != 0 && errno == EINTR);
    if (done != 0) return failure("truncate", path_ + " to " + std::to_string(size), errno);
    return {};
  }

  result<uint64_t> size() const override {
    struct stat about;
    if (::fstat(*fd_, &about) != 0) return failure("stat", path_, errno);
    return static_cast<uint64_t>(about.st_size);
  }

private:
  std::string path_;
  descriptor fd_;
  bool is_locked_ = false;
};

class posix_lock final : public storage_env::lock {
public:
  explicit posix_lock(int fd) : fd_(fd) {}

private:
  descriptor fd_;
};

class posix_env final : public storage_env {
public:
  posix_env() : storage_env(leveldb::Env::Default()) {
    // Segments may use half of the process's descriptors; connections need the others.
    open_segments::of_process().set_max(std::max<uint64_t>(descriptor_limit() / 2, 16));
  }

  result<std::unique_ptr<random_file>> open_file(const std::string& path, open_mode mode) override {
    static constexpr std::array<int, 4> flags{O_RDONLY, O_RDWR, O_RDWR | O_CREAT, O_RDWR | O_CREAT | O_EXCL};
    int fd = open_retrying(path, flags[static_cast<size_t>(mode)]);
    if (fd < 0) return failure("open", path, errno);
    return std::unique_ptr<random_file>{std::make_unique<posix_file>(path, fd)};
  }

  result<void> create_directories(const std::string& path) override {
    if (const auto code = create_private_directories(path))
      return failure("create directory", path, code.value());
    return {};
  }

  result<void> sync_directory(const std::string& path) override {
    descriptor fd{open_retrying(path, O_RDONLY | O_DIRECTORY)};
    if (!fd.ok()) return failure("open directory", path, errno);
    if (::fsync(*fd) != 0) return error{ec::storage_failed, failure("sync directory", path, errno).message};
    return {};
  }

  result<std::vector<std::string>> list_directory(const std::string& path) override {
    // Not opendir(), which fails at once when descriptors run short.
    int fd = open_retrying(path, O_RDONLY | O_DIRECTORY);
    auto* stream = fd < 0 ? nullptr : ::fdopendir(fd);
    if (!stream) {
      const int number = errno;
      if (fd >= 0) ::close(fd);
      return failure("list", path, number);
    }
    std::vector<std::string> names;
    errno = 0;
    while (auto* entry = ::readdir(stream)) {
      std::string name{entry->d_name};
      if (name != "." && name != "..") names.push_back(std::move(name));
      errno = 0;
    }
    int number = errno;
    ::closedir(stream);
    if (number != 0) return failure("list", path, number);
    std::sort(names.begin(), names.end());
    return names;
  }

  result<void> rename(const std::string& from, const std::string& to) override {
    if (::rename(from.c_str(), to.c_str()) != 0) return failure("rename", from + " to " + to, errno);
    return {};
  }

  result<void> remove_file(const std::string& path) override {
    if (::unlink(path.c_str()) != 0 && errno != ENOENT) return failure("remove", path, errno);
    return {};
  }

  result<void> remove_tree(const std::string& path) override {
    std::error_code code;
    patience left;
    do
      std::filesystem::remove_all(path, code);
    while (code && is_shortage(code.value()) && left.try_again());
    if (code) return failure("remove", path, code.value());
    return {};
  }

  bool exists(const std::string& path) override {
    struct stat about;
    return ::lstat(path.c_str(), &about) == 0;
  }

  // With the time of change, because a copy may get the inode that its original has freed.
  std::string fingerprint(const std::string& path) override {
    struct stat about;
    if (::stat(path.c_str(), &about) != 0) return {};
    return std::to_string(about.st_dev) + ":" + std::to_string(about.st_ino) + ":"
           + std::to_string(about.st_ctim.tv_sec) + "." + std::to_string(about.st_ctim.tv_nsec);
  }

  result<space_info> space(const std::string& path) override {
    struct statvfs about;
    if (::statvfs(path.c_str(), &about) != 0) return failure("free space of", path, errno);
    // As ramfs and many FUSE file systems do, which are not full.
    if (about.f_blocks == 0)
      return error{ec::storage_failed, "the file system of " + path + " reports no size"};
    uint64_t unit = about.f_frsize;
    return space_info{about.f_bavail * unit, about.f_blocks * unit};
  }

  // The kernel keeps a folio that reaches over either end, so the range starts early enough to cover one that the
  // previous call has left. The last partial page stays, or the next append would have to read it.
  void evict(const std::string& path, uint64_t begin, uint64_t end) override {
    constexpr uint64_t folio_bytes_max = 2u << 20;
    static const auto page_bytes = static_cast<uint64_t>(::sysconf(_SC_PAGESIZE));
    begin -= begin % folio_bytes_max;
    end -= end % page_bytes;
    if (begin >= end) return; // a length of 0 would mean the whole file
    descriptor fd{::open(path.c_str(), O_RDONLY | O_CLOEXEC)};
    if (fd.ok())
      (void)::posix_fadvise(*fd, static_cast<off_t>(begin), static_cast<off_t>(end - begin),
                            POSIX_FADV_DONTNEED);
  }

  result<std::unique_ptr<lock>> lock_exclusively(const std::string& path) override {
    // flock, not fcntl: it also excludes a second owner in this process, and closing another descriptor keeps
    // it.
    int fd = open_retrying(path, O_RDWR | O_CREAT);
    if (fd < 0) return failure("open", path, errno);
    auto held = std::make_unique<posix_lock>(fd);
    if (::flock(fd, LOCK_EX | LOCK_NB) != 0) {
      if (errno == EWOULDBLOCK) return {ec::directory_in_use, path + " is locked by another process"};
      return failure("lock", path, errno);
    }
    return std::unique_ptr<lock>{std::move(held)};
  }
};

} // namespace

std::unique_ptr<storage_env> make_posix_storage_env() { return std::make_unique<posix_env>(); }

} // namespace pessoa::persistence
