// Reads consumer groups from the table of their partition of the offsets topic. The functions block as the table does,
// and share nothing with the coordinator.
//
// Errors: those of the table and of decode_group_record().
#pragma once

#include "protocol/group/requests.hpp"
#include "schema/records/group_records.hpp"
#include "schema/records/table_view.hpp"

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace pessoa::protocol {

// The records that a new coordinator needs: all of the groups with members or pending offsets, the generation of
// deleted ones, the last markers, and all of the queues.
result<std::vector<group_record>> read_active_groups(table_view& table);

struct floors_query {
  request_id id = 0;
  std::set<partition_key> partitions = {};
  std::map<topic_id, std::string> topic_names = {}, cut_groups = {};
};

struct groups_query {
  std::vector<std::string> names; // of groups without members, to be read whole
  bool list = false;              // summarize all groups
  // Summarize all groups with their offsets, and look for offsets in these topics.
  std::optional<std::set<topic_id>> survey;
  std::optional<std::pair<request_id, list_offsets>> page;
  std::optional<floors_query> floors = {};
};

struct group_summary {
  groups_listed::group listed;
  timestamp emptied = no_timestamp;
  timestamp oldest_commit = no_timestamp; // of a survey only, as the next
  bool has_surveyed_topic = false;
};

struct stored_groups {
  groups_query query;
  std::vector<std::vector<group_record>> records; // for each of the names; empty: no such group
  std::map<std::string, group_summary> summaries;
  std::set<topic_id> topics; // of a survey: all in which a group has an offset
  offsets_listed page;
  floors_by_partition floors = {}; // of consumer groups
};

result<stored_groups> read_groups(table_view& table, groups_query query);

} // namespace pessoa::protocol
