// Log lines to stderr: time, level, component, sentence. Written by a thread of its own, so that a slow terminal never
// holds up a worker; when it cannot keep up, the oldest lines go and their number is told. Errors stay.
#pragma once

#include "schema/seams/log_sink.hpp"

#include <memory>
#include <string>

namespace pessoa::node {

// `level`: error, warning, info or debug; anything else is info.
std::unique_ptr<log_sink> make_stderr_log(std::string_view level, bool as_json);

// Why the process ends. It is written at once, because the log's thread may not get to it.
void print_last_words(const std::string& text, bool as_json);

} // namespace pessoa::node
