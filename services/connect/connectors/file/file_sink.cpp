// A chain of files: write, sync, link, sync the directory. The next offset is an extended attribute.
#include "services/common/program/console.hpp"
#include "services/connect/connectors/built_in.hpp"
#include "services/connect/connectors/chain_sink.hpp"
#include "services/connect/connectors/file/tailed_file.hpp"

#include <fcntl.h>
#include <random>
#include <sys/resource.h>
#include <sys/xattr.h>
#include <unistd.h>

namespace pessoa::connect {

namespace {

namespace fs = std::filesystem;

constexpr const char* next_offset_attribute = "user.pessoa.next-offset";
constexpr std::string_view temporary_prefix = ".writing-";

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
    errno = cli::write_all(file, content);
    if (errno != 0 || ::fsync(file) != 0) return file_failure("cannot write in", path_.parent_path());
    return {};
  }
  [[nodiscard]] const char* path() const { return path_.c_str(); }

private:
  fs::path path_;
};

class directory_store final : public object_store {
public:
  explicit directory_store(settings& given) : root_(given.path("directory")) { given.require("directory"); }

  bool check(size_t /*name_bytes_max*/, check_report& report) override {
    auto existing = root_;
    while (::access(existing.c_str(), F_OK) != 0 && errno == ENOENT)
      existing = existing.parent_path();
    if (::access((existing / ".").c_str(), W_OK | X_OK) != 0)
      report.problems.push_back(file_failure("cannot write in", existing));
    if (::getxattr(existing.c_str(), next_offset_attribute, nullptr, 0) < 0 && errno == ENOTSUP)
      report.problems.push_back(file_failure("cannot use extended attributes in", existing));
    return ::access((existing / ".").c_str(), R_OK | X_OK) == 0;
  }

  result<bool> create(const std::string& name, std::string_view content, int64_t next_offset) override {
    // Writing beyond the limit would end the process with SIGXFSZ.
    if (rlimit limit{}; ::getrlimit(RLIMIT_FSIZE, &limit) == 0 && content.size() > limit.rlim_cur)
      return {ec::message_too_large, "a file of " + std::to_string(content.size())
                                         + " bytes is above the process's limit (ulimit -f)"};
    const auto path = root_ / name;
    const temporary_file written{path.parent_path()};
    PESSOA_CHECK(written.write(content, next_offset));
    if (::link(written.path(), path.c_str()) != 0) {
      if (errno == EEXIST || errno == ENOENT) return false; // or a successor has removed the temporary file
      return file_failure("cannot link", path);
    }
    PESSOA_CHECK(sync_directory(path.parent_path()));
    return true;
  }

  result<void> replace(const std::string& name, std::string_view content) override {
    const auto path = root_ / name;
    const temporary_file written{path.parent_path()};
    PESSOA_CHECK(written.write(content, std::nullopt));
    if (::rename(written.path(), path.c_str()) != 0) return file_failure("cannot write", path);
    return sync_directory(path.parent_path());
  }

  result<std::optional<std::string>> read(const std::string& name) override {
    const auto path = root_ / name;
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

  result<void> list(const std::string& directory,
                    const std::function<void(std::string_view)>& visit) override {
    const auto path = (root_ / directory).parent_path();
    std::error_code failure;
    for (fs::directory_iterator at{path, failure}; !failure && at != fs::directory_iterator{};
         at.increment(failure))
      visit(at->path().filename().native());
    errno = failure.value();
    if (failure && errno != ENOENT) return file_failure("cannot list", path);
    return {};
  }

  // A predecessor may have been killed before its link, or before its sync.
  result<void> recover(const std::string& directory) override {
    const auto path = (root_ / directory).parent_path();
    PESSOA_CHECK(make_synced_directories(path));
    PESSOA_CHECK(list(directory, [&path](std::string_view name) {
      if (name.starts_with(temporary_prefix)) ::unlink((path / name).c_str());
    }));
    return sync_directory(path);
  }

  result<std::optional<int64_t>> next_offset(const std::string& name) override {
    char text[32];
    const auto size = ::getxattr((root_ / name).c_str(), next_offset_attribute, text, sizeof text);
    if (size < 0 && errno != ENODATA) return file_failure("cannot read the attributes of", root_ / name);
    return size < 0 ? std::nullopt : parse_offset({text, static_cast<size_t>(size)});
  }

private:
  fs::path root_;
};

} // namespace

std::unique_ptr<sink> make_file_sink(settings& given) {
  return make_chain_sink(given, std::make_unique<directory_store>(given));
}

} // namespace pessoa::connect
