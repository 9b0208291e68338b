// The last write of a source's task to each partition. It is stored with the positions, because they hold only while the
// partitions have those records.
#pragma once

#include "client/worker/write_receipt.hpp"
#include "services/connect/runtime/cut_writer.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

namespace pessoa::connect {

class output_watch {
public:
  output_watch(context& shared, int32_t task) : context_(shared), task_(task) {}

  struct loss {
    client::topic_partition at;
    int64_t offset = -1; // of the last write
    [[nodiscard]] std::string describe() const;
  };

  // Takes the stored writes, except those to topics that are gone or have another id now.
  routine<void> load(const stored_state& stored);
  // For a record that is about to be written. `id`: of the topic.
  client::delivery_callback track(const std::string& topic, const std::string& id);
  // At most one for each topic. It asks about a partition once, and again after each change of its leader epoch.
  // Requires: all tracked records are answered.
  routine<std::vector<loss>> find_losses();
  void forget(const std::string& topic);
  // Adds the records for the state topic that the open transaction must include. Requires: find_losses() has found none.
  // `cuts` learns the writes.
  void add_records(std::vector<client::record>& to, cut_writer& cuts);

private:
  // The writes of the open transaction. The client's loop adds them.
  struct deliveries {
    struct range {
      int64_t first = -1;
      client::write_receipt last;
    };
    std::string topic;
    std::mutex mutex;
    std::map<int32_t, range> ranges; // by partition
  };
  struct watched {
    last_writes committed;
    std::map<int32_t, int32_t> checked_epochs; // by partition: its leader had the last write
    std::shared_ptr<deliveries> open;
    bool is_changed = false;
  };
  using epochs = std::map<client::topic_partition, int32_t>;

  pending<epochs> find_epochs();
  routine<bool> is_lost(watched& topic, client::topic_partition at, int32_t epoch);

  context& context_;
  int32_t task_;
  std::map<std::string, watched> topics_;
};

} // namespace pessoa::connect
