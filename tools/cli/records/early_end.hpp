// For commands that are to read to the end of a topic: they wait for open transactions, and fail if they stop before that end.
#pragma once

#include "client/transaction_wait.hpp"
#include "client/worker/remedy.hpp"
#include "services/program/console.hpp"
#include "services/program/interrupt.hpp"
#include "services/reports/open_transactions.hpp"

namespace pessoa::cli {

inline client::error interrupted_before_end() {
  return client::with_remedy(ec::shutting_down, "interrupted before the end, so the output is incomplete",
                             "run the command again");
}

// When compaction has moved the end.
inline void warn_of_later_records(program::console& term, const client::topic_partition& at) {
  term.warn("compaction may have replaced unread records of " + client::to_string(at)
            + ", so records that were written meanwhile follow");
}

// It names the transactions, and ends at a signal. `term` and `signals` outlive it.
inline client::transaction_wait announced_wait(program::console& term, const client::cluster& cluster,
                                               const program::interrupts& signals) {
  return {.is_cancelled = [&signals] { return signals.raised(); },
          .on_delay =
              [&term, cluster](const auto& blocked) {
                term.say(reports::describe_wait(client::admin{cluster}, blocked));
              }};
}

} // namespace pessoa::cli
