// A source that can need a person while it goes on reading.
#pragma once

#include "pessoa/connect/connector.hpp"

namespace pessoa::connect {

// A second base class of such a source.
class obstructed_source {
public:
  virtual ~obstructed_source() = default;
  // After each read. While there is one, the task counts as blocked, and stays open.
  [[nodiscard]] virtual std::optional<error> obstacle() const = 0;
};

} // namespace pessoa::connect
