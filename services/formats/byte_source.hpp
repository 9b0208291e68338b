// A source of input bytes: files, pipes, texts of tests.
#pragma once

#include "schema/base/result.hpp"

#include <chrono>

namespace pessoa::formats {

class byte_source {
public:
  virtual ~byte_source() = default;
  // At least one byte, or 0 at the end. Error: what read() said; timed_out when the wait was broken off.
  virtual result<size_t> read(char* into, size_t size) = 0;
  // False if read() would still have to wait after `timeout`. Only pipes and terminals ever wait.
  virtual bool ready_within(std::chrono::milliseconds /*timeout*/) { return true; }
};

} // namespace pessoa::formats
