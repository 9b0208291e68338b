// Errors with a remedy, and the exception that carries one through operators and users' functions.
#pragma once

#include "pessoa/error.hpp"
#include "schema/base/joined.hpp"

namespace pessoa::streams {

using client::error;
using client::result;

inline error with_remedy(ec code, std::string message, std::string remedy) {
  error out{code, std::move(message)};
  out.hint = std::move(remedy);
  return out;
}

// Not a std::exception, so that a user's function that emits does not catch it by accident. A task lets none escape.
struct task_failure {
  error why;
};

} // namespace pessoa::streams
