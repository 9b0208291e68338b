// Helpers that the commands below `pessoa group` share.
#pragma once

#include "pessoa/admin.hpp"
#include "tools/common/formats/offset_expression.hpp"
#include "tools/common/program/connection.hpp"
#include "tools/common/program/json.hpp"
#include "tools/common/reports/seek_plan.hpp"
#include "tools/common/reports/state_json.hpp"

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
