// Plans and mistakes as the command prints them. The fields of the JSON never change.
#pragma once

#include "services/program/json.hpp"
#include "tools/cli/apply/plan.hpp"

namespace pessoa::cli::apply {

// One line: "alter topic clicks: retention.ms from 7d to 1d (destructive: older records are deleted)"
std::string change_as_text(const change& next);
// `done`: so many of the changes were made.
program::json plan_as_json(const plan& planned, size_t done, bool is_dry_run);

} // namespace pessoa::cli::apply
