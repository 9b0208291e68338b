// Replaces and deletes the values of two indexed tables, and searches the nodes' disks for them. One table has a short
// max.compaction.lag.ms. The other has the default, and is compacted on request again and again.
#pragma once

#include "client/rpc/producer_engine.hpp"
#include "schema/records/compaction_progress.hpp"
#include "simulations/world/client_process.hpp"

#include <map>
#include <memory>
#include <optional>
#include <string>

namespace pessoa::sim {

class erasure_client {
public:
  static constexpr const char* bound_check = "erased_in_time";
  static constexpr const char* bound_about =
      "in a whole cluster, a replaced or deleted value leaves every file within max.compaction.lag.ms";
  static constexpr const char* request_check = "erased_on_request";
  static constexpr const char* request_about =
      "when a requested compaction names nothing, no file has a value that was replaced or deleted before";
  static constexpr const char *bounded_topic = "erased.in.time", *requested_topic = "erased.on.request";

  // nullopt: the topic is not one of these.
  static std::optional<std::map<std::string, std::string>> topic_settings(const std::string& name);

  // Requires: the process does not compress, and lives until end().
  explicit erasure_client(client_process& in) : process_(in), world_(in.of()) {}

  void start(); // inside the loop
  // The faults are over, so the bound counts.
  void calm() { whole_since_ = world_.now(); }
  // The tables are idle from now on.
  void stop() { is_stopped_ = true; }
  // nullopt: every replaced value has been searched for.
  [[nodiscard]] std::optional<std::string> open() const;
  [[nodiscard]] uint64_t acknowledged() const { return acknowledged_; }
  void end();

private:
  struct version {
    int32_t partition;
    int64_t offset;
    std::optional<uint64_t> value; // nullopt: a tombstone
  };
  struct table {
    const char* name;
    std::map<std::string, version> newest = {};   // by key
    std::map<uint64_t, world_time> replaced = {}; // values, and since when; until they are known to be gone
  };

  void write_next();
  void note(table& in, const std::string& key, const version& written);
  void delete_records(table& in);
  void watch_bound();
  void request();
  void judge_request(const compaction_progress& progress, world_time began);
  [[nodiscard]] bool is_whole() const;
  // Fails if a node has a value that was replaced by `time`, and otherwise forgets those values.
  void search(table& of, world_time time, const char* check);

  client_process& process_;
  world& world_;
  std::shared_ptr<client::producer_engine> producer_;
  table bounded_{bounded_topic}, requested_{requested_topic};
  std::optional<world_time> whole_since_;
  uint64_t next_value_ = 1, acknowledged_ = 0, unanswered_ = 0;
  bool is_stopped_ = false, has_ended_ = false;
};

} // namespace pessoa::sim
