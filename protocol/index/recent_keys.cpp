#include "protocol/index/recent_keys.hpp"

namespace pessoa::protocol {

offset recent_keys::needed_position(uint64_t hash, offset log_end) {
  if (!complete_from_) complete_from_ = log_end;
  const auto found = ends_.find(hash);
  return found != ends_.end() ? found->second : *complete_from_;
}

void recent_keys::appended(std::span<const uint64_t> hashes, offset end) {
  if (order_.size() + hashes.size() > hashes_max) clear();
  if (!complete_from_) return;
  for (const auto hash : hashes) {
    ends_[hash] = end;
    order_.emplace_back(end, hash);
  }
}

void recent_keys::indexed(offset position) {
  for (; !order_.empty() && order_.front().first <= position; order_.pop_front()) {
    const auto [end, hash] = order_.front();
    complete_from_ = end;
    if (const auto found = ends_.find(hash); found != ends_.end() && found->second == end) ends_.erase(found);
  }
}

void recent_keys::clear() { *this = {}; }

} // namespace pessoa::protocol
