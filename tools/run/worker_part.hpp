// [worker.NAME]: posts the jobs of a queue to a URL.
#pragma once

#include "tools/run/part.hpp"

namespace pessoa::run {

// Error: invalid_config, with the line.
client::result<part> read_worker(connect::settings& given, const std::shared_ptr<const surroundings>& around);

} // namespace pessoa::run
