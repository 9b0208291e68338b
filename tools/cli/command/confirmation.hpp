// The question before a deletion.
#pragma once

#include "services/program/console.hpp"

#include <unistd.h>

namespace pessoa::cli {

// Whether the next line of input is `name`. For terminals only.
inline bool confirmed_by_name(program::console& term, const std::string& question, const std::string& name) {
  term.say(question);
  std::string answer;
  char c = 0;
  while (::read(term.input(), &c, 1) == 1 && c != '\n')
    answer.push_back(c);
  return answer == name;
}

} // namespace pessoa::cli
