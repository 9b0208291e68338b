// The settings that a queue can have, for handlers that show them.
#pragma once

#include "protocol/queue/queue_config.hpp"

namespace pessoa::api {

using protocol::queue_setting;
using protocol::queue_setting_table;

} // namespace pessoa::api
