#include "tools/status/next_command.hpp"

#include "schema/base/shell_word.hpp"

namespace pessoa::status {

namespace {

std::string shell_words(const std::vector<std::string>& words) {
  std::string out;
  for (const auto& word : words)
    out += (out.empty() ? "" : " ") + shell_word(word);
  return out;
}

} // namespace

std::string pessoa_command(const std::vector<std::string>& words, const std::vector<std::string>& flags) {
  return "pessoa " + shell_words(words) + (flags.empty() ? "" : " ") + shell_words(flags);
}

std::string pessoa_command(const std::vector<std::string>& words, const std::string& name,
                           const std::vector<std::string>& flags) {
  return command_for(shell_words(words), name, shell_words(flags).c_str());
}

} // namespace pessoa::status
