// The examination of each part of a cluster, and what the parts share. They run side by side, and end when the connection is closed.
#pragma once

#include "services/reports/group_list.hpp"
#include "tools/status/status_report.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace pessoa::status {

using command_words = std::vector<std::string>; // behind "pessoa"

// A connector, query, queue or group.
struct status_subject {
  status_part part;
  std::string noun, name;
  command_words details; // takes the name
};

struct part_findings {
  std::vector<status_finding> findings = {};
  std::map<std::string, status_subject> group_owners = {}; // connectors and queries, by the id of their group

  void add(part_findings more);
};

struct examination {
  client::cluster cluster;
  std::chrono::steady_clock::time_point deadline;
  std::chrono::milliseconds timeout;
  std::vector<std::string> connection_flags;

  // How long a step may wait for a silent node. Two such steps leave some time for the rest.
  [[nodiscard]] std::chrono::milliseconds patience() const;

  [[nodiscard]] status_finding finding(status_severity severity, status_part part, std::string_view text,
                                       const command_words& next, std::string_view remedy) const;
  // `predicate` follows the subject's name.
  [[nodiscard]] status_finding finding(status_severity severity, const status_subject& about,
                                       std::string_view predicate, std::string_view remedy,
                                       int64_t size = 0) const;
  [[nodiscard]] status_finding hidden(status_part part, std::string_view text) const;
  // Hidden or unknown, according to `why`.
  [[nodiscard]] status_finding unexamined(status_part part, const std::string& what, const client::error& why,
                                          const command_words& next) const;
};

// Subjects that could not be examined. Those with the same cause share a finding.
class unexamined_subjects {
public:
  void add(const status_subject& subject, const client::error& why);
  void report(const examination& exam, const command_words& list, part_findings& into) const;

private:
  struct cause {
    status_subject first;
    client::error why;
    size_t count = 0;
  };
  std::map<std::string, cause> causes_;
};

bool is_denial(const client::error& why);
// Printable, and with one space in place of each run of white space.
std::string as_one_line(std::string_view text);
// "1 job", "1,200 jobs"
std::string counted_things(int64_t count, std::string_view thing);
// Calls `task` with each index below `count`, on a bounded number of threads, and waits for all.
void for_each_in_parallel(size_t count, const std::function<void(size_t)>& task);

part_findings examine_cluster(const examination& exam);
part_findings examine_permissive_cluster(const examination& exam);
part_findings examine_bucket(const examination& exam);
part_findings examine_mirrors(const examination& exam, const std::vector<client::topic_info>& topics);
part_findings examine_connectors(const examination& exam, const std::vector<client::topic_info>& topics);
part_findings examine_queries(const examination& exam, const std::vector<client::topic_info>& topics);
// Two steps, because the lag of a connector or a query belongs to its own part. `others` has the findings of those parts.
client::result<reports::group_list> list_groups_and_queues(const examination& exam);
part_findings judge_groups_and_queues(const examination& exam,
                                      const client::result<reports::group_list>& list,
                                      const part_findings& others);

} // namespace pessoa::status
