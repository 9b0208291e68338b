// A node's token buckets, which all protocols share, and one connection's view of them.
#pragma once

#include "api/caller.hpp"
#include "protocol/access/quota_rules.hpp"

#include <memory>
#include <mutex>

namespace pessoa::api {

// No caller is paused for longer at a time: clients give a request up after 30 s.
inline constexpr duration quota_pause_max = std::chrono::seconds{25};

// For any thread.
class quota_buckets {
public:
  // Returns the time until the bucket's debt is paid.
  duration charge(const protocol::applied_quota& quota, double amount, instant now);

private:
  std::mutex mutex_;
  std::map<quota_key, protocol::token_bucket> buckets_;
  instant swept_at_{};
};

class quota_meter {
public:
  // Nodes and the holders of the secret have none.
  const std::optional<protocol::applied_quota>&
  quota_of(const std::shared_ptr<const protocol::access_state>& state, const caller& who, quota_kind kind);
  // The caller has another name.
  void forget() { state_ = nullptr; }

private:
  std::shared_ptr<const protocol::access_state> state_;
  std::array<std::optional<protocol::applied_quota>, quota_kinds.size()> applied_;
};

} // namespace pessoa::api
