#include "services/backup/backup_directory.hpp"

#include "schema/base/local_path.hpp"
#include "schema/files/private_directory.hpp"
#include "schema/topic_config.hpp"
#include "services/backup/access_file.hpp"
#include "services/program/files.hpp"

#include <algorithm>
#include <cerrno>
#include <fcntl.h>
#include <filesystem>
#include <fnmatch.h>
#include <set>
#include <sys/file.h>
#include <unistd.h>

namespace pessoa::backup {

namespace {

constexpr const char* manifest_name = "manifest.json";
constexpr const char* access_file_name = "access.json";

bool is_backup_file(const std::string& name) {
  return ::fnmatch("??????????????????????.[0-9]*.[0-9]*.batches", name.c_str(), 0) == 0
         || name.starts_with("manifest.json.new.") || name.starts_with("access.json.new.");
}

client::error unusable_file(const std::string& path, const error& why) {
  return with_hint({why.code, path + " cannot be used: " + why.message, why.reason},
                   why.code == ec::unsupported_version
                       ? "use a newer release"
                       : "use another copy of the backup, or back up into an empty directory");
}

std::vector<std::string> file_names_in(const std::string& directory) {
  std::vector<std::string> out;
  std::error_code failed;
  for (std::filesystem::directory_iterator at{directory, failed}, end; !failed && at != end;
       at.increment(failed))
    out.push_back(at->path().filename());
  return out;
}

} // namespace

client::error with_hint(client::error why, std::string hint) {
  why.hint = std::move(hint);
  return why;
}

backup_directory::backup_directory(std::string path, int descriptor)
    : path_(std::move(path)), descriptor_(new int{descriptor}, [](const int* owned) {
        ::close(*owned);
        delete owned;
      }) {}

client::result<backup_directory> backup_directory::open(const std::string& path, access how) {
  const std::string hint = how == access::write ? "name a directory that you may write to"
                                                : "name the directory that 'pessoa backup' wrote";
  if (path.empty()) return with_hint({ec::invalid_argument, "the path of the backup is empty"}, hint);
  if (const auto why = why_no_local_path(path))
    return with_hint({ec::invalid_argument, "the directory of the backup " + *why},
                     "give the path of a directory; another tool can copy it to or from other storage");
  if (how == access::write)
    if (auto made = program::make_directories(path); !made) return with_hint(made.error(), hint);
  const int descriptor = ::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (descriptor < 0) return with_hint(file_error("cannot open the directory", path, errno), hint);
  backup_directory out{path, descriptor};
  // Some network file systems have no locks; that is no reason to refuse a backup.
  if (::flock(descriptor, (how == access::write ? LOCK_EX : LOCK_SH) | LOCK_NB) != 0 && errno == EWOULDBLOCK)
    return with_hint({ec::directory_in_use, "another backup or restore uses " + path},
                     "wait until it has finished");
  PESSOA_CHECK(out.read_manifest(how));
  // Its files are private in any case, and some network file systems have no modes.
  if (how == access::write) (void)restrict_to_owner(path);
  return out;
}

client::result<void> backup_directory::read_manifest(access how) {
  const auto text = program::read_file(path_of(manifest_name));
  if (!text && text.error().code != ec::not_found)
    return with_hint(text.error(), "check the permissions and the disk");
  if (text) {
    auto decoded = decode_manifest(*text);
    if (!decoded) return unusable_file(path_of(manifest_name), decoded.error());
    finished_ = std::move(*decoded);
    return {};
  }
  if (how == access::read)
    return with_hint({ec::not_found, path_ + " holds no finished backup: it has no " + manifest_name},
                     "run 'pessoa backup' to its end, or name another directory");
  for (const auto& name : file_names_in(path_))
    if (!is_backup_file(name) && name != "lost+found")
      return with_hint({ec::directory_foreign, path_ + " is no backup, and holds " + pessoa::quoted(name)},
                       "name an empty directory, or that of an earlier backup");
  return {};
}

result<void> backup_directory::commit(const manifest& backup) const {
  if (::fsync(*descriptor_) != 0 && errno != EINVAL) return file_error("cannot sync", path_, errno);
  PESSOA_CHECK(program::write_file(path_of(manifest_name), encode_manifest(backup)));
  std::set<std::string> named;
  for (const auto& [name, topic] : backup.topics)
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      const auto& [stable, tail] = topic.partitions[i];
      named.insert(topic.file_name(i, stable.generation, file_kind::stable));
      if (tail) named.insert(topic.file_name(i, tail->generation, file_kind::tail));
    }
  // A file that cannot be removed only takes space, and the next run tries again.
  for (const auto& name : file_names_in(path_))
    if (is_backup_file(name) && !named.contains(name)) ::unlink(path_of(name).c_str());
  return {};
}

bool backup_directory::has_access_file() const {
  return ::access(path_of(access_file_name).c_str(), F_OK) == 0;
}

client::result<std::optional<access_changed>> backup_directory::read_access_file() const {
  const auto text = program::read_file(path_of(access_file_name));
  if (!text && text.error().code == ec::not_found) return std::optional<access_changed>{};
  if (!text) return with_hint(text.error(), "only the owner of the backup may read it");
  auto decoded = decode_access_file(*text);
  if (!decoded) return unusable_file(path_of(access_file_name), decoded.error());
  return std::optional{std::move(*decoded)};
}

result<void> backup_directory::write_access_file(const access_changed& all) const {
  return program::write_file(path_of(access_file_name), encode_access_file(all));
}

bool is_selected(const std::vector<std::string>& patterns, const std::string& name) {
  return patterns.empty() || std::ranges::any_of(patterns, [&](const std::string& pattern) {
           return ::fnmatch(pattern.c_str(), name.c_str(), 0) == 0;
         });
}

client::result<void> check_patterns(const std::vector<std::string>& patterns,
                                    const std::vector<std::string>& names, const std::string& where) {
  for (const auto& pattern : patterns)
    if (std::ranges::none_of(names, [&](const std::string& name) { return is_selected({pattern}, name); }))
      return with_hint({ec::not_found, "no topic of " + where + " matches " + pessoa::quoted(pattern)},
                       "check the spelling, or leave --topic out for all topics");
  return {};
}

} // namespace pessoa::backup
