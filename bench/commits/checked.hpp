// Turns the failure of a system call into an exception.
#pragma once

#include <cerrno>
#include <system_error>

namespace pessoa::bench {

template <class Result>
Result checked(Result result, const char* what) {
  if (result < 0) throw std::system_error(errno, std::generic_category(), what);
  return result;
}

} // namespace pessoa::bench
