// Helpers that the commands below `pessoa group` share.
#pragma once

#include "cli/connection.hpp"
#include "cli/json.hpp"
#include "cli/records/offset_expression.hpp"
#include "cli/reports/seek_plan.hpp"
#include "cli/reports/state_json.hpp"
#include "pessoa/admin.hpp"

#include <string>
#include <vector>

namespace pessoa::cli {

struct group_options {
  connection_options connection;
  std::string id;
  bool as_json = false, yes = false, watch = false, dry_run = false;
  place to;
  std::vector<int64_t> partitions;
  std::vector<std::string> topics;
};

// Why a group was not changed. Members are in the way of that, which is no wrong use of the command.
int refuse_change(console& term, const group_options& o, const client::error& why);

int describe_group(console& term, const group_options& o);
int seek_group(console& term, const group_options& o);

} // namespace pessoa::cli
