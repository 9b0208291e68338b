#include "pessoa/error.hpp"

#include "client/runtime.hpp"
#include "schema/base/assert.hpp"
#include "schema/error_reasons.hpp"
#include "schema/reason_names.hpp"

#include <ostream>

namespace pessoa::client {

namespace {

bool has_own_remedy(error_reason cause) {
  return cause == error_reason::index_missing || cause == error_reason::key_misplaced;
}

} // namespace

error::error(ec c, std::string text, error_reason cause)
    : code(c), category(pessoa::describe(c).category), reason(cause), message(std::move(text)),
      hint(has_own_remedy(cause) ? "" : pessoa::describe(c).hint) {}

error::error(pessoa::error e) : error(e.code, std::move(e.message), e.reason) {}

std::string_view error::reason_name() const { return pessoa::name_of(reason); }

std::ostream& operator<<(std::ostream& out, const error& e) {
  return out << pessoa::error{e.code, e.message, e.reason};
}

std::string to_string(const error& e) {
  return pessoa::to_string(pessoa::error{e.code, e.message, e.reason});
}

std::string explain(const error& e) {
  std::string text = e.message.empty() ? std::string{pessoa::describe(e.code).name} : e.message;
  if (e.attempts > 1) text += " (tried " + std::to_string(e.attempts) + " times)";
  for (auto& cause : e.last_causes)
    text += "\n  because: " + cause;
  if (!e.hint.empty()) text += "\n  try: " + e.hint;
  return text;
}

void no_value(const error& e) {
  current_runtime().on_fatal("value() of a result that is an error: " + to_string(e));
  pessoa::assertion_failed("result.ok()", "pessoa/error.hpp", 0, to_string(e));
}

} // namespace pessoa::client
