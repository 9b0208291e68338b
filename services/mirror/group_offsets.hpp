// Decides which offsets of one group are written to the destination. Pure.
#pragma once

#include "pessoa/admin.hpp"

namespace pessoa::mirror {

struct source_offset {
  client::group_offset offset;
  int64_t copied = 0; // the end of the partition's copy, or less while results are missing
};

struct offset_changes {
  std::vector<client::group_offset> written;
  std::vector<client::topic_partition> ahead; // the destination's offset is beyond the source's, and stays
};

class group_offsets {
public:
  // With `renews`, equal offsets are written too, so that their retention begins anew.
  offset_changes plan(const std::vector<source_offset>& source,
                      const std::vector<client::group_offset>& present, bool renews);
  // The plan was carried out, or the group has members in the destination.
  void settle();

private:
  struct seen_offset {
    int64_t committed = 0;
    bool went_back = false;
  };
  std::map<client::topic_partition, seen_offset> seen_;
};

} // namespace pessoa::mirror
