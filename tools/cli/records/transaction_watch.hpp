// Warns a reader that follows its topics of each transaction that holds it back for some seconds.
#pragma once

#include "services/program/console.hpp"
#include "services/reports/open_transactions.hpp"
#include "tools/cli/records/periodic_request.hpp"

#include <set>

namespace pessoa::cli {

// Its end closes the connection (periodic_request.hpp).
class transaction_watch {
public:
  // Watches these partitions of each topic; all of them if `indexes` is empty.
  transaction_watch(program::console& term, client::cluster cluster, std::vector<std::string> topics,
                    std::vector<int64_t> indexes);

private:
  struct blockage {
    int64_t last_stable = 0;
    bool is_reported = false;
  };
  client::result<void> check(const client::cluster& cluster);

  program::console& term_;
  std::vector<std::string> topics_;
  std::vector<int64_t> indexes_;
  std::map<client::topic_partition, blockage> blocked_; // at the last check of each
  std::set<client::topic_partition> suspects_;          // newly blocked, so the next check asks again
  size_t turn_ = 0;
  periodic_request request_;
};

} // namespace pessoa::cli
