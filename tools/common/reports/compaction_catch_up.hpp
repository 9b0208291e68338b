// Tells a reader of latest values how much further to read. While a partition is read, compaction may remove a record in favour of
// one beyond the end of the range, and that key would be missing.
#pragma once

#include "client/backup_access.hpp"

#include <chrono>
#include <map>
#include <optional>
#include <vector>

namespace pessoa::cli {

bool is_compacted(const client::topic_info& topic);

class compaction_catch_up {
public:
  using ranges = std::map<client::topic_partition, client::offset_range>;

  compaction_catch_up(client::cluster cluster, std::vector<client::topic_info> topics)
      : access_(std::move(cluster)), topics_(std::move(topics)) {}

  // The ranges to read after those that have just been read; empty: no key is missing. Error also: timed_out (a partition is
  // written and compacted faster than it is read).
  client::result<ranges> next_ranges(const ranges& read);

private:
  [[nodiscard]] client::result<bool> was_compacted(const client::partition_ref& at,
                                                   client::offset_range range) const;

  client::backup_access access_;
  std::vector<client::topic_info> topics_;
  std::optional<std::chrono::steady_clock::time_point> first_pass_ended_;
};

} // namespace pessoa::cli
