// The part of a simulated runtime (client/runtime.hpp) that only stream workers need. Not installed.
#pragma once

#include "persistence/env/storage_env.hpp"

#include <string>

namespace pessoa::streams {

class simulated_host {
public:
  virtual ~simulated_host() = default;
  virtual persistence::storage_env& disk() = 0;
  // Instead of stderr.
  virtual void log(const std::string& line) = 0;
};

} // namespace pessoa::streams
