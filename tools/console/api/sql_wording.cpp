#include "tools/console/api/sql_wording.hpp"

namespace pessoa::cli::web {

std::string without_flags(std::string advice) {
  static constexpr std::pair<std::string_view, std::string_view> replacements[]{
      {"give --on-bad-record skip", "choose to skip bad records"},
      {"--on-bad-record", "skipping bad records"},
      {"give --time-zone", "choose a time zone for the query"},
      {"--time-zone chooses another", "you can choose another time zone"},
      {"--time-zone", "the time zone that you choose"}};
  for (const auto& [flag, control] : replacements)
    if (const auto at = advice.find(flag); at != std::string::npos) advice.replace(at, flag.size(), control);
  return advice;
}

client::error without_flags(client::error why) {
  why.hint = without_flags(std::move(why.hint));
  return why;
}

} // namespace pessoa::cli::web
