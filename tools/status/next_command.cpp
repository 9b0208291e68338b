#include "tools/status/next_command.hpp"

#include "schema/base/shell_word.hpp"

#include <algorithm>
#include <cctype>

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

std::optional<std::string> final_command(std::string_view remedy, const std::vector<std::string>& flags) {
  const auto at = remedy.rfind(": pessoa ");
  if (at == std::string_view::npos) return std::nullopt;
  std::string command{remedy.substr(at + 2)};
  const auto is_plain = [](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0
           || std::string_view{" ._-="}.find(c) != std::string_view::npos;
  };
  if (!std::ranges::all_of(command, is_plain)) return std::nullopt;
  if (!flags.empty())
    command.insert(std::min(command.find(" -- "), command.size()), ' ' + shell_words(flags));
  return command;
}

} // namespace pessoa::status
