// Which nodes Kafka's clients may not reach yet, although they are back. Pure.
//
// librdkafka doubles its pause between two connections to a broker with every attempt, also a successful one, up to
// reconnect.backoff.max.ms (10 s). It starts anew only after that long without an attempt. A node that fails repeatedly is
// therefore out of reach for up to 10 s after each failure, and should lead nothing in that time.
//
// Every node keeps this in memory, because the node that fails may be the controller.
#pragma once

#include "protocol/metadata/metadata_image.hpp"
#include "schema/seams/clock.hpp"

#include <map>
#include <vector>

namespace pessoa::protocol {

class reconnect_waits {
public:
  // Failures of a node that are at most this far apart form a series. After a longer time the clients' pause is short again.
  static constexpr duration series_gap_max = std::chrono::seconds{40};
  // Failures that are seen closer together count as one: a node that catches up applies old records in quick succession.
  static constexpr duration series_gap_min = std::chrono::milliseconds{500};
  // From the second failure of a series, and from each later one. There is no wait after the first.
  static constexpr duration second_wait = std::chrono::seconds{3}, later_wait = std::chrono::seconds{10};

  // After each change of the image. A node has failed if it was up, and is now fenced or has started again. An orderly stop is
  // no failure, because clients have left the node by then.
  void look(const metadata_image& image, instant now);

  // The node whose wait ends first comes first.
  [[nodiscard]] std::vector<node_id> waiting(instant now) const;

private:
  struct entry {
    incarnation life;
    bool up = false;
    size_t failures = 0; // of the last series
    instant failed_at{}, wait_end{};

    void note_failure(instant now);
  };

  std::map<node_id, entry> nodes_;
};

} // namespace pessoa::protocol
