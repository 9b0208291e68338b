// Decides when a connection's next request may begin, so that it sees the effects of the earlier ones. Pure.
//
// Kafka serves one request of a connection at a time. Here only open writes keep a request back, and not one of their own
// kind, so pipelined writes share their syncs.
#pragma once

#include "kafka/service.hpp"
#include "schema/base/assert.hpp"

namespace pessoa::kafka {

class request_order {
public:
  [[nodiscard]] bool admits(request_kind kind) const {
    if (kind == request_kind::session_fetch && session_fetches_ > 0) return false;
    return writes_ == 0 || (kind == kind_of_writes_ && kind != request_kind::other_write);
  }

  void begin(request_kind kind) {
    PESSOA_ASSERT(admits(kind));
    if (kind == request_kind::session_fetch) {
      ++session_fetches_;
    } else if (kind != request_kind::read) {
      ++writes_;
      kind_of_writes_ = kind;
    }
  }

  // Its answer is known, and need not be sent yet.
  void end(request_kind kind) {
    if (kind == request_kind::session_fetch)
      --session_fetches_;
    else if (kind != request_kind::read)
      --writes_;
  }

private:
  size_t writes_ = 0, session_fetches_ = 0;
  request_kind kind_of_writes_ = request_kind::other_write;
};

} // namespace pessoa::kafka
