#include "protocol/access/quota_rules.hpp"

#include <algorithm>

namespace pessoa::protocol {

namespace {

// Topics are created in bursts, and rarely.
constexpr double bytes_burst_seconds = 0.25, mutations_burst_seconds = 10;
constexpr double debt_seconds_max = 1e6;

duration span_of(double seconds) {
  return std::chrono::duration_cast<duration>(
      std::chrono::duration<double>{std::clamp(seconds, 0.0, debt_seconds_max)});
}

} // namespace

std::optional<applied_quota> quota_for(const access_state& state, quota_kind kind, const std::string& user,
                                       const std::string& client_id) {
  using name = std::optional<std::string>;
  for (const auto& by_user : {name{user}, name{""}, name{}})
    for (const auto& by_client : {name{client_id}, name{""}, name{}})
      if (const auto found = state.quotas.find({by_user, by_client, kind}); found != state.quotas.end())
        return applied_quota{{by_user ? name{user} : name{}, by_client ? name{client_id} : name{}, kind},
                             found->second};
  return std::nullopt;
}

duration token_bucket::charge(double amount, const applied_quota& quota, instant now) {
  now = std::max(now, charged_at_); // threads read the clock before their turn
  const auto refilled = std::chrono::duration<double>{now - charged_at_}.count() * quota.rate;
  used_ = std::max(used_ - refilled, 0.0) + amount;
  charged_at_ = now;
  full_at_ = now + span_of(used_ / quota.rate);
  return span_of(
      used_ / quota.rate
      - (quota.bucket.kind == quota_kind::mutations ? mutations_burst_seconds : bytes_burst_seconds));
}

} // namespace pessoa::protocol
