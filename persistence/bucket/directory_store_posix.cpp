#include "persistence/bucket/directory_store.hpp"
#include "schema/base/crypto.hpp"
#include "schema/base/text.hpp"
#include "schema/bucket_address.hpp"
#include "schema/ids.hpp"
#include "schema/topic_config.hpp"

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <dirent.h>
#include <fcntl.h>
#include <optional>
#include <sys/stat.h>
#include <system_error>
#include <unistd.h>

// Functions that return an int return errno, or 0. Paths are relative to `root`; a folder's is empty or ends with a slash.

namespace pessoa::persistence {

namespace {

constexpr time_t leftover_seconds = 3600; // far beyond the deadline of any request
constexpr size_t shown_path_bytes_max = 400;

int errno_unless(bool succeeded) { return succeeded ? 0 : errno; }

bool is_absent(int number) { return number == ENOENT || number == ENOTDIR; }

// The rights that the bucket's folders and files may have. Nodes of several users share it through a group that may write it and that
// new files inherit. The write bit alone may stem from a umask.
mode_t rights_in(int root) {
  constexpr mode_t shared = S_IWGRP | S_ISGID;
  struct stat about {};
  return ::fstat(root, &about) == 0 && (about.st_mode & shared) == shared ? S_IRWXU | S_IRWXG : S_IRWXU;
}

class open_file {
public:
  open_file(int root, const std::string& path, int flags, mode_t rights = 0)
      : number_(::openat(root, path.empty() ? "." : path.c_str(), flags | O_CLOEXEC, rights & DEFFILEMODE)),
        failure_(errno_unless(number_ >= 0)) {}
  open_file(open_file&& other) noexcept
      : number_(std::exchange(other.number_, -1)), failure_(other.failure_) {}
  open_file& operator=(open_file&&) = delete;
  ~open_file() {
    if (number_ >= 0) ::close(number_);
  }

