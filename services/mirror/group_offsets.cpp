#include "services/mirror/group_offsets.hpp"

namespace pessoa::mirror {

offset_changes group_offsets::plan(const std::vector<source_offset>& source,
                                   const std::vector<client::group_offset>& present, bool renews) {
  std::map<client::topic_partition, const client::group_offset*> stored;
  for (const auto& offset : present)
    stored[offset.at] = &offset;
  offset_changes out;
  for (const auto& [offset, copied] : source) {
    auto& seen = seen_[offset.at];
    seen = {offset.committed, seen.went_back || offset.committed < seen.committed};
    auto wanted = offset;
    wanted.committed = std::min(offset.committed, copied);
    const auto* there = stored[offset.at];
    if (there != nullptr && there->committed > wanted.committed && !seen.went_back) {
      if (there->committed > offset.committed) out.ahead.push_back(offset.at);
    } else if (renews || there == nullptr || there->committed != wanted.committed
               || there->metadata != wanted.metadata) {
      out.written.push_back(std::move(wanted));
    }
  }
  return out;
}

void group_offsets::settle() {
  for (auto& [at, seen] : seen_)
    seen.went_back = false;
}

} // namespace pessoa::mirror
