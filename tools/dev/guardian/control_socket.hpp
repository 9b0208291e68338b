// The Unix socket of a guardian: a JSON object on one line asks, and one answers (docs/reference/fault-injection.md).
#pragma once

#include "schema/base/result.hpp"
#include "services/program/descriptor.hpp"
#include "services/program/json.hpp"

#include <functional>

namespace pessoa::dev {

// The answer's object. Errors: disconnected (no guardian is there, or it ended), and the guardian's own.
result<program::json> ask_guardian(const std::string& path, const program::json& request);

// Replaces a socket that is left at `path`. Only the owner can connect. Error: storage_failed.
result<program::owned_descriptor> listen_for_control(const std::string& path);

// Answers the requests of one connection until it is closed. `answer` gets objects only, and returns the fields beside "ok".
void serve_control(int connection, const std::function<result<program::json>(const program::json&)>& answer);

} // namespace pessoa::dev
