#include "services/connect/connectors/file/synced_files.hpp"

#include "services/connect/connectors/file/tailed_file.hpp"
#include "services/program/console.hpp"

#include <fcntl.h>
#include <random>
#include <sys/xattr.h>
#include <unistd.h>

namespace pessoa::connect {

namespace {

namespace fs = std::filesystem;

class temporary_file {
public:
  explicit temporary_file(const fs::path& directory)
      : path_(directory / (std::string{temporary_prefix} + std::to_string(std::random_device{}()))) {}
  temporary_file(const temporary_file&) = delete;
  temporary_file& operator=(const temporary_file&) = delete;
  ~temporary_file() { ::unlink(path_.c_str()); }

  result<void> write(std::string_view content, std::optional<int64_t> next_offset) const {
    PESSOA_CHECK(make_synced_directories(path_.parent_path()));
    const kj::AutoCloseFd file{::open(path_.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666)};
    if (file.get() < 0) return file_failure("cannot create a file in", path_.parent_path());
    if (const auto text = std::to_string(next_offset.value_or(0));
        next_offset && ::fsetxattr(file, next_offset_attribute, text.data(), text.size(), 0) != 0)
      return file_failure("cannot set an extended attribute in", path_.parent_path());
    errno = program::write_all(file, content);
    if (errno != 0 || ::fsync(file) != 0) return file_failure("cannot write in", path_.parent_path());
    return {};
  }
  [[nodiscard]] const char* path() const { return path_.c_str(); }

private:
  fs::path path_;
};

} // namespace

result<void> sync_directory(const fs::path& path) {
  const kj::AutoCloseFd directory{::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
  if (directory.get() < 0 || ::fsync(directory) != 0) return file_failure("cannot sync", path);
  return {};
}

result<void> make_synced_directories(const fs::path& path) {
  if (::access(path.c_str(), F_OK) == 0) return {};
  if (path != path.parent_path()) PESSOA_CHECK(make_synced_directories(path.parent_path()));
  if (::mkdir(path.c_str(), 0777) != 0 && errno != EEXIST) return file_failure("cannot create", path);
  return sync_directory(path.parent_path());
}

result<bool> create_synced_file(const fs::path& path, std::string_view content,
                                std::optional<int64_t> next_offset) {
  const temporary_file written{path.parent_path()};
  PESSOA_CHECK(written.write(content, next_offset));
  if (::link(written.path(), path.c_str()) != 0) {
    if (errno == EEXIST || errno == ENOENT) return false;
    return file_failure("cannot link", path);
  }
  PESSOA_CHECK(sync_directory(path.parent_path()));
  return true;
}

result<void> replace_synced_file(const fs::path& path, std::string_view content) {
  const temporary_file written{path.parent_path()};
  PESSOA_CHECK(written.write(content, std::nullopt));
  if (::rename(written.path(), path.c_str()) != 0) return file_failure("cannot write", path);
  return sync_directory(path.parent_path());
}

result<std::optional<std::string>> read_whole_file(const fs::path& path) {
  const kj::AutoCloseFd file{::open(path.c_str(), O_RDONLY | O_CLOEXEC)};
  if (file.get() < 0 && errno == ENOENT) return std::optional<std::string>{};
  if (file.get() < 0) return file_failure("cannot open", path);
  std::string content, piece(1 << 16, '\0');
  for (;;) {
    const auto count = ::read(file, piece.data(), piece.size());
    if (count == 0) return std::optional{std::move(content)};
    if (count < 0 && errno != EINTR) return file_failure("cannot read", path);
    if (count > 0) content.append(piece, 0, static_cast<size_t>(count));
  }
}

int read_fully(int descriptor, int64_t position, std::span<char> into) {
  while (!into.empty()) {
    const auto count = ::pread(descriptor, into.data(), into.size(), position);
    if (count < 0 && errno == EINTR) continue;
    if (count <= 0) return count < 0 ? errno : ENODATA;
    into = into.subspan(static_cast<size_t>(count));
    position += count;
  }
  return 0;
}

} // namespace pessoa::connect
