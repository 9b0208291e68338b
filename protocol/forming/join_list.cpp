#include "protocol/forming/join_list.hpp"

#include <algorithm>

namespace pessoa::protocol {

join_list::join_list(const std::vector<std::string>& addresses, instant now) {
  for (const auto& address : addresses)
    entries_.push_back({address, now + redial});
}

std::vector<size_t> join_list::take_due(bool misses_a_node, const std::set<std::string>& linked,
                                        instant now) {
  std::vector<size_t> out;
  for (size_t i = 0; i < entries_.size(); ++i) {
    auto& next = entries_[i];
    if (!misses_a_node || linked.contains(next.address)) {
      next.due = std::max(next.due, now + redial); // a broken link gets the first try
    } else if (!next.dialling && now >= next.due) {
      next.dialling = true;
      out.push_back(i);
    }
  }
  return out;
}

void join_list::dialled(size_t index, bool was_known, instant now) {
  entries_.at(index).dialling = false;
  entries_.at(index).due = now + (was_known ? redial_of_known : redial);
}

} // namespace pessoa::protocol
