// The audit line of a change that may have been made: its caller has left before the answer, or the answer was lost.
#pragma once

#include "api/security_services.hpp"

#include <kj/async.h>

namespace pessoa::api {

// Writes the line when it ends, unless it was settled. `auditor` may be null.
class doubtful_change {
public:
  doubtful_change(security_services* auditor, caller who, std::string action)
      : auditor_(auditor), who_(std::move(who)), event_{"change", audit_event::verdict::allowed,
                                                        std::move(action), "", "the outcome is unknown"} {}
  doubtful_change(const doubtful_change&) = delete;
  doubtful_change& operator=(const doubtful_change&) = delete;
  ~doubtful_change() {
    if (auditor_ != nullptr) auditor_->audit(who_, event_);
  }

  void settle() { auditor_ = nullptr; }

private:
  security_services* auditor_;
  caller who_;
  audit_event event_;
};

template <class T>
kj::Promise<result<T>> audited_if_in_doubt(security_services* auditor, const caller& who, std::string action,
                                           kj::Promise<result<T>> done) {
  return done.then(
      [change = std::make_shared<doubtful_change>(auditor, who, std::move(action))](result<T> outcome) {
        if (outcome || (outcome.error().code != ec::unknown_result && outcome.error().code != ec::timed_out))
          change->settle();
        return outcome;
      });
}

} // namespace pessoa::api
