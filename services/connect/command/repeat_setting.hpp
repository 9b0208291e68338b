// The setting `repeated_rows` of a sink.
#pragma once

#include "pessoa/connect/settings.hpp"
#include "services/connect/runtime/definition.hpp"

namespace pessoa::connect {

repeat_filter_maker read_repeat_setting(settings& given);

} // namespace pessoa::connect
