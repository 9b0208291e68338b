// Runs an application on a cluster, and looks after it from outside.
#pragma once

#include "pessoa/client.hpp"
#include "pessoa/streams/settings.hpp"
#include "pessoa/streams/status.hpp"

#include <stop_token>
#include <vector>

namespace pessoa::streams {

class topology;

// Works on the calling thread until `stop` is requested; then commits and leaves the group. Failures of nodes and of other
// workers are waited out. Errors, each with a remedy in its hint:
//   invalid_config        the topology or the settings are wrong, or do not fit the topics or the recorded topology
//   unknown_topic         an input does not exist; unknown_topic_id: it was deleted meanwhile
//   invalid_record        a bad record, or a result that its topic refuses
//   invalid_argument      a function of the topology has thrown, or the group has members of another topology
//   message_too_large     a key, a state or a result is above its limit
//   offset_out_of_range   input was deleted before it was processed, or tombstones of a table were
//   disk_full, storage_failed   the state directory
client::result<void> run(const topology& app, const client::cluster& cluster, const settings& options = {},
                         const std::stop_token& stop = {});

struct task_description {
  int32_t partition = 0;
  std::string owner;          // a member id; empty: none
  std::string host;           // of the owner
  std::optional<int64_t> lag; // at most so many records; counted by offsets. None: a leader has not answered
};
struct stage_description {
  std::vector<std::string> inputs, outputs; // topics
  std::vector<task_description> tasks;
};
struct name_description {
  std::string name;
  std::string definition; // "tumbling window, size 60000 ms, grace 10000 ms; codec version 1; 4 partitions"
};
struct application_description {
  std::string state; // of its consumer group
  size_t workers = 0;
  std::vector<stage_description> stages;
  std::vector<name_description> names;
  application_status status = {};
};
// Error: not_found.
client::result<application_description> describe(const client::cluster& cluster,
                                                 const std::string& application);

// Deletes the application's offsets, state, repartition topics and reports, so that its next run begins at the start of its
// inputs. Output topics and dead letters stay. Returns the deleted topics.
// Errors: not_found; invalid_argument while workers run.
client::result<std::vector<std::string>> reset(const client::cluster& cluster,
                                               const std::string& application);

} // namespace pessoa::streams
