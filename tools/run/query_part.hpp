// [query.NAME]: its settings are the flags of `pessoa sql`.
#pragma once

#include "tools/run/part.hpp"

namespace pessoa::run {

struct query_part {
  part is;
  std::string application;
};

// Error: invalid_config, with the line.
client::result<query_part> read_query(connect::settings& given,
                                      const std::shared_ptr<const surroundings>& around);

} // namespace pessoa::run
