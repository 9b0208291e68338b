// Copies the committed offsets of the source's consumer groups, in the partitions that are being copied.
#pragma once

#include "services/mirror/group_offsets.hpp"
#include "services/mirror/mirror_context.hpp"
#include "services/mirror/offset_gate.hpp"

namespace pessoa::mirror {

// A group that has offsets in the copies, or has failed.
struct group_outcome {
  std::string name;
  std::optional<client::error> problem = {};
  std::vector<source_offset> offsets = {};
  bool is_unstable = false; // it has an offset in an open transaction
  bool runs_at_source = false;
  bool runs_here = false; // so it is left alone
  bool is_ahead = false;  // of the source, in some partition, where it stays
};

struct group_pass {
  std::vector<group_outcome> groups;
  std::vector<std::string> notes;        // groups that are left alone, and why
  std::optional<std::string> stall = {}; // why no group has got newer offsets for a long time
};

inline constexpr const char* new_queue_advice =
    "a queue that is created here delivers the finished jobs again, unless 'pessoa queue seek' moves it";

[[nodiscard]] std::string group_named(const std::string& name);

class group_copier {
public:
  explicit group_copier(mirror_context& mirror) : mirror_(mirror) {}

  // The last pass renews equal offsets, and copies none that an open transaction may replace. The others
  // copy only offsets whose results are in the copies.
  client::result<group_pass> copy(bool is_last);

private:
  struct copied_range {
    int64_t start = 0, end = 0;
  };
  using copied_ranges = std::map<client::topic_partition, copied_range>;
  using present_topics = std::map<std::string, client::topic_info>;
  struct known_group {
    group_offsets offsets;
    std::chrono::steady_clock::time_point copied_at;
  };

  copied_ranges verified_ranges(const source_metadata& source);
  offsets_by_partition awaited_ends(const source_metadata& source, const present_topics& present);
  void advance_gate(source_moment now, group_pass& out);
  void take_offsets(const source_group_offsets& source, const copied_ranges& ranges, bool is_last,
                    group_outcome& group) const;
  client::result<void> write_group(group_outcome& group, bool renews);

  mirror_context& mirror_;
  offset_gate gate_;
  std::map<std::string, known_group> groups_; // also deleted ones, which may return with lower offsets
};

} // namespace pessoa::mirror
