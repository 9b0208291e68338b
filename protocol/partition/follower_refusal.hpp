// The answer of a follower that leaves a fetch to the leader.
#pragma once

#include "schema/base/joined.hpp"
#include "schema/error.hpp"
#include "schema/ids.hpp"

namespace pessoa::protocol {

inline error follower_refusal(const partition_key& key, const std::string& why) {
  return {ec::not_leader, joined("this follower of ", to_string(key), " cannot serve the fetch: ", why)};
}

} // namespace pessoa::protocol
