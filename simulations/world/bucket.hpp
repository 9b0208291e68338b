// The one bucket of a world. It outlives all nodes, each of which reaches it through a store of its own.
//
// A request takes effect at one drawn moment and is answered at a later one. A change that was sent takes effect also if its
// sender dies, and with faults long after it has failed.
#pragma once

#include "schema/seams/object_store.hpp"
#include "schema/seams/random.hpp"
#include "simulations/world/timeline.hpp"
#include "simulations/world/trace.hpp"

#include <map>
#include <memory>
#include <set>

namespace pessoa::sim {

// May change at any moment. The percentages are of the requests.
struct bucket_faults {
  world_time latency_mean = 3 * millisecond; // of each way
  uint32_t error_percent = 0;                // fail soon; half of the changes among them take effect
  uint32_t late_percent = 0;   // are slow, or fail; a change then takes effect up to late_max later
  uint32_t damage_percent = 0; // of reads: a bit is wrong, once for each key
};

struct bucket_change {
  enum class kind : uint8_t { create, overwrite, remove };
  kind is = kind::create;
  std::string key;
  bytes content;
  std::string sender; // its address
};

class sim_bucket {
public:
  static constexpr const char* address = "/bucket"; // as the setting of a node
  static constexpr world_time deadline = 3 * second, late_max = 20 * second;

  // Runs an answer as a step of the process that has asked.
  using runner = std::function<void(std::function<void()>)>;
  struct connection {
    std::unique_ptr<object_store> store;
    std::function<void()> drop; // its process dies: nothing is sent or answered any more
  };

  sim_bucket(timeline& time, trace& tracing, uint64_t seed);

  [[nodiscard]] connection connect(std::string sender, runner run);
  [[nodiscard]] const std::map<std::string, bytes>& objects() const { return objects_; }
  // Sent, and still to take effect.
  [[nodiscard]] size_t changes_under_way() const { return changes_under_way_; }

  [[nodiscard]] bucket_faults& faults() { return faults_; }
  // Until then the machine's requests fail, at once or at their deadline.
  void cut_off(const std::string& sender, world_time until);
  // No further faults. Late changes stay on their way.
  void calm();

  // All may be empty. `applied` hears only of changes with an effect, and whether an object had the key before.
  std::function<void(const bucket_change&)> sent;
  std::function<void(const bucket_change&, bool existed)> applied;
  std::function<void(const char* fault)> struck;

private:
  class client;
  struct fate {
    std::optional<world_time> effect_after; // nullopt: it has none
    world_time answer_after = 0;
    std::optional<ec> failure = {};
  };
  struct outage {
    world_time until = 0;
    bool hangs = false;
  };

  fate draw_fate(const std::string& sender);
  fate draw_late_fate();
  void note_fault(const char* fault) const;
  bool apply(const bucket_change& change);
  result<bytes> read(const std::string& key, uint64_t position, uint64_t size);
  object_listing list(const std::string& prefix, const std::string& after, size_t keys_max);

  timeline& time_;
  trace& trace_;
  seeded_random random_;
  size_t page_keys_max_;
  bucket_faults faults_;
  std::map<std::string, bytes> objects_;
  std::map<std::string, outage> outages_; // by sender
  std::set<std::string> damaged_;         // keys that were read wrongly
  size_t changes_under_way_ = 0;
};

} // namespace pessoa::sim
