// A node's checks of users, access rules, quotas and the settings of queues. They need no cluster, so a tool can check a whole
// file before it sends the first request.
#pragma once

#include "protocol/access/access_state.hpp"
#include "protocol/access/decision.hpp"
#include "protocol/queue/queue_config.hpp"

namespace pessoa::node {

using protocol::access_state;
using protocol::check_queue_changes;
using protocol::check_quota;
using protocol::check_rule;
using protocol::check_user_name;
using protocol::find_wider_reader;

} // namespace pessoa::node
