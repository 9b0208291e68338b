// Records what the members of one consumer group have processed, committed and been answered, and reports
// contradictions.
//
// Members begin at the start of a partition of which the group knows nothing, and commit only processed records. So each
// record below a committed offset was processed, and the committed offset is a register that rises: what was acknowledged is
// never undone, and every later answer shows it.
#pragma once

#include "simulations/workload/history.hpp"

#include <map>
#include <optional>
#include <set>
#include <string>

namespace pessoa::sim {

class group_history {
public:
  static constexpr const char* nothing_skipped = "nothing_is_skipped";
  static constexpr const char* nothing_skipped_about =
      "every record below an offset that a group has committed was processed by one of its members";
  static constexpr const char* offsets_stay = "committed_offsets_stay";
  static constexpr const char* offsets_stay_about = "the offset that a group has committed is never lost, "
                                                    "does not go back, and is one that a member has sent";

  static constexpr const char* one_reader = "one_owner_a_generation";
  static constexpr const char* one_reader_about = "in a generation of a group a partition has one owner";

  group_history(world& of, const history& past) : world_(of), history_(past) {}

  // The member of that id was told that the partition is its own in that generation.
  void given(const std::string& member, int32_t generation, const place& at);
  [[nodiscard]] bool given_to_another(const std::string& member, int32_t generation, const place& at) const;
  void processed(const place& at, int64_t offset);

  // A commit on its way. `after`: what had been acknowledged when it was sent.
  struct commit {
    std::string by;
    place at;
    int64_t offset = 0, after = 0;
  };
  [[nodiscard]] commit sent(const std::string& by, const place& at, int64_t offset);
  void acknowledged(const commit& what);

  // A member that asks for the committed offset remembers the acknowledged one, and reports the answer; -1:
  // nothing is committed.
  [[nodiscard]] int64_t acknowledged_end(const place& at) const;
  void told(const std::string& who, const place& at, int64_t offset, int64_t after);

  // Where the group has not committed all there is, in words; nullopt: it is at all ends.
  [[nodiscard]] std::optional<std::string> behind(const std::vector<std::string>& topics) const;

private:
  struct partition {
    int64_t whole = 0;       // everything below it was processed
    std::set<int64_t> ahead; // and these
    std::set<int64_t> sent;
    int64_t acknowledged = -1;
    std::map<int32_t, std::string> owners; // by generation
  };
  // Records that the disk has damaged are not checked.
  [[nodiscard]] bool excused(const place& at) const {
    return history_.any_damaged() || history_.is_loose(at.topic);
  }
  void fail(const char* check, const std::string& who, const place& at, const std::string& what);

  world& world_;
  const history& history_;
  std::map<place, partition> partitions_;
};

} // namespace pessoa::sim
