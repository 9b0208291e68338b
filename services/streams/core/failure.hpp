// Errors with a remedy, and the exception that carries one through operators and users' functions.
#pragma once

#include "client/worker/remedy.hpp"
#include "schema/base/joined.hpp"

namespace pessoa::streams {

using client::error;
using client::result;
using client::with_remedy;

// Not a std::exception, so that a user's function that emits does not catch it by accident. A task lets none escape.
struct task_failure {
  error why;
};

} // namespace pessoa::streams
