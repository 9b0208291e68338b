// The publisher of the descriptions that `produce -f csv` gives a topic.
#pragma once

#include <string_view>

namespace pessoa::schemas {

inline constexpr std::string_view load_publisher = "CSV load";

} // namespace pessoa::schemas
