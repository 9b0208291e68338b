// The copies of a table that queries and sinks keep outside the nodes.
#pragma once

#include <pessoa/admin.hpp>

#include <string>
#include <vector>

namespace pessoa::cli {

// Their kinds are "worker", "lake" and "sink". It leaves out what the user may not see.
client::result<std::vector<client::remaining_copy>> find_worker_copies(const client::cluster& cluster,
                                                                       const std::string& topic);

} // namespace pessoa::cli
