// A table's files in a directory.
#include "schema/base/result.hpp"
#include "services/connect/connectors/file/synced_files.hpp"
#include "services/connect/connectors/file/tailed_file.hpp"
#include "services/lake/file_store.hpp"

#include <fcntl.h>
#include <filesystem>
#include <unistd.h>

namespace pessoa::lake {

namespace {

class folder_store final : public file_store {
public:
  explicit folder_store(std::filesystem::path root) : root_(std::move(root)) {}

  [[nodiscard]] std::string location() const override { return "file://" + root_.string(); }

  result<bool> create(const std::string& name, std::string_view content) override {
    PESSOA_TRY(const bool is_created, connect::create_synced_file(root_ / name, content, std::nullopt));
    if (is_created || ::access((root_ / name).c_str(), F_OK) == 0) return is_created;
    return connect::unavailable("another worker has removed the temporary file of " + path_of(name));
  }

  result<bool> replace(const std::string& name, std::string_view content,
                       const stored_file& before) override {
    PESSOA_TRY(const auto now, connect::read_whole_file(root_ / name));
    if (now != before.content) return false;
    remove_checksum(root_ / name);
    PESSOA_CHECK(connect::replace_synced_file(root_ / name, content));
    return true;
  }

  result<std::optional<stored_file>> read(const std::string& name) override {
    PESSOA_TRY(auto content, connect::read_whole_file(root_ / name));
    return content ? std::optional{stored_file{std::move(*content)}} : std::nullopt;
  }

  result<void> read_range(const std::string& name, int64_t position, std::span<char> into) override {
    const auto path = root_ / name;
    const kj::AutoCloseFd file{::open(path.c_str(), O_RDONLY | O_CLOEXEC)};
    if (file.get() < 0 && errno == ENOENT) return error{ec::not_found, path.string() + " does not exist"};
    if (file.get() >= 0) errno = connect::read_fully(file, position, into);
    return errno == 0 ? result<void>{} : connect::file_failure("cannot read", path);
  }

  result<std::vector<std::string>> list(const std::string& prefix) override {
    const auto top = (root_ / prefix).parent_path();
    std::vector<std::string> names;
    std::error_code failure, unknown;
    for (std::filesystem::recursive_directory_iterator at{top, failure}, end; !failure && at != end;
         at.increment(failure))
      if (auto name = at->path().string().substr(root_.native().size() + 1);
          name.starts_with(prefix) && !at->is_directory(unknown))
        names.push_back(std::move(name));
    errno = failure.value();
    if (failure && errno != ENOENT) return connect::file_failure("cannot list", top);
    return names;
  }

  result<void> remove(const std::string& name) override {
    const auto path = root_ / name;
    if (::unlink(path.c_str()) != 0 && errno != ENOENT) return connect::file_failure("cannot delete", path);
    remove_checksum(path);
    return {};
  }

private:
  // Hadoop keeps one beside each file that it writes, and refuses a file that no longer fits it.
  static void remove_checksum(const std::filesystem::path& of) {
    ::unlink((of.parent_path() / ('.' + of.filename().string() + ".crc")).c_str());
  }

  std::filesystem::path root_;
};

} // namespace

std::shared_ptr<file_store> make_folder_store(const std::string& path) {
  return std::make_shared<folder_store>(path);
}

} // namespace pessoa::lake
