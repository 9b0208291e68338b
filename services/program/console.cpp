#include "services/program/console.hpp"

#include "schema/base/printable.hpp"
#include "services/program/json.hpp"
#include "services/program/status.hpp"
#include "services/program/values.hpp"

#include <cerrno>
#include <cstring>
#include <poll.h>
#include <unistd.h>

extern char** environ;

namespace pessoa::program {

environment process_environment() {
  environment out;
  for (char** at = environ; at != nullptr && *at != nullptr; ++at) {
    std::string_view entry{*at};
    if (auto equals = entry.find('='); equals != std::string_view::npos)
      out.emplace(entry.substr(0, equals), entry.substr(equals + 1));
  }
  return out;
}

int write_all(int descriptor, std::string_view data) {
  while (!data.empty()) {
    auto n = ::write(descriptor, data.data(), data.size());
    if (n >= 0) {
      data.remove_prefix(static_cast<size_t>(n));
    } else if (errno == EAGAIN) {
      // The descriptor is non-blocking: wait until it takes more, rather than drop data.
      pollfd waiting{descriptor, POLLOUT, 0};
      if (::poll(&waiting, 1, -1) < 0 && errno != EINTR) return errno;
    } else if (errno != EINTR) {
      return errno;
    }
  }
  return 0;
}

console::console(int in, int out, int err, environment env)
    : in_(in), out_(out), err_(err), env_(std::move(env)), err_terminal_(::isatty(err) == 1),
      coloured_(err_terminal_ && variable("NO_COLOR").empty() && variable("TERM") != "dumb") {}

console::console(const console& whole, std::string part, std::stop_token stop)
    : console(whole.in_, whole.out_, whole.err_, whole.env_) {
  log_format_ = whole.log_format_;
  part_ = std::move(part);
  stop_ = std::move(stop);
}

console::~console() {
  flush();
  end_progress();
}

std::string console::variable(const std::string& name) const {
  auto found = env_.find(name);
  return found == env_.end() ? std::string{} : found->second;
}

bool console::input_is_terminal() const { return ::isatty(in_) == 1; }

bool console::write(std::string_view data) {
  if (broken_) return false;
  buffer_.append(data);
  return settle();
}

bool console::flush() {
  if (broken_) buffer_.clear();
  if (broken_ || buffer_.empty()) return !broken_;
  int failed = write_all(out_, buffer_);
  buffer_.clear();
  if (failed == 0) return true;
  broken_ = true;
  closed_ = failed == EPIPE || failed == ECONNRESET;
  if (!closed_) output_error_ = std::string{"cannot write to standard output: "} + std::strerror(failed);
  return false;
}

void console::data_line(std::string_view data) {
  write(data);
  write("\n");
}

void console::line(std::string_view text) { data_line(printable(text)); }

bool console::reader_gone() {
  if (!closed_) {
    pollfd at{out_, 0, 0};
    // POLLERR on the writing end of a pipe: the reading end was closed.
    if (::poll(&at, 1, 0) == 1 && (at.revents & POLLERR) != 0) broken_ = closed_ = true;
  }
  return closed_;
}

void console::say(std::string_view text) { log(printable(text)); }

void console::log(std::string_view message) { print_message("", "", message); }

void console::warn(std::string_view message) { print_message("warning", "\x1b[33m", message); }

void console::report_error(std::string_view message) { print_message("error", "\x1b[31m", message); }

void console::progress(std::string_view text) {
  if (!err_terminal_) return;
  (void)write_all(err_, "\r\x1b[K" + printable(text));
  progress_shown_ = true;
}

void console::end_progress() {
  if (!progress_shown_) return;
  progress_shown_ = false;
  (void)write_all(err_, "\r\x1b[K");
}

int console::fail(const error& e) {
  flush();
  // The message of a wrong argument has the remedy; the code's hint is too general to add anything.
  report_error(e.code == ec::invalid_argument ? e.message : explain(e));
  return status_of(e.code);
}

int console::usage(std::string_view message, std::string_view command) {
  return refuse(exit_usage, message, std::string{command} + " --help");
}

int console::refuse(int status, std::string_view what, std::string_view remedy) {
  flush();
  report_error(printable(what) + (remedy.empty() ? "" : "\n  try: " + printable(remedy)));
  return status;
}

void console::print_message(std::string_view level, const char* colour, std::string_view message) {
  using namespace std::chrono;
  end_progress();
  const timestamp now{duration_cast<milliseconds>(system_clock::now().time_since_epoch()).count()};
  std::string line;
  if (log_format_ == log_format::json) {
    json entry{{"time", format_time(now)}, {"level", level.empty() ? "info" : level}};
    if (is_part()) entry["part"] = part_;
    entry["message"] = printable_message(message);
    line = print(entry);
  } else {
    if (log_format_ == log_format::text) line = format_time(now) + ' ';
    if (is_part()) line += part_ + ": ";
    if (!level.empty())
      line.append(coloured_ ? colour : "").append(level).append(coloured_ ? ":\x1b[0m " : ": ");
    line += printable_message(message);
  }
  // One write, so that lines of several processes on one terminal do not interleave.
  (void)write_all(err_, line + '\n');
}

} // namespace pessoa::program
