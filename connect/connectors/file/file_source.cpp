// Follows the files that match some globs, through renames and restarts. Of files with unread lines, the oldest comes first.
#include "connect/connectors/built_in.hpp"
#include "connect/connectors/file/tailed_file.hpp"
#include "connect/connectors/names.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/result.hpp"

#include <algorithm>
#include <deque>
#include <glob.h>
#include <unistd.h>

namespace pessoa::connect {

namespace {

using namespace std::chrono_literals;

constexpr auto renamed_quiet_time = 30s, final_quiet_time = 1s, unfinished_warning_time = 5s;
constexpr const char* host_key = "host";

std::string host_name() {
  char name[256] = {};
  ::gethostname(name, sizeof name - 1);
  return name;
}

std::string absolute_glob(const std::string& pattern, const std::string& directory) {
  if (pattern.starts_with('/')) return pattern;
  std::string out;
  for (const char c : directory)
    out +=
        std::string_view{"*?[\\"}.find(c) != std::string_view::npos ? std::string{'\\', c} : std::string{c};
  return out + '/' + pattern;
}

// The paths of regular files, by their keys.
result<std::map<std::string, std::string>> find_files(const std::vector<std::string>& patterns) {
  std::map<std::string, std::string> found;
  for (const auto& pattern : patterns) {
    glob_t matches{};
    const std::unique_ptr<glob_t, decltype(&::globfree)> release{&matches, ::globfree};
    const auto gives_up = [](const char*, int number) {
      return number != ENOENT && number != ENOTDIR ? 1 : 0;
    };
    if (const int status = ::glob(pattern.c_str(), 0, gives_up, &matches);
        status != 0 && status != GLOB_NOMATCH)
      return file_failure("cannot search", pattern);
    for (const char* path : std::span{matches.gl_pathv, matches.gl_pathc})
      if (struct stat status{}; ::stat(path, &status) == 0 && S_ISREG(status.st_mode))
        found.emplace(file_key(status), path);
  }
  return found;
}

// An empty file has no checksum, and another may have inherited its inode: there the name must agree too.
std::optional<std::string> search_directory(const std::string& key, const file_position& stored) {
  const auto has_key = [&key](const std::filesystem::path& path) {
    struct stat status {};
    return ::stat(path.c_str(), &status) == 0 && file_key(status) == key;
  };
  if (has_key(stored.path)) return stored.path;
  const std::filesystem::path former = stored.path;
  std::error_code unreadable;
  for (const auto& entry : std::filesystem::directory_iterator{former.parent_path(), unreadable})
    if (has_key(entry.path())
        && (stored.head_bytes > 0 || entry.path().filename().string().starts_with(former.stem().string())))
      return entry.path();
  return std::nullopt;
}

class file_source final : public source {
public:
  explicit file_source(settings& given) : topic_(read_topic_pattern(given)) {
    for (const auto& pattern : given.texts("paths"))
      patterns_.push_back(absolute_glob(pattern, given.directory()));
  }

  [[nodiscard]] std::string guarantee() const override {
    return "exactly once, if files are rotated by renaming";
  }

  result<notes> check() override {
    notes out;
    for (const auto& pattern : patterns_) {
      PESSOA_TRY(const auto found, find_files({pattern}));
      if (found.empty()) out.push_back("no file matches " + pattern + " yet");
      for (const auto& [key, path] : found) {
        PESSOA_TRY(const auto file, tailed_file::open(path));
        PESSOA_TRY(const bool is_text, file ? file->is_text() : true);
        if (!is_text) out.push_back(path + " is compressed, and will be skipped");
      }
    }
    return out;
  }

  result<void> open(const source_task& task, const positions& committed) override {
    ends_ = task.ends_when_caught_up;
    const auto host = committed.find(host_key);
    if (host == committed.end()) next_.positions[host_key] = host_name();
    if (host != committed.end() && host->second != host_name())
      return blocked("the connector's positions are those of files on host " + host->second + ", and this is "
                         + host_name(),
                     "give the connector another name on each host");
    next_.topics.push_back({topic_});
    PESSOA_TRY(const auto matching, find_files(patterns_));
    for (const auto& [key, text] : committed)
      if (key != host_key) PESSOA_CHECK(resume(key, text, matching));
    return {};
  }

