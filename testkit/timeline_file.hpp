// Reads the `timeline` of a scenario file. Its steps may also strike programs.
#pragma once

#include "pessoa/testkit/faults.hpp"

#include <vector>

namespace pessoa::testkit {

struct timed_fault {
  duration at;
  fault what;
  duration span;
};

// Throws `failure`, with the line and what is valid.
std::vector<timed_fault> read_timeline_file(const std::string& path);

} // namespace pessoa::testkit
