// Tells the end of a partition from an open transaction. A fetch of committed records stops at both, so this asks the leader
// for the high watermark.
#pragma once

#include "services/streams/worker/client_parts.hpp"

namespace pessoa::streams {

class end_probe {
public:
  end_probe(cluster_access& cluster, client::topic_partition at, duration interval)
      : cluster_(cluster), at_(std::move(at)), interval_(interval) {}

  // For a reader that has got everything below the last stable offset. Returns a moment at which the high watermark was
  // not beyond `position`; none if the latest answer says otherwise, or before the first.
  std::optional<instant> confirm(int64_t position);
  // For how long the answers have been beyond one position.
  [[nodiscard]] duration blocked_for() const { return answered_as_of_ - moved_at_; }

private:
  cluster_access& cluster_;
  client::topic_partition at_;
  duration interval_;
  std::optional<pending<std::vector<client::place_found>>> question_;
  std::optional<instant> asked_at_;
  std::optional<int64_t> high_watermark_;
  instant answered_as_of_{}, moved_at_{};
  int64_t position_ = -1;
};

} // namespace pessoa::streams
