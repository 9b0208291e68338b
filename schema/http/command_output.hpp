// Runs a command of /bin/sh for what it prints. Its stdin is empty, and its stderr is this process's.
#pragma once

#include "schema/base/result.hpp"

#include <atomic>
#include <chrono>

namespace pessoa {

// A command that passes a limit, or is cancelled, is killed with its process group. Errors: disconnected, if it has not ended in
// time or cannot begin; else invalid_config. None repeats the command or its output.
result<std::string> output_of_command(const std::string& command, std::chrono::seconds time_max,
                                      size_t bytes_max, const std::atomic<bool>& cancelled);

} // namespace pessoa
