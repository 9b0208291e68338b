#include "api/pending_resends.hpp"

namespace pessoa::api {

namespace {

constexpr size_t resend_partitions_max = 1024, resend_producers_max = 4;

} // namespace

void pending_resends::stored(const partition& at, const batch_header& header) {
  const auto found = refused_.find(at);
  if (found == refused_.end()) return;
  found->second.admitted(header);
  if (found->second.size() == 0) refused_.erase(found);
}

error pending_resends::refused(const partition& at, const batch_header& header, error why, instant now) {
  if (header.base_sequence < 0) return why; // a node that does not lead has not checked the batch
  if (why.retriable() || why.category() == error_category::unknown) {
    // The entry of a partition that has moved away stays until then.
    if (refused_.size() >= resend_partitions_max && !refused_.contains(at)) refused_.clear();
    refused_[at].note(header, ec::overloaded, now, resend_producers_max);
  } else if (const auto found = refused_.find(at);
             why.code == ec::out_of_order_sequence && found != refused_.end()) {
    if (const auto checked = found->second.check(header, now); !checked) return checked.error();
  }
  return why;
}

} // namespace pessoa::api
