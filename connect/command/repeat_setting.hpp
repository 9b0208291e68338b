// The setting `repeated_rows` of a sink.
#pragma once

#include "connect/runtime/definition.hpp"
#include "pessoa/connect/settings.hpp"

namespace pessoa::connect {

// Applies the setting, if it is given, in front of `next`, which may be empty.
record_transform with_repeat_setting(settings& given, record_transform next);

// The default of a sink that appends: it stops.
class repeat_guard {
public:
  explicit repeat_guard(settings& given);
  [[nodiscard]] result<void> check(const sink_batch& batch) const;

private:
  bool stops_;
};

} // namespace pessoa::connect
