#include "node/security/audit_log.hpp"
#include "schema/base/json_io.hpp"

#include "api/access.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <condition_variable>
#include <deque>
#include <fcntl.h>
#include <filesystem>
#include <sys/stat.h>
#include <thread>
#include <tuple>
#include <unistd.h>

namespace pessoa::node {

namespace {

using wall_clock = std::chrono::system_clock;

constexpr std::chrono::seconds repeat_window{10};
// Changes have room of their own, so that a flood of denials cannot hide one.
constexpr size_t queued_events_max = 10'000, queued_changes_max = 1'000, merged_events_max = 10'000,
                 audited_name_bytes_max = 256;
constexpr off_t audit_file_bytes_max = 16 << 20;
// For about a thousand changes on a full disk, so that an administrator can make room.
constexpr off_t reserved_bytes = 256 << 10;
constexpr int rotated_files = 4;

// The fields of a line, in its order.
constexpr std::array audit_fields{"event",    "outcome",   "principal", "address", "listener",
                                  "clientId", "operation", "resource",  "reason",  "rule"};
using audit_values = std::array<std::string, audit_fields.size()>;

struct audit_line {
  wall_clock::time_point time;
  audit_values values;
  uint64_t count = 1;

  [[nodiscard]] bool is_change() const { return values[0] == "change"; }
};

std::string to_json_line(const audit_line& line) {
  const auto ms = std::chrono::duration_cast<std::chrono::milliseconds>(line.time.time_since_epoch()).count();
  const std::time_t seconds = ms / 1000;
  std::tm parts{};
  std::array<char, 32> text{};
  const std::string time{text.data(),
                         std::strftime(text.data(), text.size(), "%FT%T.", ::gmtime_r(&seconds, &parts))};
  nlohmann::ordered_json out{{"time", time + std::to_string(1000 + ms % 1000).substr(1) + 'Z'}};
  for (size_t i = 0; i < audit_fields.size(); ++i)
    if (!line.values.at(i).empty()) out[audit_fields.at(i)] = line.values.at(i);
  out["count"] = line.count;
  return json_io::print(out, {.ascii_only = true, .replaces_invalid_utf8 = true}) + '\n';
}

// Open for one write, so that others may rotate the file too. It may be a pipe or a terminal.
class open_audit_file {
public:
  explicit open_audit_file(const std::string& path) : path_(path) {
    open();
    if (struct stat status{}; has_room_ && ::lstat(path.c_str(), &status) == 0 && S_ISREG(status.st_mode)
                              && status.st_size >= audit_file_bytes_max) {
      // Frees the reserve for the new file, since the disk may have nothing else.
      std::ignore = ::ftruncate(file_, status.st_size);
      for (int i = rotated_files; i > 0; --i)
        static_cast<void>(::rename((i > 1 ? path + '.' + std::to_string(i - 1) : path).c_str(),
                                   (path + '.' + std::to_string(i)).c_str()));
      open();
    }
  }
  open_audit_file(const open_audit_file&) = delete;
  open_audit_file& operator=(const open_audit_file&) = delete;
  ~open_audit_file() {
    if (file_ >= 0) ::close(file_);
  }

  // Reserves the space for so many bytes, and reserved_bytes behind them. False: the disk is full.
  bool reserve(size_t bytes) const {
    struct stat status {};
    if (file_ < 0 || ::fstat(file_, &status) != 0 || !S_ISREG(status.st_mode)) return true;
    return ::fallocate(file_, FALLOC_FL_KEEP_SIZE, status.st_size, static_cast<off_t>(bytes) + reserved_bytes)
               == 0
           || (errno != ENOSPC && errno != EDQUOT);
  }

  result<void> append(std::string_view text) const {
    if (file_ < 0) return failure(open_error_);
    for (ssize_t written = 0; !text.empty(); text.remove_prefix(static_cast<size_t>(written)))
      if (written = ::write(file_, text.data(), text.size()); written <= 0) return failure(errno);
    return {};
  }

  // With its name, which may be new. Only regular files can be synced.
  result<void> sync() const {
    struct stat status {};
    if (::fstat(file_, &status) == 0 && !S_ISREG(status.st_mode)) return {};
    if (::fdatasync(file_) != 0) return failure(errno);
    const auto parent = std::filesystem::path{path_}.parent_path();
    const int folder = ::open(parent.empty() ? "." : parent.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (folder < 0) return errno == EACCES ? result<void>{} : failure(errno);
    const int problem = ::fsync(folder) == 0 ? 0 : errno;
    ::close(folder);
    return problem == 0 || problem == EINVAL ? result<void>{} : failure(problem);
  }

  [[nodiscard]] error failure(int number) const {
    return {ec::invalid_config,
            "cannot write the audit log " + path_ + ": " + std::generic_category().message(number)};
  }

private:
  void open() {
    if (file_ >= 0) ::close(file_);
    file_ = ::open(path_.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NOCTTY, 0600);
    open_error_ = errno;
    has_room_ = reserve(0);
  }

  const std::string& path_;
  int file_ = -1, open_error_ = 0;
  bool has_room_ = false; // without, a new file would have no reserve
};

audit_values values_of(const api::caller& who, const api::audit_event& event) {
  constexpr std::array outcomes{"allowed", "denied", "tolerated"};
  return {std::string{event.kind},
          outcomes.at(static_cast<size_t>(event.outcome)),
          who.principal.substr(0, audited_name_bytes_max),
          std::string{api::host_of(who)},
          who.listener,
          who.client_id.substr(0, audited_name_bytes_max),
          event.operation,
          event.resource,
          event.reason,
          event.rule};
}

class audit_file final : public audit_log {
public:
  audit_file(std::string path, log_sink& log)
      : path_(std::move(path)), log_(log), writer_([this] { write_until_stopped(); }) {}
  audit_file(const audit_file&) = delete;
  audit_file& operator=(const audit_file&) = delete;
  ~audit_file() override {
    {
      const std::lock_guard lock{mutex_};
      is_stopped_ = true;
    }
    has_work_.notify_one();
    writer_.join();
  }

