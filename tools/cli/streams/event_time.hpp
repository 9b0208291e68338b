// Reads the result of --time as milliseconds since 1970.
#pragma once

#include "schema/base/result.hpp"
#include "services/expressions/record_query.hpp"
#include "services/types/time_text.hpp"
#include "services/types/time_zone.hpp"

#include <functional>

namespace pessoa::cli {

// s, ms, us or ns.
result<types::time_unit> parse_time_unit(std::string_view text);

class event_time_reader {
public:
  // Without `unit`, the size of a number tells it. `warn` hears once of each assumption that the reader has to make.
  event_time_reader(types::time_zone zone, std::optional<types::time_unit> unit,
                    std::function<void(const std::string&)> warn)
      : zone_(std::move(zone)), unit_(unit), warn_(std::move(warn)) {}

  // Throws std::runtime_error for anything but a time.
  int64_t read(const expressions::sql_value& value);

private:
  std::optional<int64_t> read_number(std::string_view text);

  types::time_zone zone_;
  std::optional<types::time_unit> unit_;
  std::function<void(const std::string&)> warn_;
  bool has_seen_small_number_ = false;
};

} // namespace pessoa::cli
