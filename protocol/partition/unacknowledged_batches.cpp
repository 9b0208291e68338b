#include "protocol/partition/unacknowledged_batches.hpp"

#include "protocol/partition/producer_rules.hpp"

#include <algorithm>

namespace pessoa::protocol {

unacknowledged_batches::ticket unacknowledged_batches::sent(std::string_view topic, int32_t partition,
                                                            const batch_header& header) {
  if (!header.idempotent() || header.base_sequence < 0) return {};
  if (last_.size() >= prune_at_) {
    // A partition that has moved away leaves an entry behind.
    std::erase_if(last_, [](const auto& entry) { return entry.second.refused; });
    prune_at_ = std::max(entries_max, 2 * last_.size());
  }
  const stream_key stream{std::hash<std::string_view>{}(topic), partition, header.producer};
  const auto [entry, is_new] = last_.try_emplace(stream);
  auto& last = entry->second;
  const bool follows = !is_new && last.epoch == header.pepoch && last.next_sequence == header.base_sequence;
  last = {++sent_, header.pepoch, sequence_after(header.last_sequence())};
  return {stream, sent_, follows};
}

void unacknowledged_batches::stored(const ticket& batch) {
  const auto entry = last_.find(batch.stream);
  if (entry != last_.end() && entry->second.number == batch.number) last_.erase(entry);
}

error unacknowledged_batches::refused(const ticket& batch, error why) {
  if (const auto entry = last_.find(batch.stream);
      entry != last_.end() && entry->second.number == batch.number) {
    // The client is going to resend this batch, or perhaps one before it.
    const bool is_final =
        why.category() == error_category::request || why.category() == error_category::fatal;
    if (!is_final || batch.follows_unacknowledged)
      entry->second.refused = true;
    else
      last_.erase(entry);
  }
  if (batch.follows_unacknowledged && why.code == ec::out_of_order_sequence)
    return {ec::overloaded, "an earlier batch of this producer was not stored and must be resent first"};
  return why;
}

} // namespace pessoa::protocol
