// Finds out why a member of a group has no partitions.
#pragma once

#include "pessoa/admin.hpp"

#include <chrono>
#include <future>
#include <optional>
#include <string>
#include <vector>

namespace pessoa::cli {

struct wait_reason {
  bool rebalancing = false; // partitions may still come to this member
  std::string text;         // empty: no other member is the cause
};

// `self` is the id of the waiting member, or empty if it has none yet.
wait_reason explain_wait(const client::group_description& group, const std::string& self,
                         const std::vector<client::topic_info>& topics);

// Describes the group on another thread, because the answer may take long. Close the cluster before destroying it.
class assignment_wait {
public:
  assignment_wait(client::cluster cluster, std::string group, std::vector<std::string> topics)
      : cluster_(std::move(cluster)), group_(std::move(group)), topics_(std::move(topics)) {}

  // Called regularly while the member has no partitions. Returns an answer if one has arrived, and asks again.
  std::optional<wait_reason> check(const std::string& self);

private:
  client::cluster cluster_;
  std::string group_;
  std::vector<std::string> topics_;
  std::future<wait_reason> answer_;
};

} // namespace pessoa::cli
