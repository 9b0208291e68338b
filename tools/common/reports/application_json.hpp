// A stream application as JSON, for `pessoa streams describe` and the HTTP API.
#pragma once

#include "pessoa/streams/run.hpp"
#include "tools/common/program/json.hpp"

namespace pessoa::cli {

json application_as_json(const std::string& id, const streams::application_description& found);

} // namespace pessoa::cli
