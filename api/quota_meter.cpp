#include "api/quota_meter.hpp"

namespace pessoa::api {

namespace {

constexpr size_t buckets_max = 10'000, metered_name_bytes_max = 256;
constexpr duration bucket_sweep_interval = std::chrono::seconds{1};

} // namespace

// Clients choose their ids, so when there are too many buckets, newcomers share one.
duration quota_buckets::charge(const protocol::applied_quota& quota, double amount, instant now) {
  const std::lock_guard lock{mutex_};
  if (buckets_.size() >= buckets_max && now >= swept_at_ + bucket_sweep_interval) {
    std::erase_if(buckets_, [now](const auto& each) { return each.second.is_full(now); });
    swept_at_ = now;
  }
  const bool has_room = buckets_.size() < buckets_max || buckets_.contains(quota.bucket);
  return (has_room ? buckets_[quota.bucket] : buckets_[{{}, {}, quota.bucket.kind}])
      .charge(amount, quota, now);
}

const std::optional<protocol::applied_quota>&
quota_meter::quota_of(const std::shared_ptr<const protocol::access_state>& state, const caller& who,
                      quota_kind kind) {
  if (state != state_) {
    state_ = state;
    const bool is_exempt = who.login == login_state::secret || who.protocol == client_protocol::relay
                           || who.protocol == client_protocol::internal;
    const auto user = who.principal.substr(who.principal.find(':') + 1, metered_name_bytes_max);
    for (const auto each : quota_kinds)
      applied_.at(static_cast<size_t>(each)) =
          is_exempt ? std::nullopt
                    : quota_for(*state, each, user, who.client_id.substr(0, metered_name_bytes_max));
  }
  return applied_.at(static_cast<size_t>(kind));
}

} // namespace pessoa::api
