// The front's quotas for its caller.
#include "api/front.hpp"
#include "schema/base/joined.hpp"
#include "schema/limits.hpp"

#include <algorithm>

namespace pessoa::api {

namespace {

// One read brings what the quota allows in this time.
constexpr double read_seconds = 0.25;

} // namespace

duration front::charge(quota_kind kind, size_t amount) {
  const auto& quota = quotas_.quota_of(routes()->access, who_, kind);
  if (!quota || buckets() == nullptr) return duration{0};
  return std::min(buckets()->charge(*quota, static_cast<double>(amount), time().now()), quota_pause_max);
}

std::optional<double> front::quota_rate(quota_kind kind) {
  const auto& quota = quotas_.quota_of(routes()->access, who_, kind);
  return quota ? std::optional{quota->rate} : std::nullopt;
}

size_t front::read_allowance(size_t bytes, size_t readers) {
  const auto& quota = quotas_.quota_of(routes()->access, who_, quota_kind::consume_bytes);
  if (!quota) return bytes;
  const auto share =
      std::max(quota->rate * read_seconds / static_cast<double>(std::max<size_t>(readers, 1)), 1.0);
  return static_cast<size_t>(std::min(share, static_cast<double>(bytes)));
}

result<void> front::check_quota(quota_kind kind, duration debt_max) {
  const auto& quota = quotas_.quota_of(routes()->access, who_, kind);
  const auto debt = quota && buckets() != nullptr ? buckets()->charge(*quota, 0, time().now()) : duration{0};
  if (!quota || debt <= debt_max) return {};
  return {ec::overloaded, joined("the quota ", to_string(quota->bucket), " is used up for ",
                                 std::chrono::ceil<std::chrono::seconds>(debt - debt_max).count(), " s")};
}

result<void> front::charge_mutations(int64_t partitions) {
  if (partitions <= 0 || partitions > partitions_per_topic_max) return {}; // nothing will change
  PESSOA_CHECK(check_quota(quota_kind::mutations, duration{0}));
  charge(quota_kind::mutations, static_cast<size_t>(partitions));
  return {};
}

} // namespace pessoa::api
