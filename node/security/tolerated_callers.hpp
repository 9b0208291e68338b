// The callers that a permissive node has served most recently although an enforcing one would refuse them. For any thread.
#pragma once

#include "api/access.hpp"
#include "schema/access/security_status.hpp"

#include <algorithm>
#include <mutex>
#include <optional>

namespace pessoa::node {

class tolerated_callers {
public:
  void note(const api::caller& who, const std::string& reason, instant now) {
    const key seen{who.principal.substr(0, name_bytes_max), std::string{api::host_of(who)}, who.listener,
                   who.client_id.substr(0, name_bytes_max), reason};
    const std::lock_guard lock{mutex_};
    newest_ = last_seen_[seen] = now;
    if (last_seen_.size() > callers_max)
      last_seen_.erase(
          std::ranges::min_element(last_seen_, {}, [](const auto& each) { return each.second; }));
  }

  std::vector<tolerated_caller> list(instant now) {
    const std::lock_guard lock{mutex_};
    std::vector<tolerated_caller> out;
    out.reserve(last_seen_.size());
    for (const auto& [seen, at] : last_seen_)
      out.push_back({seen[0], seen[1], seen[2], seen[3], seen[4], (now - at) / std::chrono::milliseconds{1}});
    return out;
  }

  // duration::max() before the first caller.
  duration quiet_for(instant now) {
    const std::lock_guard lock{mutex_};
    return newest_ ? std::max(now - *newest_, duration{0}) : duration::max();
  }

private:
  static constexpr size_t callers_max = 500, name_bytes_max = 256;
  using key = std::array<std::string, 5>; // the texts of a tolerated_caller

  std::mutex mutex_;
  std::map<key, instant> last_seen_;
  std::optional<instant> newest_;
};

} // namespace pessoa::node
