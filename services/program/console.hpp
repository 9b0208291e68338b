// The input and output of a command: data to stdout, messages to stderr, and its environment.
//
// Promises: stdout is written in large pieces and reaches its reader at flush(); a reader that went away is
// remembered, not an error (`| head` ends with 0); colour appears only on a terminal and never with NO_COLOR.
// Tests pass their own descriptors and environment.
#pragma once

#include "schema/base/result.hpp"

#include <map>
#include <stop_token>
#include <string>
#include <string_view>

namespace pessoa::program {

using environment = std::map<std::string, std::string>;
environment process_environment();

// Of messages: as they are, behind their time, or as JSON objects.
enum class log_format : uint8_t { plain, text, json };

class console {
public:
  console(int in, int out, int err, environment env);
  // For one of several parts of a process, on a thread of its own. Its messages have its name, and `stop` takes the place of
  // signals.
  console(const console& whole, std::string part, std::stop_token stop);
  console(const console&) = delete;
  console& operator=(const console&) = delete;
  ~console();

  // -- data ---
  // False once stdout is closed or broken; what is written after that is dropped.
  bool write(std::string_view data);
  bool flush();
  // JSON or a record, and a newline.
  void data_line(std::string_view data);
  // The reader of stdout went away: the command ends, with 0. Looks at the descriptor, so that an idle
  // command notices.
  bool reader_gone();
  // Anything else that stdout refused ("No space left on device").
  [[nodiscard]] const std::string& output_error() const { return output_error_; }
  // For many small pieces: append here, then settle(), which writes when enough has come together.
  std::string& buffer() { return buffer_; }
  bool settle() { return !broken_ && (buffer_.size() < buffer_bytes_max || flush()); }

  // -- people ---
  void line(std::string_view text); // on stdout
  void say(std::string_view text);  // a line on stderr
  // These three take messages, which may go on in indented lines.
  void log(std::string_view message);
  void warn(std::string_view message);         // "warning: ...", in yellow on a terminal
  void report_error(std::string_view message); // "error: ...", in red

  void progress(std::string_view text); // replaces the current line; only on a terminal, else nothing
  void end_progress();
  // Cause and remedy on stderr; returns the exit status.
  int fail(const error& e);
  int usage(std::string_view message, std::string_view command);
  // The same for a problem without an error code; returns `status`.
  int refuse(int status, std::string_view what, std::string_view remedy);
  [[nodiscard]] bool error_is_terminal() const { return err_terminal_; }
  [[nodiscard]] bool input_is_terminal() const;

  void set_log_format(log_format format) { log_format_ = format; }
  [[nodiscard]] bool is_part() const { return !part_.empty(); }
  [[nodiscard]] const std::stop_token& stop_token() const { return stop_; } // empty unless it is a part

  [[nodiscard]] int input() const { return in_; }
  [[nodiscard]] int output() const { return out_; }
  [[nodiscard]] const environment& env() const { return env_; }
  // Empty when it is not set.
  [[nodiscard]] std::string variable(const std::string& name) const;

private:
  static constexpr size_t buffer_bytes_max = 256 << 10;

  void print_message(std::string_view level, const char* colour, std::string_view message);

  int in_;
  int out_;
  int err_;
  environment env_;
  bool err_terminal_;
  bool coloured_;
  bool broken_ = false; // no more writing
  bool closed_ = false; // because the reader went away
  bool progress_shown_ = false;
  std::string output_error_;
  std::string buffer_;
  log_format log_format_ = log_format::plain;
  std::string part_;
  std::stop_token stop_;
};

// Writes all of it, also into pipes that take it in pieces. Returns 0 or errno.
int write_all(int descriptor, std::string_view data);

} // namespace pessoa::program
