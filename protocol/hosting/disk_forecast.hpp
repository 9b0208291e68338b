// Foresees when the topics will have filled a node's disk. docs/internals/protocols/replication.md
//
// It goes by the sizes of the logs, since other programs change the free space. Growth counts if it was steady over some
// span that ends now, and is continued for only a few times that span. So neither a short life nor one bulk load
// makes a forecast, unless it has taken much of the room.
#pragma once

#include "protocol/hosting/room_watch.hpp"
#include "schema/topic_config.hpp"

#include <map>
#include <optional>
#include <string>
#include <vector>

namespace pessoa::protocol {

// A topic's replicas on this node.
struct topic_usage {
  std::string name;
  topic_config settings = {};
  uint64_t bytes = 0;
  uint64_t replicas = 0;
  bool is_arriving = false;  // one of them is being copied here, which is no growth
  bool is_evicted = false;   // a bucket takes its records when the disk is short
  bool is_restoring = false; // or is a mirror; its settings follow its source
};
using disk_usage = std::map<topic_id, topic_usage>;

// The bytes that clients may still write.
[[nodiscard]] uint64_t room_on(const disk_space& space);

struct disk_outlook {
  duration full_in{0};
  std::map<topic_id, double> growth = {}; // bytes a second, of the topics that grow
};

class disk_forecast {
public:
  // Requires: `now` does not go back.
  void note(const disk_usage& usage, instant now);
  // `usage` is the one that was noted last. None: the disk is full, or does not fill as far as can be foreseen.
  [[nodiscard]] std::optional<disk_outlook> predict(const disk_usage& usage, const disk_space& space) const;

private:
  // Bytes since the first sample, less those that were removed.
  struct sample {
    instant at;
    int64_t grown = 0;
    std::vector<std::pair<topic_id, int64_t>> grown_by_topic = {}; // by id, without zeros

    [[nodiscard]] int64_t grown_in(const topic_id& topic) const;
  };

  void thin_out();
  // Bytes a second, from this sample on.
  [[nodiscard]] double steady_rate(size_t first) const;
  [[nodiscard]] std::optional<disk_outlook> continue_from(size_t first, const disk_usage& usage,
                                                          double room) const;

  std::vector<sample> samples_; // the older, the further apart
  std::map<topic_id, uint64_t> sizes_;
};

} // namespace pessoa::protocol
