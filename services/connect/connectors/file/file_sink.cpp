// A chain of files: write, sync, link, sync the directory. The next offset is an extended attribute.
#include "services/connect/connectors/built_in.hpp"
#include "services/connect/connectors/chain_sink.hpp"
#include "services/connect/connectors/file/synced_files.hpp"
#include "services/connect/connectors/file/tailed_file.hpp"

#include <sys/resource.h>
#include <sys/xattr.h>
#include <unistd.h>

namespace pessoa::connect {

namespace {

namespace fs = std::filesystem;

class directory_store final : public chain_store {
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
    return create_synced_file(root_ / name, content, next_offset);
  }

  result<void> replace(const std::string& name, std::string_view content) override {
    return replace_synced_file(root_ / name, content);
  }

  result<std::optional<std::string>> read(const std::string& name) override {
    return read_whole_file(root_ / name);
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
