// Which quota applies to a caller, and how long a caller that has exceeded it must pause.
#pragma once

#include "protocol/access/access_state.hpp"
#include "schema/seams/clock.hpp"

namespace pessoa::protocol {

struct applied_quota {
  quota_key bucket; // with the caller's own names: all callers with an equal one share the rate
  double rate = 0;
};

// By Kafka's precedence: a user's quotas, then the default user's, then those of client ids alone. Within each, the client id's comes
// before the default one's, and that before one without a client id.
std::optional<applied_quota> quota_for(const access_state& state, quota_kind kind, const std::string& user,
                                       const std::string& client_id);

// It starts full, and may go into debt.
class token_bucket {
public:
  // Returns the time until the debt is paid.
  duration charge(double amount, const applied_quota& quota, instant now);
  [[nodiscard]] bool is_full(instant now) const { return now >= full_at_; }

private:
  double used_ = 0;
  instant charged_at_{}, full_at_{};
};

} // namespace pessoa::protocol
