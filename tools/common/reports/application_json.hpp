// The stream applications of a cluster, and their JSON, for `pessoa streams` and the HTTP API.
#pragma once

#include "pessoa/streams/run.hpp"
#include "tools/common/program/json.hpp"

namespace pessoa::cli {

using applications = std::map<std::string, streams::application_description>; // by id

// Those that own one of these topics, and that the user may see.
client::result<applications> find_applications(const client::cluster& cluster,
                                               const std::vector<std::string>& topics);

json application_as_json(const std::string& id, const streams::application_description& found);
json applications_as_json(const applications& all);

} // namespace pessoa::cli
