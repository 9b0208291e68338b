// A source that can tell its lag while its task is blocked.
#pragma once

#include "pessoa/connect/connector.hpp"

namespace pessoa::connect {

using source_gauges = std::map<std::string, int64_t>;

// A further base class of such a source.
class measuring_source {
public:
  virtual ~measuring_source() = default;
  // As in a batch, for all input behind these positions. Changes nothing. Requires: the object is not opened.
  virtual result<source_gauges> measure(const source_task& task, const positions& committed) = 0;
};

} // namespace pessoa::connect
