// The one rule for listeners that serve records or peers, or change something: beyond loopback they need protection, or
// --insecure. Listeners for metrics and health alone are exempt.
#pragma once

#include "schema/base/result.hpp"

#include <string>
#include <vector>

namespace pessoa {

struct exposure {
  std::string program;            // "node"
  std::vector<std::string> hosts; // on which it listens, or under which others are told to reach it
  std::string danger;             // empty: it is protected
  std::string secure_way;         // in the imperative
};

// The first host that is not loopback. Every name but localhost counts, since its address may change.
[[nodiscard]] const std::string* find_exposed_host(const std::vector<std::string>& hosts);

// A warning, or nothing if there is no danger. Error: invalid_argument, with both ways on.
result<std::string> check_exposure(const exposure& served, bool insecure);

} // namespace pessoa