  result<source_batch> read(size_t bytes, std::chrono::milliseconds /*wait*/) override {
    if (queue_.empty()) PESSOA_CHECK(scan());
    auto batch = std::exchange(next_, {});
    if (!queue_.empty()) {
      auto& file = *queue_.front();
      const auto done = read_from(file, batch, bytes);
      if (!done) obstacle_ = done.error();
      if (!done || file.unread_bytes() == 0) queue_.pop_front();
    }
    // The other files do not wait for one that cannot be read.
    if (obstacle_ && queue_.empty() && batch.positions.empty()) return *obstacle_;
    int64_t lag = 0;
    for (const auto* file : queue_)
      lag += file->unread_bytes();
    batch.gauges = {{"lag_bytes", lag}, {"files", std::ssize(files_)}};
    batch.caught_up = queue_.empty() && !obstacle_
                      && !(ends_ && std::ranges::any_of(files_, &tailed_file::has_unfinished_line));
    return batch;
  }

private:
  result<void> resume(const std::string& key, const std::string& text,
                      const std::map<std::string, std::string>& matching) {
    const auto stored = file_position::decode(text);
    if (!stored)
      return blocked("the position of " + key + " is damaged", "start over with pessoa connect reset");
    const auto path = matching.contains(key) ? matching.at(key) : search_directory(key, *stored);
    PESSOA_TRY(auto file, path ? tailed_file::open(*path) : std::unique_ptr<tailed_file>{});
    if (file && file->key() != key) return unavailable(stored->path + " was rotated while it was opened");
    PESSOA_TRY(const bool same, file ? file->resume(*stored) : false);
    if (same) {
      file->was_renamed = file->path != stored->path;
      files_.push_back(std::move(file));
      return {};
    }
    next_.positions[key] = std::nullopt;
    next_.warnings.push_back(joined(stored->path,
                                    " was deleted or overwritten while no worker ran; if it had more than ",
                                    stored->offset, " bytes, the rest is lost"));
    return {};
  }

  result<void> scan() {
    obstacle_.reset();
    PESSOA_TRY(auto matching, find_files(patterns_));
    if (matching.empty() && files_.empty())
      next_.warnings.push_back("no file matches " + patterns_.front() + " yet");
    for (const auto& file : files_) {
      const auto match = matching.extract(file->key());
      if (match ? match.mapped() != file->path : file->matches) {
        file->was_renamed = true;
        file->quiet_since = tailed_file::clock::now();
      }
      file->matches = !match.empty();
      if (match) file->path = match.mapped();
    }
    for (const auto& [key, path] : matching) {
      auto opened = tailed_file::open(path);
      if (!opened) obstacle_ = opened.error();
      if (!opened || !*opened || (*opened)->key() != key) continue;
      next_.positions[key] = (*opened)->position().encode();
      files_.push_back(std::move(*opened));
    }
    // From the newest: then the size of a rotated file includes all that was written before its successor's lines.
    for (auto file = files_.rbegin(); file != files_.rend(); ++file)
      PESSOA_CHECK(inspect(**file));
    std::erase_if(files_, [this](const auto& file) { return forget_if_finished(*file); });
    std::ranges::stable_sort(queue_, {}, &tailed_file::modified);
    return {};
  }

  result<void> inspect(tailed_file& file) {
    PESSOA_TRY(const auto warning, file.inspect());
    if (warning) {
      next_.warnings.push_back(*warning);
      next_.positions[file.key()] = file.position().encode();
    }
    if (file.unread_bytes() > 0 || last_line_is_due(file))
      queue_.push_front(&file);
    else if (file.has_unfinished_line() && is_quiet(file, unfinished_warning_time))
      next_.warnings.push_back(file.path
                               + " does not end with a line feed: its last line waits for one, for a "
                                 "rotation, or for a run with -e");
    return {};
  }

  bool forget_if_finished(const tailed_file& file) {
    if (file.matches || file.unread_bytes() > 0 || file.has_unfinished_line()
        || !is_quiet(file, renamed_quiet_time))
      return false;
    next_.positions[file.key()] = std::nullopt;
    return true;
  }

  static bool is_quiet(const tailed_file& file, std::chrono::seconds time) {
    return tailed_file::clock::now() - file.quiet_since >= time;
  }

  [[nodiscard]] bool last_line_is_due(const tailed_file& file) const {
    if (!file.has_unfinished_line() || file.unread_bytes() > 0) return false;
    const auto age = std::chrono::system_clock::now().time_since_epoch() - file.modified();
    return (ends_ && (age >= final_quiet_time || is_quiet(file, final_quiet_time)))
           || (file.was_renamed && is_quiet(file, renamed_quiet_time));
  }

  result<void> read_from(tailed_file& file, source_batch& batch, size_t bytes) {
    const auto before = file.position().offset;
    auto done = file.read(batch, topic_, bytes);
    if (done && last_line_is_due(file)) file.finish_line(batch, topic_);
    if (file.position().offset != before) batch.positions[file.key()] = file.position().encode();
    return done;
  }

  std::string topic_;
  std::vector<std::string> patterns_;
  bool ends_ = false;
  std::vector<std::unique_ptr<tailed_file>> files_; // in the order of their discovery
  std::deque<tailed_file*> queue_;                  // those with work, as of the last scan
  source_batch next_;                               // positions and warnings for the next batch
  std::optional<error> obstacle_;
};

} // namespace

std::unique_ptr<source> make_file_source(settings& given) { return std::make_unique<file_source>(given); }

} // namespace pessoa::connect
