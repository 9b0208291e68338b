// Units in the values of topic settings. Nodes know only Kafka's plain numbers, so the client translates.
#pragma once

#include "schema/base/result.hpp"

#include <string>
#include <string_view>

namespace pessoa {

// "7d" of retention.ms is "604800000", "1GiB" of retention.bytes is "1073741824", and "unlimited" is the setting's own
// number for that. Plain numbers and the values of other settings stay as they are. Error: invalid_config.
result<std::string> setting_without_unit(std::string_view key, std::string_view value);

// The reverse, in the largest unit that is exact.
std::string setting_with_unit(std::string_view key, std::string_view value);

} // namespace pessoa
