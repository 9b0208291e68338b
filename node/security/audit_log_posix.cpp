#include "node/security/audit_log.hpp"
#include "schema/base/json_io.hpp"

#include "api/access.hpp"

#include <nlohmann/json.hpp>

#include <condition_variable>
#include <fcntl.h>
#include <sys/stat.h>
#include <thread>
#include <unistd.h>

namespace pessoa::node {

namespace {

using wall_clock = std::chrono::system_clock;

constexpr std::chrono::seconds repeat_window{10};
// Changes have room of their own, so that a flood of denials cannot hide one.
constexpr size_t queued_events_max = 10'000, queued_changes_max = 1'000, merged_events_max = 10'000,
                 audited_name_bytes_max = 256;
constexpr off_t audit_file_bytes_max = 16 << 20;
constexpr int rotated_files = 4;

// The fields of a line, in its order.
constexpr std::array audit_fields{"event",    "outcome",   "principal", "address", "listener",
                                  "clientId", "operation", "resource",  "reason",  "rule"};
using audit_values = std::array<std::string, audit_fields.size()>;

struct audit_line {
  wall_clock::time_point time;
  audit_values values;
  uint64_t count = 1;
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

// Opens the file each time, so that others may rotate it too.
result<void> append_to_audit_file(const std::string& path, std::string_view text) {
  if (struct stat status{}; ::lstat(path.c_str(), &status) == 0 && S_ISREG(status.st_mode)
                            && status.st_size >= audit_file_bytes_max)
    for (int i = rotated_files; i > 0; --i)
      static_cast<void>(::rename((i > 1 ? path + '.' + std::to_string(i - 1) : path).c_str(),
                                 (path + '.' + std::to_string(i)).c_str()));
  const int file = ::open(path.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NOCTTY, 0600);
  for (ssize_t written = 0;
       file >= 0 && !text.empty() && (written = ::write(file, text.data(), text.size())) > 0;)
    text.remove_prefix(static_cast<size_t>(written));
  const auto reason = std::generic_category().message(errno);
  if (file >= 0) ::close(file);
  if (file >= 0 && text.empty()) return {};
  return {ec::invalid_config, "cannot write the audit log " + path + ": " + reason};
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
    constexpr std::array outcomes{"allowed", "denied", "tolerated"};
    audit_values values{std::string{event.kind},
                        outcomes.at(static_cast<size_t>(event.outcome)),
                        who.principal.substr(0, audited_name_bytes_max),
                        std::string{api::host_of(who)},
                        who.listener,
                        who.client_id.substr(0, audited_name_bytes_max),
                        event.operation,
                        event.resource,
                        event.reason,
                        event.rule};
    const bool is_change = event.kind == "change";
    const std::lock_guard lock{mutex_};
    if (const auto seen = repeats_.find(values); seen != repeats_.end()) return void(++seen->second);
    if (queue_.size() >= queued_events_max + (is_change ? queued_changes_max : 0)) return void(++dropped_);
    if (!is_change && repeats_.size() < merged_events_max) repeats_.emplace(values, 0);
    queue_.push_back({wall_clock::now(), std::move(values)});
    has_work_.notify_one();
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
      lock.unlock();
      if (is_window_over) window_end = std::chrono::steady_clock::now() + repeat_window;
      for (const auto& [values, count] : repeats)
        if (count > 0) lines.push_back({wall_clock::now(), values, count});
      write(lines);
    }
  }

  void write(const std::vector<audit_line>& lines) {
    // A failed write may have left a part of a line.
    std::string text = has_failed_ ? "\n" : "";
    if (unreported_losses_ > 0) text += to_json_line({wall_clock::now(), {"lost"}, unreported_losses_});
    for (const auto& line : lines)
      text += to_json_line(line);
    if (text.empty()) return;
    const auto written = append_to_audit_file(path_, text);
    if (!written && !has_failed_)
      log_.warn("security", written.error().message + "; events are lost, and counted");
    has_failed_ = !written;
    for (const auto& line : lines)
      unreported_losses_ += line.count;
    if (written) unreported_losses_ = 0;
  }

  const std::string path_;
  log_sink& log_;
  uint64_t unreported_losses_ = 0; // the writer's, as is the next
  bool has_failed_ = false;
  std::mutex mutex_; // for the next five
  std::condition_variable has_work_;
  std::vector<audit_line> queue_;
  std::map<audit_values, uint64_t> repeats_;
  uint64_t dropped_ = 0;
  bool is_stopped_ = false;
  std::thread writer_;
};

} // namespace

result<std::unique_ptr<audit_log>> open_audit_log(const std::string& path, log_sink& log) {
  PESSOA_CHECK(append_to_audit_file(path, ""));
  return std::unique_ptr<audit_log>{std::make_unique<audit_file>(path, log)};
}

} // namespace pessoa::node
