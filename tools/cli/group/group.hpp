// Helpers that the commands below `pessoa group` share, some of them with `pessoa queue`.
#pragma once

#include "pessoa/admin.hpp"
#include "services/formats/offset_expression.hpp"
#include "services/program/connection.hpp"
#include "services/program/json.hpp"
#include "services/reports/seek_plan.hpp"
#include "services/reports/state_json.hpp"

#include <optional>
#include <string>
#include <vector>

namespace pessoa::cli {

struct group_options {
  program::connection_options connection;
  std::string id;
  bool as_json = false, yes = false, watch = false, dry_run = false;
  bool accepts_missed_deletions = false;
  std::optional<formats::place> to, shift;
  std::vector<int64_t> partitions;
  std::vector<std::string> topics;
};

// Why a group was not changed. Members are in the way of that, which is no wrong use of the command.
int refuse_change(program::console& term, const group_options& o, const client::error& why);

// Prints the text of `look`. With `watch`, it goes on to print every change until it is interrupted; a warning that lasts is
// given once.
client::result<void>
show_changes(program::console& term, bool watch, bool as_json,
             const std::function<client::result<std::string>(const reports::warning_sink&)>& look);

void show_seek_plan(program::console& term, const reports::seek_plan& all, bool as_json);
std::map<client::topic_partition, int64_t> new_offsets(const reports::seek_plan& plan);

int list_consumer_groups(program::console& term, const group_options& o);
int describe_group(program::console& term, const group_options& o);
int seek_group(program::console& term, const group_options& o);

} // namespace pessoa::cli
