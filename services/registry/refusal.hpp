// Why the registry does not do what was asked, under the error codes of Confluent's API.
#pragma once

#include "pessoa/error.hpp"

#include <optional>
#include <string>
#include <utility>
#include <variant>

namespace pessoa::registry {

enum class refusal_code : int {
  denied = 40301,
  subject_not_found = 40401,
  version_not_found = 40402,
  schema_not_found = 40403,
  subject_soft_deleted = 40404,
  subject_not_soft_deleted = 40405,
  version_soft_deleted = 40406,
  version_not_soft_deleted = 40407,
  compatibility_not_configured = 40408,
  mode_not_configured = 40409,
  incompatible = 409,
  invalid_schema = 42201,
  invalid_version = 42202,
  invalid_compatibility = 42203,
  invalid_mode = 42204,
  not_permitted = 42205, // by the mode
  reference_exists = 42206,
  id_mismatch = 42207,
  invalid_subject = 42208,
  schema_too_large = 42209,
  unsupported_rules = 42210,
  store_failed = 50001,
  timed_out = 50002,
};

struct refusal {
  refusal_code code;
  std::string message;                     // with the remedy
  std::optional<client::error> cause = {}; // if the cluster has failed or denied it

  [[nodiscard]] int http_status() const {
    const auto number = static_cast<int>(code);
    return number > 999 ? number / 100 : number;
  }
  // For commands: not_found, invalid_record (a schema that is invalid or incompatible), invalid_argument, or the cause's code.
  [[nodiscard]] client::error to_error() const;
};

refusal store_failure(const client::error& cause);

// A value or a refusal; PESSOA_TRY and PESSOA_CHECK take it.
template <class T = std::monostate>
class [[nodiscard]] outcome {
public:
  outcome() = default;
  outcome(T value) : state_(std::move(value)) {}   // NOLINT(google-explicit-constructor)
  outcome(refusal why) : state_(std::move(why)) {} // NOLINT(google-explicit-constructor)

  [[nodiscard]] bool ok() const { return state_.index() == 0; }
  explicit operator bool() const { return ok(); }
  // Requires: ok().
  [[nodiscard]] const T& value() const& { return std::get<0>(state_); }
  [[nodiscard]] T value() && { return std::get<0>(std::move(state_)); }
  const T& operator*() const { return value(); }
  const T* operator->() const { return &value(); }
  // Requires: !ok().
  [[nodiscard]] const refusal& error() const { return std::get<1>(state_); }

private:
  std::variant<T, refusal> state_;
};

} // namespace pessoa::registry