  [[nodiscard]] int get() const { return number_; }
  [[nodiscard]] int failure() const { return failure_; }
  void release() { number_ = -1; }

private:
  int number_, failure_;
};

bool is_file_key(std::string_view key) {
  return key.find('\0') == key.npos && std::ranges::none_of(split_at(key, '/'), [](const std::string& part) {
           return part.empty() || part.starts_with('.');
         });
}

// "a/b/" for "a/b/c" and "a/" for "a/b/".
std::string folder_above(const std::string& path) {
  return path.size() < 2 ? "" : path.substr(0, path.rfind('/', path.size() - 2) + 1);
}

// A folder that is gone has nothing to keep, and some file systems cannot sync one.
int sync_folder(int root, const std::string& path) {
  const open_file folder{root, path, O_RDONLY | O_DIRECTORY};
  const int number = folder.failure() != 0 ? folder.failure() : errno_unless(::fsync(folder.get()) == 0);
  return number == ENOENT || number == EINVAL || number == EROFS ? 0 : number;
}

// All of them, since another process may have made one without having synced it yet.
int sync_folders_above(int root, std::string path) {
  do {
    path = folder_above(path);
    if (const int number = sync_folder(root, path); number != 0) return number;
  } while (!path.empty());
  return 0;
}

int make_folders_above(int root, const std::string& key) {
  for (auto slash = key.find('/'); slash != key.npos; slash = key.find('/', slash + 1))
    if (::mkdirat(root, key.substr(0, slash).c_str(), rights_in(root)) != 0 && errno != EEXIST) return errno;
  return 0;
}

// The names of folders end with a slash, so that they sort as the keys in them do.
int read_folder(int root, const std::string& path, std::vector<std::string>& names) {
  open_file folder{root, path, O_RDONLY | O_DIRECTORY};
  if (folder.failure() != 0) return folder.failure();
  const auto close = [](DIR* opened) { ::closedir(opened); };
  const std::unique_ptr<DIR, decltype(close)> entries{::fdopendir(folder.get()), close};
  if (!entries) return errno;
  folder.release();
  while (true) {
    errno = 0;
    const auto* entry = ::readdir(entries.get());
    if (entry == nullptr) return errno;
    if (entry->d_name[0] == '.') continue;
    bool is_folder = entry->d_type == DT_DIR;
    if (struct stat about{}; entry->d_type == DT_UNKNOWN || entry->d_type == DT_LNK)
      is_folder = ::fstatat(::dirfd(entries.get()), entry->d_name, &about, 0) == 0 && S_ISDIR(about.st_mode);
    names.emplace_back(entry->d_name).append(is_folder ? "/" : "");
  }
}

// They may be from a time when folders followed the umask. The root may hold other things, and stays as it is, as they do.
int restrict_own_folders(int root) {
  const mode_t excess = ACCESSPERMS & ~rights_in(root);
  std::vector<std::string> names{std::string{bucket_work_folder} + '/'};
  if (const int number = read_folder(root, "", names); number != 0) return number;
  for (const auto& name : names) {
    const auto stem = std::string_view{name}.substr(0, name.size() - 1);
    if (!name.ends_with('/') || (stem != bucket_work_folder && !parse_uuid(stem))) continue;
    if (struct stat about{}; ::fstatat(root, name.c_str(), &about, 0) == 0 && about.st_uid == ::geteuid()
                             && (about.st_mode & excess) != 0)
      (void)::fchmodat(root, name.c_str(), about.st_mode & ALLPERMS & ~excess, 0); // it may be read-only
  }
  return 0;
}

int write_synced(int file, byte_view content) {
  while (!content.empty()) {
    const auto count = ::write(file, content.data(), content.size());
    if (count < 0 && errno != EINTR) return errno;
    if (count > 0) content = content.subspan(static_cast<size_t>(count));
  }
  if (::fdatasync(file) != 0) return errno;
  (void)::posix_fadvise(file, 0, 0, POSIX_FADV_DONTNEED); // the page cache is for the tail
  return 0;
}

// Of processes that were killed. Ages are measured against `fresh`, because a file server has its own clock.
void remove_leftovers(int root, int fresh) {
  const auto folder = std::string{bucket_work_folder} + '/';
  std::vector<std::string> names;
  struct stat now {
  }, about{};
  if (::fstat(fresh, &now) != 0 || read_folder(root, folder, names) != 0) return;
  for (const auto& name : names)
    if (const auto path = folder + name;
        ::fstatat(root, path.c_str(), &about, 0) == 0 && about.st_mtime + leftover_seconds < now.st_mtime)
      (void)::unlinkat(root, path.c_str(), 0);
}

// A link fails with EEXIST if the key is taken. Another process may remove a folder while it is empty.
int put_in_place(int root, const std::string& temporary, const std::string& key, bool replaces) {
  constexpr int attempts_max = 100;
  int number = ENOENT;
  for (int attempt = 0; number == ENOENT && attempt < attempts_max; ++attempt) {
    number = attempt == 0 ? 0 : make_folders_above(root, key);
    if (number == 0)
      number = errno_unless((replaces ? ::renameat(root, temporary.c_str(), root, key.c_str())
                                      : ::linkat(root, temporary.c_str(), root, key.c_str(), 0))
                            == 0);
  }
  return number;
}

// One attempt at a listing. It finds one key more than it needs, and looks at no other file.
struct key_search {
  int root;
  std::string_view prefix, after;
  size_t keys_max;
  object_listing found = {};
  // A folder is not read in one step: a key that is created and an older one that is removed meanwhile may both be missed.
  bool saw_change = false;

