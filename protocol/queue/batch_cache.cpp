#include "protocol/queue/batch_cache.hpp"

namespace pessoa::protocol {

result<const indexed_batch*> cached_range::index(memory_account& memory) {
  if (!index_) {
    PESSOA_TRY(index_, indexed_batch::open(stored_));
    index_charge_ = memory.charge(index_->memory_bytes());
  }
  return &*index_;
}

result<const indexed_batch::entry*> cached_range::find(offset at, memory_account& memory) {
  const indexed_batch::entry* none = nullptr;
  if (is_empty()) return none;
  PESSOA_TRY(const auto* records, index(memory));
  const auto found = records->lower_bound(at);
  return found != records->entries().end() && found->at == at ? &*found : none;
}

result<void> batch_cache::add(offset from, const bytes& batches, const std::shared_ptr<void>& charge) {
  for (size_t position = 0; position < batches.size();) {
    PESSOA_TRY(const auto header, parse_batch_header(batches.view().subspan(position)));
    if (header.size() > batches.size() - position || header.next_offset() <= from)
      return error{ec::corrupt_message, "a batch does not fit the read that has returned it"};
    if (header.base_offset > from) replace(from, header.base_offset); // a read skips leading gaps
    auto& range = replace(header.base_offset, header.next_offset());
    if (!header.control() && header.record_count > 0) {
      range.stored_ = batches.slice(position, header.size());
      range.count_ = header.record_count;
      range.is_compressed_ = header.codec() != compression::none;
      range.stored_charge_ = charge;
    }
    from = header.next_offset();
    position += header.size();
  }
  return {};
}

// Compaction joins batches, so a later read may have other bounds.
cached_range& batch_cache::replace(offset begin, offset end) {
  auto next = ranges_.upper_bound(begin);
  while (next != ranges_.end() && next->second.begin < end)
    next = ranges_.erase(next);
  auto& out = ranges_.emplace_hint(next, end, cached_range{})->second;
  out.begin = begin;
  out.end = end;
  return out;
}

cached_range* batch_cache::find(offset at) {
  const auto found = ranges_.upper_bound(at);
  return found != ranges_.end() && found->second.begin <= at ? &found->second : nullptr;
}

void batch_cache::keep_only(const std::function<bool(const cached_range&)>& is_needed) {
  std::erase_if(ranges_, [&](const auto& entry) { return !is_needed(entry.second); });
}

} // namespace pessoa::protocol
