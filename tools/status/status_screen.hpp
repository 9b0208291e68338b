// The status report for people.
#pragma once

#include "tools/status/status_report.hpp"

#include <cstddef>
#include <optional>
#include <string>

namespace pessoa::status {

struct status_screen {
  size_t columns = 80;
  std::optional<size_t> lines = 23; // none: everything is shown in full
  std::string command_for_all = {}; // shows what was left out
};

// A report that does not fit has its messages shortened, and then findings left out. Each part shows one failure before any
// shows two, and warnings come last. Commands are never cut, and the first finding is always shown.
std::string status_as_text(const status_report& report, const status_screen& screen);

} // namespace pessoa::status
