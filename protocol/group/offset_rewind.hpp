// A committed offset that has moved back or was deleted.
#pragma once

#include "schema/ids.hpp"

#include <optional>
#include <string>

namespace pessoa::protocol {

struct offset_rewind {
  std::string group;
  partition_key partition;
  std::optional<offset> next; // nullopt: it was deleted
  std::string metadata = {};
};

} // namespace pessoa::protocol
