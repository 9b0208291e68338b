#include "node/log_stderr.hpp"

#include "schema/base/json_string.hpp"
#include "schema/base/printable.hpp"

#include <spdlog/logger.h>
#include <spdlog/sinks/stdout_sinks.h>

#include <algorithm>
#include <condition_variable>
#include <deque>
#include <mutex>
#include <thread>
#include <utility>

namespace pessoa::node {

namespace {

constexpr size_t lines_waiting_max = 8192;
constexpr size_t errors_waiting_max = 16 * lines_waiting_max; // the terminal has been blocked for long

spdlog::level::level_enum to_spdlog(log_level level) {
  switch (level) {
  case log_level::debug:
    return spdlog::level::debug;
  case log_level::info:
    return spdlog::level::info;
  case log_level::warning:
    return spdlog::level::warn;
  case log_level::error:
    return spdlog::level::err;
  }
  return spdlog::level::info;
}

spdlog::level::level_enum parse_level(std::string_view text) {
  if (text == "error") return spdlog::level::err;
  if (text == "warning") return spdlog::level::warn;
  if (text == "debug") return spdlog::level::debug;
  return spdlog::level::info;
}

void set_format(spdlog::logger& printer, bool as_json) {
  if (as_json)
    printer.set_pattern(R"({"time":"%Y-%m-%dT%H:%M:%S.%eZ","level":"%l",%v})",
                        spdlog::pattern_time_type::utc);
  else
    printer.set_pattern("%Y-%m-%dT%H:%M:%S.%e%z %l %v");
}

std::string json_members(std::string_view component, std::string_view text) {
  std::string out = R"("part":)";
  append_json_string(out, component);
  out += R"(,"message":)";
  append_json_string(out, printable_message(text));
  return out;
}

class stderr_log final : public log_sink {
public:
  stderr_log(std::string_view level, bool as_json)
      : as_json_(as_json), printer_("pessoa", std::make_shared<spdlog::sinks::stderr_sink_st>()) {
    set_format(printer_, as_json);
    printer_.set_level(parse_level(level));
    printer_.flush_on(spdlog::level::info);
    thread_ = std::thread{[this] { print(); }};
  }
  ~stderr_log() override {
    {
      std::lock_guard lock{mutex_};
      ending_ = true;
    }
    wake_.notify_one();
    thread_.join();
  }

  void write(log_level level, std::string_view component, std::string_view text) override {
    auto as = to_spdlog(level);
    if (!printer_.should_log(as)) return;
    line next{spdlog::log_clock::now(), as, format(component, text)};
    {
      std::lock_guard lock{mutex_};
      if (!make_room(as)) return;
      waiting_.push_back(std::move(next));
    }
    wake_.notify_one();
  }

private:
  struct line {
    spdlog::log_clock::time_point at;
    spdlog::level::level_enum level;
    std::string text;
  };

  // All of a line but its time and level.
  [[nodiscard]] std::string format(std::string_view component, std::string_view text) const {
    return as_json_ ? json_members(component, text) : std::string{component} + ": " + printable(text);
  }

  // Clients can cause many lines, so an error is never dropped for a lower level. Requires: mutex_ held.
  bool make_room(spdlog::level::level_enum wanted) {
    if (waiting_.size() < lines_waiting_max) return true;
    auto oldest = std::find_if(waiting_.begin(), waiting_.end(),
                               [](const line& l) { return l.level < spdlog::level::err; });
    bool found = oldest != waiting_.end();
    if (found) waiting_.erase(oldest);
    bool fits = found || (wanted >= spdlog::level::err && waiting_.size() < errors_waiting_max);
    if (found || !fits) ++dropped_;
    return fits;
  }

  void print() {
    for (;;) {
      std::deque<line> lines;
      uint64_t dropped;
      {
        std::unique_lock lock{mutex_};
        wake_.wait(lock, [this] { return ending_ || !waiting_.empty(); });
        if (waiting_.empty()) return;
        lines.swap(waiting_);
        dropped = std::exchange(dropped_, 0);
      }
      if (dropped > 0)
        printer_.warn(
            "{}", format("log", std::to_string(dropped) + " lines were dropped, because stderr was blocked"));
      for (auto& l : lines)
        printer_.log(l.at, spdlog::source_loc{}, l.level, spdlog::string_view_t{l.text});
    }
  }

  const bool as_json_;
  spdlog::logger printer_; // any thread may ask for its level, the rest is the writer thread's
  std::mutex mutex_;
  std::condition_variable wake_;
  std::deque<line> waiting_; // guarded by mutex_, as are the next two
  uint64_t dropped_ = 0;
  bool ending_ = false;
  std::thread thread_;
};

} // namespace

std::unique_ptr<log_sink> make_stderr_log(std::string_view level, bool as_json) {
  return std::make_unique<stderr_log>(level, as_json);
}

void print_last_words(const std::string& text, bool as_json) {
  if (!as_json) return print_to_stderr("pessoa start: " + text);
  spdlog::logger printer{"pessoa", std::make_shared<spdlog::sinks::stderr_sink_st>()};
  set_format(printer, as_json);
  printer.error("{}", json_members("node", text));
}

} // namespace pessoa::node
