#include "client/transaction_wait.hpp"

#include "client/consumer_state.hpp"
#include "client/worker/remedy.hpp"
#include "schema/base/joined.hpp"

#include <algorithm>

namespace pessoa::client {

namespace {

constexpr duration check_interval = std::chrono::milliseconds{50}, silent_wait = std::chrono::seconds{1};
// Another thread may be about to end the transaction. If the reader's own has to, waiting would only make it time out.
constexpr duration own_transaction_wait = std::chrono::seconds{3};

std::string describe_held(const omission& held) {
  return joined("holds back offsets ", held.missing.start, " to ", held.missing.end - 1, " of ",
                to_string(held.at));
}

result<void> remove_ended(const consumer& reader, std::vector<omission>& blocked) {
  std::vector<topic_partition> partitions;
  partitions.reserve(blocked.size());
  for (const auto& each : blocked)
    partitions.push_back(each.at);
  PESSOA_TRY(const auto stable, reader.offsets_of(partitions));
  for (size_t i = 0; i < blocked.size(); ++i)
    blocked[i].missing.start = stable[i].end;
  std::erase_if(blocked, [](const omission& each) { return each.missing.start >= each.missing.end; });
  return {};
}

// Only a transaction that has been open during the whole wait can hold the offsets back.
result<void> refuse_own_transaction(const cluster::state& home, const std::vector<omission>& blocked,
                                    instant began) {
  PESSOA_CHECK(home.wait<bool>([blocked, began](engine& core) -> kj::Promise<result<bool>> {
    for (const auto& each : blocked)
      if (core.has_open_transaction(each.at, began))
        return result<bool>{with_remedy(
            ec::invalid_transaction_state, "this program's own open transaction " + describe_held(each),
            "commit or abort it before reading to the end, or read with isolation.level=read_uncommitted")};
    return result<bool>{true};
  }));
  return {};
}

} // namespace

result<void> await_transactions(const consumer& reader, std::vector<omission> blocked,
                                const transaction_wait& wait) {
  const auto& home = *reader.internals()->home;
  const auto began = home.time->now();
  for (bool has_told = false; !blocked.empty();) {
    const auto waited = home.time->now() - began;
    if (wait.is_cancelled && wait.is_cancelled())
      return {ec::shutting_down, "interrupted while an open transaction " + describe_held(blocked.front())};
    if (waited >= own_transaction_wait) PESSOA_CHECK(refuse_own_transaction(home, blocked, began));
    if (wait.patience && waited >= *wait.patience)
      return with_remedy(ec::timed_out, "an open transaction " + describe_held(blocked.front()),
                         "read again when it has ended; 'pessoa txn list --open' shows it");
    if (wait.on_delay && waited >= silent_wait && !std::exchange(has_told, true)) wait.on_delay(blocked);
    home.host->sleep_for(check_interval);
    PESSOA_CHECK(remove_ended(reader, blocked));
  }
  return {};
}

result<std::vector<offset_range>> await_ends(const consumer& reader,
                                             const std::vector<topic_partition>& partitions,
                                             const transaction_wait& wait) {
  PESSOA_TRY(auto logs, reader.internals()->find_readable(partitions));
  if (logs.blocked.empty()) return std::move(logs.ranges);
  PESSOA_CHECK(await_transactions(reader, std::move(logs.blocked), wait));
  // Not the high watermarks from before, which would cut those transactions in two.
  return reader.offsets_of(partitions);
}

} // namespace pessoa::client