  int search(const std::string& folder) {
    std::vector<std::string> names;
    const auto before = change_time(folder);
    if (const int number = read_folder(root, folder, names); number != 0)
      return is_absent(number) ? 0 : number;
    saw_change = saw_change || change_time(folder) != before;
    std::string path;
    std::erase_if(names,
                  [&](const std::string& name) { return !may_have_keys(path.assign(folder).append(name)); });
    bool has_file = false;
    for (std::ranges::make_heap(names, std::greater{}); !names.empty() && !found.more; names.pop_back()) {
      std::ranges::pop_heap(names, std::greater{});
      path = folder + names.back();
      has_file = has_file || !path.ends_with('/');
      if (const int number = path.ends_with('/') ? search(path) : take(path); number != 0) return number;
    }
    // Callers rely on a listed key, and its writer may not have synced the folder yet.
    return has_file ? sync_folder(root, folder) : 0;
  }

private:
  [[nodiscard]] bool may_have_keys(std::string_view path) const {
    return path.starts_with(prefix) && (path > after || (path.ends_with('/') && after.starts_with(path)));
  }

  [[nodiscard]] std::pair<time_t, long> change_time(const std::string& folder) const {
    struct stat about {};
    (void)::fstatat(root, (folder + '.').c_str(), &about, 0);
    return {about.st_mtim.tv_sec, about.st_mtim.tv_nsec};
  }

  int take(const std::string& key) {
    struct stat about {};
    if (const int number = errno_unless(::fstatat(root, key.c_str(), &about, 0) == 0); number != 0) {
      saw_change = true;
      return is_absent(number) ? 0 : number;
    }
    if (!S_ISREG(about.st_mode)) return 0;
    found.more = found.objects.size() == keys_max;
    if (!found.more) found.objects.push_back({key, static_cast<uint64_t>(about.st_size)});
    return 0;
  }
};

class directory_store final : public blocking_store {
public:
  explicit directory_store(std::string directory) : directory_(std::move(directory)) {}

  [[nodiscard]] std::string name() const override { return directory_; }

  result<bool> create(const std::string& key, byte_view content) override { return put(key, content, false); }

  result<void> overwrite(const std::string& key, byte_view content) override {
    PESSOA_CHECK(put(key, content, true));
    return {};
  }

  result<bytes> read(const std::string& key, uint64_t position, uint64_t size) override {
    PESSOA_TRY(const auto root, open_for(key));
    const open_file file{root.get(), key, O_RDONLY | O_NONBLOCK};
    struct stat about {};
    const int number = file.failure() != 0 ? file.failure() : errno_unless(::fstat(file.get(), &about) == 0);
    if (number != 0 && !is_absent(number)) return failure("read", key, number);
    if (!S_ISREG(about.st_mode)) return error{ec::not_found, path_of(key) + " does not exist"};
    const auto end = static_cast<uint64_t>(about.st_size);
    std::vector<uint8_t> content(position < end ? std::min(size, end - position) : 0);
    for (size_t done = 0; done < content.size();) {
      const auto count = ::pread(file.get(), content.data() + done, content.size() - done,
                                 static_cast<off_t>(position + done));
      if (count < 0 && errno != EINTR) return failure("read", key, errno);
      if (count == 0) content.resize(done);
      if (count > 0) done += static_cast<size_t>(count);
    }
    return bytes::take(std::move(content));
  }

  result<object_listing> list(const std::string& prefix, const std::string& after, size_t keys_max) override {
    constexpr int attempts_max = 8;
    PESSOA_TRY(const auto root, open_root());
    const auto folder = prefix.substr(0, prefix.rfind('/') + 1);
    if (!is_file_key(folder + "key")) return object_listing{};
    // A folder changes all the time while its old keys are deleted, so two attempts that agree count as well.
    std::optional<std::vector<listed_object>> earlier;
    for (int attempt = 0; attempt < attempts_max; ++attempt) {
      key_search keys{root.get(), prefix, after, keys_max};
      if (const int number = keys.search(folder); number != 0) return failure("list", prefix, number);
      if (!keys.saw_change || keys.found.objects == earlier) return std::move(keys.found);
      earlier = std::move(keys.found.objects);
    }
    return error{ec::timed_out,
                 "cannot list " + path_of(prefix) + ": its keys change faster than they can be read"};
  }

