// The state that a file asks for, with the lines that say so. Values have no units, and passwords and schemas are read already.
#pragma once

#include "schema/access/access_records.hpp"
#include "services/registry/store/change.hpp"

#include <map>

namespace pessoa::cli::apply {

using line_number = uint32_t; // from 1; 0: the file as a whole
using setting_map = std::map<std::string, std::string>;

struct mistake {
  line_number line = 0;
  std::string text;
  bool waits_for_nodes = false; // it ends when more nodes have joined
};
using mistake_list = std::vector<mistake>;

// The lines of a table and of its keys. Settings stand under their own names.
struct table_lines {
  line_number first = 0;
  std::map<std::string, line_number> keys = {};

  [[nodiscard]] line_number of(const std::string& key) const {
    const auto found = keys.find(key);
    return found == keys.end() ? first : found->second;
  }
};

struct wanted_topic {
  table_lines lines;
  std::optional<int32_t> partitions = {}, replicas = {};
  setting_map config = {};
};

struct wanted_queue {
  table_lines lines;
  std::vector<std::string> topics = {};
  setting_map config = {}; // with the defaults of a new queue; an empty dead-letter topic is none
};

struct wanted_user {
  table_lines lines;
  std::optional<std::string> password = {};
  bool admin = false;
};

struct wanted_quota {
  line_number line = 0;
  double rate = 0;
};

struct wanted_subject {
  table_lines lines;
  registry::schema_text schema = {};
  std::optional<registry::compatibility> level = {};
  bool required = false;
};

struct wanted_state {
  std::string path;           // absolute
  std::string owner;          // the file's name, or else its path
  bool is_identified = false; // false: it has no name, and other files come by the same path, as on stdin
  std::map<std::string, wanted_topic> topics;
  std::map<std::string, wanted_queue> queues;
  std::map<std::string, wanted_user> users;
  std::map<access_rule, line_number> rules; // also those of the users' shortcuts
  std::map<quota_key, wanted_quota> quotas;
  std::map<std::string, wanted_subject> subjects;
};

} // namespace pessoa::cli::apply
