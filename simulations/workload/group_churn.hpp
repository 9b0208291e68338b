// The members of one consumer group: processes that join, leave, are killed and come back, until the group is left in peace. Then
// it has to settle, and to commit all there is, in bounded time.
#pragma once

#include "simulations/workload/group_kafka_member.hpp"
#include "simulations/workload/group_member.hpp"

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace pessoa::sim {

struct group_churn_options {
  std::string group = "g";
  std::vector<std::string> topics;
  int32_t members = 0, kafka_members = 0;
  int32_t newer_members = 0;  // of Kafka's newer protocol
  int32_t static_members = 0; // of Kafka's classic one, whose place the next process takes
  int32_t stale_committers =
      0;                // of Kafka's classic one, which also commit for partitions that have moved away
  int32_t watchers = 0; // ask how far the group has come, and are no members
  world_time change_mean = 6 * second; // between two changes of one member
};

class group_churn {
public:
  static constexpr const char* settles = "the_group_settles";
  static constexpr const char* settles_about = "once members stop changing, every partition is read on, and "
                                               "all that was read is committed, in bounded time";
  using settings_of = std::function<std::map<std::string, std::string>(const std::string& name)>;

  group_churn(world& of, history& past, settings_of settings, group_churn_options options);
  ~group_churn() { end(); }
  group_churn(const group_churn&) = delete;
  group_churn& operator=(const group_churn&) = delete;

  void start();
  // Members no longer join or leave, and there are some.
  void settle();
  // The records that the group has not committed, in words; nullopt: nothing is left. After settle().
  [[nodiscard]] std::optional<std::string> open() const { return group_.behind(options_.topics); }
  [[nodiscard]] bool has_committed() const {
    return std::ranges::any_of(history_.places(),
                               [this](const place& at) { return group_.acknowledged_end(at) > 0; });
  }
  void end(); // all have gone
  // Compares what the cluster says that is committed with what members were told. `done` once.
  void look(client_process& in, std::function<void()> done);

private:
  enum class kind : uint8_t { native, classic, fixed, stale_committer, newer, watcher };
  struct slot {
    std::string name;
    kind of = kind::native;
    machine* on = nullptr;
    uint64_t lives = 0; // a later process may have the address of an earlier one
    bool leaves = false;
    std::unique_ptr<program> process; // null: it does not run
    std::unique_ptr<group_member> member;
    std::unique_ptr<group_kafka_member> kafka_member;
  };

  void add_slots(const std::string& name, kind of, int32_t count);
  void live(slot& in);
  void live_natively(slot& in);
  void live_in_kafka(slot& in);
  void bury(slot& of);
  void change(slot& of);
  void replace(slot& of);
  void change_later(slot& of);
  void await(size_t known, world_time since);
  random_source& random() { return world_.random().workload; }

  world& world_;
  history& history_;
  settings_of settings_;
  const group_churn_options options_;
  group_history group_;
  std::vector<std::unique_ptr<slot>> slots_;
  std::vector<std::unique_ptr<slot>> watchers_;
  std::vector<std::unique_ptr<slot>> replaced_; // static members that do not know it yet
  bool cooperative_ = false;                    // Kafka's members rebalance so
  bool settled_ = false, ended_ = false;
  std::string last_error_; // of the last look
};

} // namespace pessoa::sim
