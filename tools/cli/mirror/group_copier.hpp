// Copies the committed offsets of the source's consumer groups, in the partitions that are being copied.
#pragma once

#include "tools/cli/mirror/group_offsets.hpp"
#include "tools/cli/mirror/mirror_context.hpp"

namespace pessoa::cli {

struct group_pass {
  size_t copied = 0;                 // groups that have offsets in the copies
  std::vector<std::string> problems; // groups that have failed, and why
  std::vector<std::string> unstable; // groups with an offset in an open transaction
  std::vector<std::string> notes;    // groups that are left alone, and why
};

class group_copier {
public:
  explicit group_copier(mirror_context& mirror) : mirror_(mirror) {}

  // `renews`: as in group_offsets::plan().
  client::result<group_pass> copy(bool renews);

private:
  using copied_ends = std::map<client::topic_partition, int64_t>;

  client::result<copied_ends> verified_ends();
  client::result<void> copy_group(const std::string& name, const source_group_offsets& source,
                                  const copied_ends& ends, bool renews, group_pass& out);

  mirror_context& mirror_;
  std::map<std::string, group_offsets> groups_;
};

} // namespace pessoa::cli
