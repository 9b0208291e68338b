#include "tools/status/next_command.hpp"

namespace pessoa::status {

std::string pessoa_command(const std::vector<std::string>& words, const std::vector<std::string>& flags) {
  std::string out = "pessoa";
  for (const auto* list : {&words, &flags})
    for (const auto& word : *list)
      out += " " + shell_word(word);
  return out;
}

std::string pessoa_command(const std::vector<std::string>& words, const std::string& name,
                           const std::vector<std::string>& flags) {
  if (name.starts_with('-') || name.starts_with('+'))
    return pessoa_command(words, flags) + " -- " + shell_word(name);
  auto named = words;
  named.push_back(name);
  return pessoa_command(named, flags);
}

} // namespace pessoa::status