  result<void> remove(const std::string& key) override {
    PESSOA_TRY(const auto root, open_for(key));
    int number = errno_unless(::unlinkat(root.get(), key.c_str(), 0) == 0);
    if (number == ENOTDIR || number == EISDIR) return {};
    if (number != 0 && number != ENOENT) return failure("delete", key, number);
    auto folder = folder_above(key);
    while (!folder.empty() && ::unlinkat(root.get(), folder.c_str(), AT_REMOVEDIR) == 0)
      folder = folder_above(folder);
    number = sync_folder(root.get(), folder);
    if (number != 0) return failure("delete", key, number);
    return {};
  }

private:
  result<bool> put(const std::string& key, byte_view content, bool replaces) {
    PESSOA_TRY(const auto root, open_for(key));
    const auto temporary = std::string{bucket_work_folder} + '/' + to_hex(secure_random(16));
    const open_file file{root.get(), temporary, O_WRONLY | O_CREAT | O_EXCL, rights_in(root.get())};
    if (file.failure() != 0) return failure("write", key, file.failure());
    remove_leftovers(root.get(), file.get());
    int number = write_synced(file.get(), content);
    if (number == 0) number = put_in_place(root.get(), temporary, key, replaces);
    (void)::unlinkat(root.get(), temporary.c_str(), 0);
    const bool is_taken = number == EEXIST && !replaces;
    if (number == 0 || is_taken) number = sync_folders_above(root.get(), key);
    if (number != 0) return failure("write", key, number);
    return !is_taken;
  }

  result<open_file> open_for(const std::string& key) {
    if (!is_file_key(key)) return error{ec::invalid_config, path_of(key) + " cannot be a file of the bucket"};
    return open_root();
  }

  result<open_file> open_root() {
    const bool may_make = !was_found_;
    if (may_make && ::mkdir(directory_.c_str(), 0700) != 0 && errno != EEXIST) return unavailable(errno);
    open_file root{AT_FDCWD, directory_, O_RDONLY | O_DIRECTORY};
    if (root.failure() != 0) return unavailable(root.failure());
    if (may_make && ::mkdirat(root.get(), bucket_work_folder, rights_in(root.get())) != 0 && errno != EEXIST)
      return unavailable(errno);
    if (const int number = open_file{root.get(), bucket_work_folder, O_PATH | O_DIRECTORY}.failure();
        number != 0)
      return is_absent(number) ? error{ec::disconnected, "the bucket " + path_of("") + " has lost its folder "
                                                             + bucket_work_folder
                                                             + "; check that its file system is mounted"}
                               : unavailable(number);
    if (const int number = may_make ? restrict_own_folders(root.get()) : 0; number != 0)
      return unavailable(number);
    if (may_make) (void)sync_folder(root.get(), "../"); // the parent may be closed to this user
    was_found_ = true;
    return root;
  }

  [[nodiscard]] std::string path_of(const std::string& key) const {
    return pessoa::quoted(key.empty() ? directory_ : directory_ + '/' + key, shown_path_bytes_max);
  }

  [[nodiscard]] error unavailable(int number) const {
    auto out = failure("open the bucket", "", number);
    if (is_absent(number)) out.message += "; check the path, and that its file system is mounted";
    return out;
  }

  [[nodiscard]] error failure(const std::string& verb, const std::string& key, int number) const {
    auto message = "cannot " + verb + ' ' + path_of(key) + ": " + std::generic_category().message(number);
    if (number == EACCES || number == EROFS)
      return {ec::denied, message + "; let the node's user read and write there"};
    if (number == EPERM || number == EOPNOTSUPP)
      return {ec::denied, message + "; the directory must be writable, on a file system with hard links"};
    if (number == ENOSPC || number == EDQUOT)
      return {ec::invalid_config, message + "; free some space there"};
    return {ec::disconnected, std::move(message)};
  }

  const std::string directory_;
  std::atomic<bool> was_found_{false};
};

} // namespace

std::shared_ptr<blocking_store> make_directory_store(std::string directory) {
  return std::make_shared<directory_store>(std::move(directory));
}

} // namespace pessoa::persistence