  void record(const api::caller& who, const api::audit_event& event) override {
    auto values = values_of(who, event);
    const std::lock_guard lock{mutex_};
    if (const auto seen = repeats_.find(values); seen != repeats_.end()) return void(++seen->second);
    if (queue_.size() >= queued_events_max) return void(++dropped_);
    if (repeats_.size() < merged_events_max) repeats_.emplace(values, 0);
    queue_.push_back({wall_clock::now(), std::move(values)});
    has_work_.notify_one();
  }

  void record_change(const api::caller& who, const std::string& action,
                     actors::responder_ptr<bool> synced) override {
    auto values = values_of(who, {"change", api::audit_event::verdict::allowed, action});
    const std::lock_guard lock{mutex_};
    if (queue_.size() >= queued_events_max + queued_changes_max) {
      ++dropped_;
      return synced->answer(error{ec::overloaded, "too many lines wait for the audit log " + path_});
    }
    queue_.push_back({wall_clock::now(), std::move(values)});
    if (is_answering_) waits_.push_back(std::move(synced));
    has_work_.notify_one();
  }

  void stop_answering() override {
    const std::lock_guard lock{mutex_};
    is_answering_ = false;
    waits_.clear();
  }

private:
  void write_until_stopped() {
    auto window_end = std::chrono::steady_clock::now() + repeat_window;
    for (bool is_last = false; !is_last;) {
      std::unique_lock lock{mutex_};
      has_work_.wait_until(lock, window_end, [this] { return is_stopped_ || !queue_.empty(); });
      is_last = is_stopped_;
      const bool is_window_over = is_last || std::chrono::steady_clock::now() >= window_end;
      auto lines = std::exchange(queue_, {});
      const auto repeats = is_window_over ? std::exchange(repeats_, {}) : decltype(repeats_){};
      unreported_losses_ += std::exchange(dropped_, 0);
      auto answers = waits_.size();
      lock.unlock();
      if (is_window_over) window_end = std::chrono::steady_clock::now() + repeat_window;
      for (const auto& [values, count] : repeats)
        if (count > 0) lines.push_back({wall_clock::now(), values, count});
      const auto written = write(std::move(lines));
      lock.lock();
      for (; answers > 0 && !waits_.empty(); --answers, waits_.pop_front())
        waits_.front()->answer(written ? result<bool>{true} : written.error());
    }
  }

  [[nodiscard]] std::string text_of(const std::vector<audit_line>& lines) const {
    std::string text = is_torn_ ? "\n" : "";
    if (unreported_losses_ > 0) text += to_json_line({wall_clock::now(), {"lost"}, unreported_losses_});
    for (const auto& line : lines)
      text += to_json_line(line);
    return text;
  }

  void warn_once(const error& why) {
    if (!std::exchange(has_warned_, true))
      log_.warn("security", why.message + "; events are lost, and counted");
  }

  // Returns whether the changes among the lines are on the disk.
  result<void> write(std::vector<audit_line> lines) {
    if (lines.empty() && unreported_losses_ == 0) return {};
    const open_audit_file file{path_};
    auto text = text_of(lines);
    const bool has_room = file.reserve(text.size());
    if (!has_room) { // the reserve is for changes
      for (const auto& line : lines)
        if (!line.is_change()) unreported_losses_ += line.count;
      std::erase_if(lines, [](const audit_line& line) { return !line.is_change(); });
      if (unreported_losses_ > 0) warn_once(file.failure(ENOSPC));
      if (lines.empty()) return {};
      text = text_of(lines);
    }
    auto written = file.append(text);
    is_torn_ = !written;
    if (written && std::ranges::any_of(lines, &audit_line::is_change)) written = file.sync();
    if (!written) warn_once(written.error());
    has_warned_ = has_warned_ && !(written && has_room);
    for (const auto& line : lines)
      unreported_losses_ += line.count;
    if (written) unreported_losses_ = 0;
    return written;
  }

  const std::string path_;
  log_sink& log_;
  uint64_t unreported_losses_ = 0; // the writer's, as are the next two
  bool is_torn_ = false;           // a failed write may have left a part of a line
  bool has_warned_ = false;
  std::mutex mutex_; // for the next seven
  std::condition_variable has_work_;
  std::vector<audit_line> queue_;
  std::map<audit_values, uint64_t> repeats_;
  uint64_t dropped_ = 0;
  std::deque<actors::responder_ptr<bool>>
      waits_; // of the changes that are being written, then of those in the queue
  bool is_answering_ = true;
  bool is_stopped_ = false;
  std::thread writer_;
};

} // namespace

result<std::unique_ptr<audit_log>> open_audit_log(const std::string& path, log_sink& log) {
  PESSOA_CHECK(open_audit_file{path}.append(""));
  return std::unique_ptr<audit_log>{std::make_unique<audit_file>(path, log)};
}

} // namespace pessoa::node
