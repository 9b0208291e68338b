// The settings that a queue can have, for handlers that show or change them.
#pragma once

#include "protocol/queue/queue_config.hpp"

namespace pessoa::api {

using protocol::is_queue_setting;
using protocol::queue_setting;
using protocol::queue_setting_table;

} // namespace pessoa::api
