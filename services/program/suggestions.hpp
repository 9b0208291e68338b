// The "did you mean" for an unknown command or flag. A word that destroys something is never suggested.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace pessoa::program {

// One of `known`: the counterpart of another tool's word, or else the nearest spelling. Flags begin with "--". Empty if
// there is none.
std::string suggest(std::string_view word, const std::vector<std::string>& known);

} // namespace pessoa::program
