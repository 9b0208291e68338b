// A client that keeps a copy of a compacted topic, as a sink does: it reads for a while, stores its position and its mark, and
// stays away, sometimes for longer than tombstones are kept. It begins again when it is told that it has missed deletions.
// With a group, it also commits its position, and must then miss none.
#pragma once

#include "client/rpc/consumer_engine.hpp"
#include "simulations/world/client_process.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace pessoa::sim {

class table_reader {
public:
  static constexpr const char* check = "missed_deletions_are_told";
  static constexpr const char* about = "a reader that passes the last deletion of a key gets its tombstone, "
                                       "or is told that it has missed deletions";

  static constexpr const char* group_check = "tombstones_wait_for_groups";
  static constexpr const char* group_about =
      "a topic without a delete.retention.ms of its own keeps each tombstone that a group has not passed";

  // The offset of the acknowledged deletion after which a key is never written again, if it has one.
  using deletion_finder = std::function<std::optional<int64_t>(const std::string& key)>;

  table_reader(client_process& in, std::string topic, deletion_finder find_deletion, std::string group = {});

  // All inside the loop of the process. `joined_group`: the group has an offset in each partition.
  void join_group(int32_t partitions, const std::function<void()>& joined_group);
  void start();
  void end();
  // The first broken promise. It counts only if the log has lost no acknowledged record.
  [[nodiscard]] const std::optional<std::string>& violation() const { return violation_; }
  [[nodiscard]] const std::optional<std::string>& group_violation() const { return group_violation_; }

private:
  struct copy {
    int64_t position = -1;
    int32_t epoch = -1;
    std::string metadata = {};
    std::map<std::string, int64_t> keys = {}; // the offset of each value
  };

  void open(const client::known_topic& topic);
  void read(int64_t looks_left);
  // False: the copy must begin again.
  bool advance(const client::topic_partition& at, copy& kept);
  void compare(const client::topic_partition& at, const copy& kept);
  void commit();
  void stay_away();
  void close();

  client_process& process_;
  std::string topic_;
  deletion_finder find_deletion_;
  std::shared_ptr<client::consumer_engine> consumer_;
  std::map<client::topic_partition, copy> copies_;
  std::string group_; // empty: it has none, or has begun again below that group's offsets
  std::optional<std::string> violation_, group_violation_;
  bool ended_ = false;
};

} // namespace pessoa::sim
