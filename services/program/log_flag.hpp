// --log-format, for the commands that run until they are stopped.
#pragma once

#include "services/program/console.hpp"
#include "services/program/options.hpp"

namespace pessoa::program {

inline result<log_format> parse_log_format(const std::string& text) {
  if (text == "text" || text == "json") return text == "text" ? log_format::text : log_format::json;
  return error{ec::invalid_argument, "choose text or json"};
}

// `term` outlives the command.
inline void add_log_format(const command& to, console& term) {
  to.add_taken(
      "--log-format",
      [&term](const std::string& text) -> result<void> {
        PESSOA_TRY(const auto format, parse_log_format(text));
        term.set_log_format(format);
        return {};
      },
      "text: each message begins with its time; json: each is an object");
}

} // namespace pessoa::program
