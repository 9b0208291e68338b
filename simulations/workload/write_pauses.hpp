// How long writers had to wait for a partition.
//
// A pause is a time in which a record was waiting and its partition acknowledged nothing. A partition that is merely
// idle has none. The partition of a record that failed is unknown, so it counts as waiting for all of its topic.
#pragma once

#include "simulations/world/timeline.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <string>

namespace pessoa::sim {

struct write_pause {
  world_time length = 0;
  world_time end = 0;
  std::string partition = {}; // "t1/0"
};

class write_pauses {
public:
  void failed(const std::string& topic, world_time sent) { topics_[topic].failed.insert(sent); }

  // Returns the pause that this acknowledgement ends.
  write_pause acknowledged(const std::string& topic, int32_t partition, world_time sent, world_time now) {
    auto& known = topics_[topic];
    auto& last = known.last_ack[partition];
    auto pause =
        note(topic, partition, std::min(std::max(sent, last), known.first_failed_after(last, now)), now);
    last = now;
    return pause;
  }

  // The writers have finished: a pause that no acknowledgement has ended counts until now.
  void finish(world_time now) {
    for (auto& [topic, known] : topics_)
      for (auto& [partition, last] : known.last_ack)
        note(topic, partition, known.first_failed_after(last, now), now);
  }

  [[nodiscard]] const write_pause& longest() const { return longest_; }

private:
  struct topic_writes {
    std::map<int32_t, world_time> last_ack; // by partition
    std::set<world_time> failed;            // when they were sent

    [[nodiscard]] world_time first_failed_after(world_time time, world_time otherwise) const {
      auto found = failed.upper_bound(time);
      return found == failed.end() ? otherwise : *found;
    }
  };

  write_pause note(const std::string& topic, int32_t partition, world_time begin, world_time end) {
    write_pause pause{end - begin, end, topic + "/" + std::to_string(partition)};
    if (pause.length > longest_.length) longest_ = pause;
    return pause;
  }

  std::map<std::string, topic_writes> topics_;
  write_pause longest_;
};

} // namespace pessoa::sim
