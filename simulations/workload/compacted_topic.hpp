// Clients that use a compacted topic as a table: they set keys to new values and delete some, again and again, while nodes take
// the old ones away.
//
// At the end each key has the value that was acknowledged last, at its offset, and nothing is there that was not written. A
// deletion may be gone, and with it all that it had deleted. Beside those keys it writes rows, which it deletes for good a little
// later: only their tombstones grow old. A table_reader copies the topic meanwhile.
#pragma once

#include "client/rpc/consumer_engine.hpp"
#include "client/rpc/producer_engine.hpp"
#include "simulations/workload/history.hpp"
#include "simulations/workload/slow_worker.hpp"
#include "simulations/workload/table_reader.hpp"
#include "simulations/world/client_process.hpp"

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

namespace pessoa::sim {

// A reader for which compaction has to wait. With a group, the nodes' clocks jump ahead by days, so that tombstones grow old.
enum class awaited_reader : uint8_t { none, group, queue };

struct compacted_topic_options {
  std::string topic;
  int64_t keys = 12;
  world_time pause_mean = 20 * millisecond; // between two changes
  int64_t padding_max = 400;                // bytes of a value
  uint32_t deletions_percent = 10;
  awaited_reader awaits = awaited_reader::none;
  int32_t partitions = 0; // for a group
};

class compacted_topic {
public:
  static constexpr const char* check = "last_values_stay";
  static constexpr const char* about =
      "compaction keeps the last value of every key at its offset, and no value comes back that was deleted";

  compacted_topic(world& of, history& past, compacted_topic_options options)
      : world_(of), history_(past), options_(std::move(options)) {}

  // Writes from now on; inside the loop of `in`, which lives until end().
  void start(client_process& in);
  void stop();
  [[nodiscard]] std::optional<std::string> open_job() const {
    return worker_ ? worker_->open() : std::nullopt;
  }
  [[nodiscard]] size_t open() const { return open_; } // changes without an answer
  // Acknowledged changes, if it has an awaited reader.
  [[nodiscard]] uint64_t awaited_records() const { return awaited_records_; }
  void end(); // before the writer's process goes

  // Reads the topic from its start and compares; `done` once. Inside the loop of `in`, which outlives it.
  void look(client_process& in, std::function<void()> done);

private:
  struct key {
    // By offset, from acknowledgements; nullopt: a deletion.
    std::map<int64_t, std::optional<std::string>> known;
    std::set<std::string> sent, refused; // values
    bool deleted_perhaps = false;        // the result of a deletion is unknown
  };
  struct last_look {
    std::shared_ptr<client::consumer_engine> reader;
    std::map<client::topic_partition, int64_t> ends;
    std::map<std::string, std::map<int64_t, std::optional<std::string>>> seen; // by key
  };

  void start_readers();
  void pass_days();
  void go_on();
  void change_one();
  void replace_row();
  std::string new_value(size_t padding);
  void send(const std::string& name, const std::optional<std::string>& value);
  [[nodiscard]] std::optional<int64_t> find_last_deletion(const std::string& name) const;
  void find_ends(client_process& in, std::shared_ptr<last_look> look, client::known_topic topic,
                 std::function<void()> done);
  void read_on(client_process& in, const std::shared_ptr<last_look>& look, const std::function<void()>& done);
  void compare(const last_look& look);
  void compare(const std::string& name, const key& known,
               const std::map<int64_t, std::optional<std::string>>& seen);
  void fail(const std::string& name, const std::string& what);

  world& world_;
  history& history_;
  const compacted_topic_options options_;
  client_process* writer_ = nullptr;
  std::shared_ptr<client::producer_engine> producer_;
  std::map<std::string, key> keys_;
  std::optional<table_reader> copy_;
  std::optional<slow_worker> worker_;
  uint64_t next_ = 1, changes_ = 0, rows_ = 0, awaited_records_ = 0;
  size_t open_ = 0;
  bool stopped_ = false;
};

} // namespace pessoa::sim
