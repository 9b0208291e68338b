// The one bucket of a world. It outlives all nodes, each of which reaches it through a store of its own.
//
// A request takes effect at one drawn moment and is answered at a later one. A change that was sent takes effect also if its
// sender dies, and with faults long after it has failed.
//
// An object that is cut short or lost keeps its bytes here, so that checkers know them and it can be put back. Its key stays taken.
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
  // Of the new objects of partitions, whose creation succeeds all the same.
  uint32_t cut_percent = 0;  // are cut short, and put back within harm_max
  uint32_t drop_percent = 0; // are not stored
};

// A node's view of the bucket's address.
enum class bucket_server : uint8_t {
  sound,
  careless, // has the objects, and ignores the condition of a creation
  empty     // a store of the node's own, as after a forgotten mount
};

struct object_harm {
  std::optional<uint64_t> size; // that is left; nullopt: it is lost
  bool was_intact = true;       // false: it was harmed when it was created
};

bool is_key_of_partition(std::string_view key);

struct bucket_change {
  enum class kind : uint8_t { create, overwrite, remove };
  kind is = kind::create;
  std::string key;
  bytes content;
  std::string sender;   // its address
  bool is_late = false; // its sender has had an error, or has died, before the effect
};

class sim_bucket {
public:
  static constexpr const char* address = "/bucket"; // as the setting of a node
  static constexpr world_time deadline = 3 * second, late_max = 20 * second, harm_max = 8 * second;

  // Runs an answer as a step of the process that has asked.
  using runner = std::function<void(std::function<void()>)>;
  struct connection {
    std::unique_ptr<object_store> store;
    std::function<void()> drop; // its process dies: nothing is sent or answered any more
  };

  sim_bucket(timeline& time, trace& tracing, uint64_t seed);

  [[nodiscard]] connection connect(std::string sender, runner run, std::string name = address);
  // As they were written.
  [[nodiscard]] const std::map<std::string, bytes>& objects() const { return objects_; }
  // Sent, and still to take effect.
  [[nodiscard]] size_t changes_under_way() const { return changes_under_way_; }

  [[nodiscard]] bucket_faults& faults() { return faults_; }
  // Until then the machine's requests fail, at once or at their deadline.
  void cut_off(const std::string& sender, world_time until);
  // The machine's next processes find that server, up to that moment.
  void redirect(const std::string& sender, bucket_server to, world_time until);
  // Of the machine's latest process.
  [[nodiscard]] bucket_server server_of(const std::string& sender) const;
  // `size_left`: nullopt loses it. Requires: the object is there, and intact.
  void harm(const std::string& key, std::optional<uint64_t> size_left);
  [[nodiscard]] const std::map<std::string, object_harm>& harmed() const { return harmed_; }
  void put_back(const std::string& key) { harmed_.erase(key); }
  // No further faults, and all objects are put back. Late changes stay on their way.
  void calm();

  // All may be empty. `applied` hears only of changes with an effect, and whether an object had the key before.
  std::function<void(const bucket_change&)> sent;
  std::function<void(const bucket_change&, bool existed)> applied;
  std::function<void(const std::string& sender, const std::string& key)> read_intact;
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

  struct redirection {
    bucket_server to = bucket_server::sound;
    world_time until = 0;
    bool is_taken = false; // a process has started since
  };
  using object_map = std::map<std::string, bytes>;

  fate draw_fate(const std::string& sender);
  fate draw_late_fate();
  void note_fault(const char* fault) const;
  bool apply(const bucket_change& change, bucket_server at);
  void cut_new_object(const std::string& key);
  // Nullopt: it is not there, or lost.
  [[nodiscard]] std::optional<bytes> visible(const object_map& in, const std::string& key) const;
  object_map& objects_at(bucket_server server, const std::string& sender);
  result<bytes> read(const object_map& in, const std::string& sender, const std::string& key,
                     uint64_t position, uint64_t size);
  object_listing list(const object_map& in, const std::string& prefix, const std::string& after,
                      size_t keys_max) const;

  timeline& time_;
  trace& trace_;
  seeded_random random_;
  size_t page_keys_max_;
  bool lists_folders_first_; // "a/b" before "a.c", as SeaweedFS does
  bucket_faults faults_;
  object_map objects_;
  std::map<std::string, object_harm> harmed_;
  std::map<std::string, redirection> redirections_; // by sender
  std::map<std::string, object_map> own_objects_;   // likewise, of empty servers
  std::map<std::string, outage> outages_;           // by sender
  std::set<std::string> damaged_;                   // keys that were read wrongly
  size_t changes_under_way_ = 0;
};

} // namespace pessoa::sim
