// The one place that escapes text for people. Each byte of a control character, of a character that reorders or hides text, and
// each byte that is not UTF-8 becomes \xNN. All letters stay.
//
// The three printable functions leave backslashes as they are, so a second pass changes nothing. Programs call them where text
// leaves: in the console, in tables and in the log.
#pragma once

#include <string>
#include <string_view>

namespace pessoa {

// One line.
std::string printable(std::string_view text);
inline bool is_printable_line(std::string_view text) { return printable(text) == text; }

// A message may go on in indented lines, so a line feed stays if two spaces follow it.
std::string printable_message(std::string_view text);

// Each line of `text` as such a line.
std::string indented(std::string_view text);

// For code without a console: a message and a newline, in one write.
void print_to_stderr(std::string_view message);

// A document, such as a schema or a job's output: tabs, line feeds and characters without width stay. Results are stored, and
// decide which names are valid.
std::string printable_text(std::string_view text);

// A name or value within a message: in single quotes, with escapes also for quotes and backslashes. At most `bytes_max` bytes,
// which end with "..." if the text was cut. Requires: bytes_max >= 9.
std::string quoted(std::string_view text, size_t bytes_max = 80);

// With escapes also for the ASCII characters in `special`.
std::string escape_with(std::string_view text, std::string_view special);

} // namespace pessoa
