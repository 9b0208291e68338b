// The setting `repeated_rows` of a sink.
#pragma once

#include "connect/runtime/definition.hpp"
#include "pessoa/connect/settings.hpp"

namespace pessoa::connect {

repeat_filter_maker read_repeat_setting(settings& given);

} // namespace pessoa::connect
