// Secrets on a command line, which every user of the machine can read in the list of processes.
//
// Every flag and argument of every program is searched, except those that hold records, templates, expressions or another program's arguments.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace pessoa::program {

// Neither text has the secret.
struct exposed_secret {
  std::string message, remedy;
};

// `command`: such as "pessoa lake run". `flag`: its first long name, the name of a positional argument, or empty for a word
// that nothing has taken.
std::optional<exposed_secret> find_exposed_secret(std::string_view command, std::string_view flag,
                                                  std::string_view value);

} // namespace pessoa::program
