// The members and the lag of all consumer groups and queues, for lists and summaries.
#pragma once

#include "pessoa/admin.hpp"
#include "pessoa/queue_admin.hpp"
#include "services/program/json.hpp"
#include "services/reports/queue_limit.hpp"

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace pessoa::reports {

struct group_row {
  client::group_info group;
  std::optional<int64_t> members = {}; // of a queue: its workers. None: it could not be described
  std::optional<int64_t> lag = {}; // as `group describe` and `queue describe` count it. None: see `problem`
  bool is_lag_exact = false;       // otherwise at most so many: some were counted by offsets
  std::vector<std::string> topics = {};
  int32_t hidden_topics = 0; // the user may not describe them, and the numbers leave them out
  std::optional<client::queue_counts> counts = {}; // of a queue that was described
  std::optional<client::error> problem = {};       // why a number is missing
  bool has_dead_letter_topic = false;              // of a queue
  bool are_letters_gone =
      false;                  // no dead job of the queue has a letter; gather_groups() does not find that out
  int64_t deleted_unread = 0; // of a group: the offsets between its committed ones and the starts of the logs
  std::vector<client::group_offset> offsets = {};
  std::vector<client::topic_partition> unassigned = {};
  std::vector<client::topic_partition> missed_deletions = {}; // gather_groups() does not find them
  std::optional<reached_limit> limit = {};                    // of a queue
  std::string letter_refusal = {}, letter_remedy = {};        // likewise
};

struct group_list {
  std::vector<group_row> rows;         // in order of id, without the groups of mirrors
  std::vector<client::error> unlisted; // why the groups of some coordinators are missing
  bool is_filtered = false;            // it has only the groups that the user may describe
};

struct group_list_options {
  bool only_queues = false;
  std::chrono::milliseconds patience = std::chrono::seconds{5}; // with a node that answers nothing
  // After this time, no further records are read to make a lag exact. 0: every lag is counted by offsets.
  std::chrono::milliseconds counting_time = std::chrono::seconds{1};
  // If it is set, records are read only for these rows. It gets each with its lag by offsets.
  std::function<bool(const group_row&)> is_worth_counting = {};
};

// Errors: those of cluster::topic().
client::result<group_list> gather_groups(const client::cluster& cluster,
                                         const group_list_options& options = {});

// Sentences about the hidden groups and topics, and about the missing numbers; one for each cause. `noun` is "group" or "queue".
std::vector<std::string> describe_gaps(const group_list& list, const std::string& noun);

// {id, state, protocolType, members, lag, lagExact, topics, hiddenTopics, problem}; unknown numbers are null.
program::json group_row_as_json(const group_row& row);
// {name, workers, lag, lagExact, topics, hiddenTopics, problem, ready, delayed, held, dying, dead, expired}; likewise.
program::json queue_row_as_json(const group_row& row);

} // namespace pessoa::reports
