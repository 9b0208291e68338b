// Follows the files that match some globs, through rotations and restarts. Of files with unread lines, the oldest comes first.
#include "schema/base/local_path.hpp"
#include "schema/base/result.hpp"
#include "services/connect/connectors/built_in.hpp"
#include "services/connect/connectors/file/file_tracker.hpp"
#include "services/connect/connectors/names.hpp"
#include "services/connect/runtime/measuring_source.hpp"
#include "services/connect/runtime/obstructed_source.hpp"
#include "services/connect/runtime/topic_naming.hpp"

#include <algorithm>
#include <deque>
#include <thread>
#include <unistd.h>

namespace pessoa::connect {

namespace {

using namespace std::chrono_literals;

constexpr auto renamed_quiet_time = 30s, final_quiet_time = 1s, unfinished_warning_time = 5s;
constexpr auto check_time = 2s;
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

// Positions that cannot be used are added to `problems`.
file_tracker::stored_files decode_positions(const positions& committed, std::vector<error>& problems) {
  file_tracker::stored_files out;
  for (const auto& [key, text] : committed) {
    if (key == host_key) {
      if (text != host_name())
        problems.push_back(blocked("the connector's positions are those of files on host " + text
                                       + ", and this is " + host_name(),
                                   "give the connector another name on each host"));
    } else if (key.starts_with(file_tracker::skipped_prefix)) {
      out.skipped.insert(key);
    } else if (auto position = file_position::decode(key, text)) {
      out.positions.emplace(key, std::move(*position));
    } else {
      problems.push_back(
          blocked("the position of " + key + " is damaged", "start over with pessoa connect reset"));
    }
  }
  return out;
}

class file_source final : public source,
                          public topic_naming,
                          public obstructed_source,
                          public measuring_source {
public:
  explicit file_source(settings& given)
      : name_(given.name()), topic_(read_topic_pattern(given)), doubts_(given) {
    for (const auto& pattern : given.texts("paths")) {
      if (const auto why = why_no_local_path(pattern)) given.refuse("paths", "has an entry that " + *why);
      patterns_.push_back(absolute_glob(pattern, given.directory()));
    }
  }

  [[nodiscard]] std::string guarantee() const override {
    return "exactly once, if files are rotated by renaming";
  }

  [[nodiscard]] std::vector<std::string> named_topics() const override { return {topic_}; }

  check_report check_all(const check_context& context) override {
    check_report report;
    report.topics = {topic_};
    auto scanned = survey(context.committed.value_or(positions{}), report.problems);
    add_new_doubts(report, name_, scanned.positions);
    for (const auto& [path, problem] : tracker_->problems())
      report.problems.push_back(problem);
    file_search search;
    for (const auto& pattern : patterns_)
      if (file_problems unreadable; search.find(pattern, unreadable).empty() && unreadable.empty())
        scanned.warnings.push_back("no file matches " + pattern + " yet");
    for (const auto& warning : scanned.warnings)
      if (std::find(report.notes.begin(), report.notes.end(), warning) == report.notes.end())
        report.notes.push_back(warning);
    return report;
  }

  result<source_gauges> measure(const source_task& /*task*/, const positions& committed) override {
    std::vector<error> problems;
    survey(committed, problems);
    if (!problems.empty()) return problems.front();
    problems_ = tracker_->problems();
    return source_gauges{{"lag_bytes", lag_bytes()}};
  }

  result<void> open(const source_task& task, const positions& committed) override {
    ends_ = task.ends_when_caught_up;
    std::vector<error> problems;
    load(committed, problems);
    if (!problems.empty()) return problems.front();
    if (!committed.contains(host_key)) next_.positions[host_key] = host_name();
    next_.topics.push_back({topic_});
    return {};
  }

  result<source_batch> read(size_t bytes, std::chrono::milliseconds /*wait*/) override {
    auto batch = std::exchange(next_, {});
    const bool has_scanned = queue_.empty();
    if (has_scanned) scan(batch);
    if (!queue_.empty()) {
      auto& file = *queue_.front();
      const auto done = read_from(file, batch, bytes);
      if (!done) note_problem(file.at.path, done.error(), batch);
      if (!done || !file.has_unread()) queue_.pop_front();
      // Only a scan notes that a rotated file is finished. Any lines that this last one finds came after the run's end.
      if (ends_ && queue_.empty() && !has_more_to_wait_for()) tracker_->scan(batch);
    }
    doubts_.flush(batch);
    if (has_scanned) lag_beside_queue_ = lag_bytes() - queued_bytes();
    batch.gauges = {{"lag_bytes", lag_beside_queue_ + queued_bytes()},
                    {"files", open_files_},
                    {"unreadable_paths", std::ssize(problems_)}};
    is_caught_up_ = batch.caught_up = queue_.empty() && !(ends_ && has_more_to_wait_for());
    return batch;
  }

  // The other files do not wait for one that cannot be read, also with -e.
  [[nodiscard]] std::optional<error> obstacle() const override {
    if (problems_.empty() || (ends_ && !is_caught_up_)) return std::nullopt;
    return problems_.begin()->second;
  }

  void committed(const position_changes& stored) override { doubts_.note_stored(stored); }

private:
  void load(positions committed, std::vector<error>& problems) {
    doubts_.load(committed);
    tracker_.emplace(patterns_, decode_positions(committed, problems), doubts_);
  }

  // Scans as a run does, and reads no line.
  source_batch survey(const positions& committed, std::vector<error>& problems) {
    load(committed, problems);
    source_batch scanned;
    const auto deadline = tailed_file::clock::now() + check_time;
    for (tracker_->scan(scanned); tracker_->is_undecided() && tailed_file::clock::now() < deadline;
         tracker_->scan(scanned))
      std::this_thread::sleep_for(100ms);
    doubts_.flush(scanned);
    return scanned;
  }

  [[nodiscard]] int64_t queued_bytes() const {
    int64_t out = 0;
    for (const auto* file : queue_)
      out += file->unread_bytes();
    return out;
  }

  // With the files that are held back, or cannot be read.
  [[nodiscard]] int64_t lag_bytes() const {
    int64_t out = 0;
    std::map<std::string_view, int64_t> taken; // by path
    for (const auto& file : tracker_->files()) {
      out += file->is_held ? file->at.status.size : file->unread_bytes();
      if (problems_.contains(file->at.path)) taken[file->at.path] = file->at.offset + file->unread_bytes();
    }
    for (const auto& [path, problem] : problems_)
      if (const auto status = status_of(path); status && status->is_regular)
        out += std::max<int64_t>(0, status->size - taken[path]);
    return out;
  }

  void scan(source_batch& batch) {
    tracker_->scan(batch);
    problems_.clear();
    for (const auto& [path, problem] : tracker_->problems())
      note_problem(path, problem, batch);
    open_files_ = 0;
    for (const auto& file : tracker_->files()) {
      open_files_ += file->content ? 1 : 0;
      if (file->has_unread() || last_line_is_due(*file))
        queue_.push_back(file.get());
      else if (ends_ && is_being_written(*file))
        batch.warnings.push_back(
            file->at.path + " is open for writing, so its unfinished last line waits for the next run");
      else if (file->has_unfinished_line() && file->is_quiet(unfinished_warning_time))
        batch.warnings.push_back(file->at.path
                                 + " does not end with a line feed: its last line waits for one, for a "
                                   "rotation, or for a run with -e");
    }
    // Within a tick of the clock, the rotated file is the older one.
    std::stable_sort(queue_.begin(), queue_.end(), [](const auto* a, const auto* b) {
      return std::pair{a->at.status.modified_ns, !a->is_rotated()}
             < std::pair{b->at.status.modified_ns, !b->is_rotated()};
    });
  }

  void note_problem(const std::string& path, const error& problem, source_batch& batch) {
    problems_.emplace(path, problem);
    batch.warnings.push_back(problem.message + "; " + problem.hint);
  }

  [[nodiscard]] bool has_more_to_wait_for() const {
    const auto& files = tracker_->files();
    return tracker_->is_undecided() || std::any_of(files.begin(), files.end(), [this](const auto& file) {
             return !problems_.contains(file->at.path)
                    && ((file->has_unfinished_line() && !is_being_written(*file)) || file->was_interrupted());
           });
  }

  static bool is_being_written(const tailed_file& file) {
    return file.has_unfinished_line() && file.content->is_open_for_writing().value_or(false);
  }

  [[nodiscard]] bool last_line_is_due(const tailed_file& file) const {
    if (!file.has_unfinished_line() || file.has_unread() || file.was_interrupted()) return false;
    const bool has_moved = (file.is_rotated() && file.was_renamed) || !file.matches;
    return file.is_sealed || (ends_ && file.is_unmodified(final_quiet_time) && !is_being_written(file))
           || (has_moved && file.is_quiet(renamed_quiet_time));
  }

  result<void> read_from(tailed_file& file, source_batch& batch, size_t bytes) {
    auto done = file.read(batch, topic_, bytes, doubts_);
    if (done && last_line_is_due(file)) {
      if (file.is_rotated())
        doubts_.report(
            blocked(file.at.path + " was rotated within a line, whose parts are sent as separate records",
                    "have each line written in one call"));
      file.finish_line(batch, topic_);
    }
    if (std::exchange(file.needs_saving, false)) batch.positions[file.key] = file.at.encode();
    if (file.problem) return *file.problem;
    return done;
  }

  std::string name_, topic_;
  doubt_book doubts_;
  std::vector<std::string> patterns_;
  bool ends_ = false, is_caught_up_ = false;
  std::optional<file_tracker> tracker_;
  std::deque<tailed_file*> queue_; // those with work, as of the last scan
  source_batch next_;              // for the first batch
  file_problems problems_;         // since the last scan
  int64_t open_files_ = 0, lag_beside_queue_ = 0;
};

} // namespace

std::unique_ptr<source> make_file_source(settings& given) { return std::make_unique<file_source>(given); }

} // namespace pessoa::connect
