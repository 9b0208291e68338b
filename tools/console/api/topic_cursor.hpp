// A reader's positions in one topic.
#pragma once

#include "pessoa/error.hpp"

#include <map>
#include <string>
#include <vector>

namespace pessoa::console {

struct topic_cursor {
  static constexpr int64_t unread = -1;

  std::string topic_id;
  std::vector<int64_t> positions = {};    // by partition; may be `unread`
  std::map<int32_t, int64_t> limits = {}; // the ends of the caller's range
  bool takes_new_partitions = false;

  // Errors: invalid_argument, unknown_topic_id.
  static client::result<topic_cursor> parse(const std::string& text, const std::string& topic_id,
                                            size_t partitions);
  [[nodiscard]] std::string text() const;

  void grow_to(size_t partitions) {
    if (takes_new_partitions && positions.size() < partitions) positions.resize(partitions, 0);
  }
  [[nodiscard]] std::vector<int32_t> partitions() const;
  [[nodiscard]] int64_t position(int32_t partition) const {
    return partition < std::ssize(positions) ? positions[static_cast<size_t>(partition)] : unread;
  }
  void set(int32_t partition, int64_t position);
};

} // namespace pessoa::console
