#include "services/program/suggestions.hpp"

#include "schema/topic_config.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace pessoa::program {

namespace {

constexpr std::string_view destructive_words[] = {"delete",  "down",  "kill",  "recover", "--lost",
                                                  "--purge", "--yes", "claim", "purge",   "give-up"};

// A word of another tool, and ours with its argument. The first that the command has is taken.
constexpr std::pair<std::string_view, std::string_view> synonyms[] = {
    {"reset", "seek"},
    {"reset-offsets", "seek"},
    {"rewind", "seek"},
    {"lag", "describe"},
    {"offsets", "describe"},
    {"show", "describe"},
    {"get", "describe"},
    {"info", "describe"},
    {"status", "describe"},
    {"status", "health"},
    {"describe", "info"},
    {"ls", "list"},
    {"add", "create"},
    {"new", "create"},
    {"config", "alter"},
    {"update", "alter"},
    {"read", "consume"},
    {"tail", "consume"},
    {"write", "produce"},
    {"send", "produce"},
    {"consumer-groups", "group"},
    {"share-groups", "queue"},
    {"redrive", "retry"},
    {"--to-earliest", "--to earliest"},
    {"--to-latest", "--to latest"},
    {"--to-offset", "--to N"},
    {"--to-datetime", "--to @TIME"},
    {"--add-config", "--config"},
};

} // namespace

std::string suggest(std::string_view word, const std::vector<std::string>& known) {
  for (auto [theirs, ours] : synonyms)
    if (theirs == word
        && std::find(known.begin(), known.end(), ours.substr(0, ours.find(' '))) != known.end())
      return std::string{ours};
  auto guess = nearest(word, {known.begin(), known.end()});
  bool destroys = std::find(std::begin(destructive_words), std::end(destructive_words), guess)
                  != std::end(destructive_words);
  return destroys ? std::string{} : guess;
}

} // namespace pessoa::program
