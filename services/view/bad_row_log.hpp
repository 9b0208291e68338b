// Reports each row that a view leaves out once, for as long as it stays bad. The source's positions remember them for the next task.
#pragma once

#include "pessoa/connect/connector.hpp"
#include "pessoa/streams/status.hpp"
#include "services/sql/operators/row_operator.hpp"

#include <map>
#include <set>
#include <string>

namespace pessoa::view {

class bad_row_log {
public:
  explicit bad_row_log(const connect::positions& committed = {});

  // Adds a refused record for each new one to the batch, and the changes of the positions.
  void report(const std::map<sql::row_failure, int64_t>& failures, const std::string& topic,
              connect::source_batch& batch);
  // As of the last report.
  [[nodiscard]] const streams::problem_counts& counts() const { return counts_; }

private:
  std::map<sql::row_failure, std::string> keys_; // of the positions
  std::set<std::string> inherited_;              // the keys of former tasks, until the first report
  streams::problem_counts counts_;
};

} // namespace pessoa::view
