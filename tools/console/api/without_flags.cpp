#include "tools/console/api/without_flags.hpp"

namespace pessoa::cli::web {

std::string without_flags(std::string advice) {
  static constexpr std::pair<std::string_view, std::string_view> replacements[]{
      {"give --on-bad-record skip", "choose to skip bad records"},
      {"--on-bad-record", "skipping bad records"},
      {"give --literal-times", "send literalTimes=true to the API"},
      {"with --registry URL", "by starting the console with --registry URL"},
      {"give --decode", "choose to decode"},
      {"--decode=values", "decoding only values"},
      {"give --time-zone", "choose a time zone for the query"},
      {"--time-zone chooses another", "you can choose another time zone"},
      {"--time-zone", "the time zone that you choose"},
      {"--key-field NAME", "a key field"},
      {"for --key-field", "for the key"},
      {"--key-field", "a key field"},
      {"--delimiter", "the delimiter"},
      {"--header-line", "the header line"},
      {"--numbers and --number-column need", "storing numbers needs"},
      {"-Z '' makes empty cells null, and --number-column chooses",
       "'pessoa produce' can make empty cells null, and choose"},
      {"-Z '' stores them", "'pessoa produce' can store them"},
      {"-f csv", "the format csv"},
      {"-f json", "the format json"}};
  for (const auto& [flag, control] : replacements)
    for (auto at = advice.find(flag); at != std::string::npos; at = advice.find(flag, at + control.size()))
      advice.replace(at, flag.size(), control);
  return advice;
}

client::error without_flags(client::error why) {
  if (why.code == ec::invalid_record) why.message = without_flags(std::move(why.message));
  why.hint = without_flags(std::move(why.hint));
  return why;
}

} // namespace pessoa::cli::web
