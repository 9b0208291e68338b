#include "protocol/queue/record_selection.hpp"

#include "schema/probes.hpp"

#include <algorithm>
#include <unordered_set>

namespace pessoa::protocol {

namespace {

void note_key(open_record& record, const indexed_batch::entry* stored) {
  using key_state = open_record::key_state;
  record.key = stored == nullptr ? key_state::lost : stored->key ? key_state::hashed : key_state::none;
  if (record.key == key_state::hashed) record.key_hash = std::hash<std::string_view>{}(as_text(*stored->key));
}

bool is_due_for_delivery(const open_record& record) {
  return record.status.state == delivery_state::ready && record.due == instant::min() && !record.is_done;
}

size_t open_records_limit(const queue_config& config, const queue_memory& memory) {
  const auto open_max = static_cast<size_t>(config.open_max);
  return memory.records->is_full() ? std::min(open_max, open_records_guaranteed) : open_max;
}

class record_selector {
public:
  record_selector(open_records& records, batch_cache& cache, const queue_config& config,
                  const queue_memory& memory, const selection_request& asked)
      : records_(records), open_(records.all()), cache_(cache), config_(config), memory_(memory),
        asked_(asked) {}

  result<record_selection> run() {
    PESSOA_TRY(bool goes_on, read_keys());
    while (goes_on && out_.offsets.size() < asked_.limits.records) {
      PESSOA_TRY(goes_on, next_ < open_.size() ? consider_next() : admit_more());
    }
    out_.has_more = out_.has_more || goes_on;
    finish_cut();
    return std::move(out_);
  }

private:
  // Each of these steps returns whether the selection goes on.

  // The order needs the keys of all open records. A held one whose key is lost may have any.
  result<bool> read_keys() {
    if (!config_.orders_by_key) return true;
    for (auto& record : open_) {
      if (record.key == open_record::key_state::unread) {
        auto* range = find(record.at);
        if (range == nullptr || !may_index(*range)) return false;
        PESSOA_TRY(const auto* stored, range->find(record.at, *memory_.indexes));
        note_key(record, stored);
      }
      if (record.status.state != delivery_state::held) continue;
      if (record.key == open_record::key_state::lost) return false;
      if (record.key == open_record::key_state::hashed) busy_keys_.insert(record.key_hash);
    }
    return true;
  }

  result<bool> admit_more() {
    const auto limit = open_records_limit(config_, memory_);
    const auto count = open_.size() - expired_;
    if (count >= limit) {
      out_.lacks_memory = std::cmp_less(limit, config_.open_max);
      return false;
    }
    auto* range = find(records_.end());
    if (range == nullptr) return false;
    auto room = std::min(limit - count, asked_.limits.records - out_.offsets.size());
    if (records_.timing()) return admit_timed(*range, room);
    if (range->is_dense() && !config_.orders_by_key) {
      for (; room > 0 && records_.end() < range->end; --room)
        records_.admit(records_.end());
    } else if (!range->is_empty()) {
      if (!may_index(*range)) return false;
      PESSOA_TRY(const auto* index, range->index(*memory_.indexes));
      auto entry = index->lower_bound(records_.end());
      for (; room > 0 && entry != index->entries().end(); --room, ++entry)
        note_key(records_.admit(entry->at), &*entry);
    }
    if (room > 0) records_.move_end(range->end);
    return true;
  }

  // A job that is deferred must be in the index before the cursor can pass its time.
  result<bool> admit_timed(cached_range& range, size_t room) {
    const auto end = std::min(range.end, asked_.indexed_end);
    out_.lacks_index = end <= records_.end();
    if (out_.lacks_index) return false;
    if (!range.is_empty()) {
      if (!may_index(range)) return false;
      PESSOA_TRY(const auto* index, range.index(*memory_.indexes));
      for (auto entry = index->lower_bound(records_.end());
           entry != index->entries().end() && entry->at < end; ++entry) {
        if (room == 0) return true;
        auto* record = records_.admit_or_defer(entry->at, entry->due);
        if (record == nullptr) continue;
        note_key(*record, &*entry);
        --room;
      }
    }
    records_.move_end(end);
    return true;
  }

  // The clock may have gone back since the record was opened, or be another node's.
  [[nodiscard]] bool is_early(const open_record& record) const {
    return records_.timing() && record.not_before > asked_.wall;
  }

  bool hold_back(open_record& record) {
    constexpr int64_t look_ms = 1000; // the clock may also jump ahead
    PESSOA_PROBE("open_job_held_back");
    records_.delay(
        record, asked_.now + std::chrono::milliseconds{std::min(record.not_before - asked_.wall, look_ms)});
    return skip();
  }

  result<bool> consider_next() {
    auto& record = open_[next_];
    const bool waits_for_key = config_.orders_by_key && record.key == open_record::key_state::hashed
                               && !busy_keys_.insert(record.key_hash).second;
    if (waits_for_key || !is_due_for_delivery(record)) return skip();
    if (record.status.suspect && !may_take_suspect()) {
      out_.has_more = true;
      return skip();
    }
    auto* range = find(record.at);
    if (range == nullptr) return false;
    if (is_whole_batch(*range)) {
      if (fits(range->stored().size())) return take_whole(*range);
      if (!is_empty()) return stop_at_limit();
    }
    if (!may_index(*range)) return false;
    PESSOA_TRY(const auto* stored, range->find(record.at, *memory_.indexes));
    if (stored != nullptr) record.not_before = stored->due;
    if (stored != nullptr) return is_early(record) ? hold_back(record) : take_one(*range, *stored);
    // Its key is free again.
    if (record.key == open_record::key_state::hashed) busy_keys_.erase(record.key_hash);
    records_.expire(record);
    ++expired_;
    return skip();
  }

  bool skip() {
    ++next_;
    return true;
  }

  bool stop_at_limit() {
    out_.has_more = true;
    return false;
  }

  bool take_whole(const cached_range& range) {
    finish_cut();
    for (auto at = range.begin; at < range.end; ++at)
      out_.offsets.push_back(at);
    out_.batches.insert(out_.batches.end(), range.stored().view().begin(), range.stored().view().end());
    bytes_ += range.stored().size();
    next_ += range.record_count();
    return true;
  }

  bool take_one(cached_range& range, const indexed_batch::entry& stored) {
    const auto size = stored.encoded.size() + (&range == cut_from_ ? 0 : batch_header_size);
    if (!fits(size) && !is_empty()) return stop_at_limit();
    if (&range != cut_from_) {
      finish_cut();
      cut_from_ = &range;
      cut_begin_ = out_.offsets.size();
    }
    out_.offsets.push_back(stored.at);
    bytes_ += size;
    out_.is_suspect = open_[next_++].status.suspect;
    return out_.is_suspect ? stop_at_limit() : true;
  }

  void finish_cut() {
    if (cut_from_ == nullptr) return;
    PESSOA_PROBE("queue_batch_cut");
    const auto* index = std::exchange(cut_from_, nullptr)->index(*memory_.indexes).value();
    index->cut(std::span{out_.offsets}.subspan(cut_begin_), out_.batches);
  }

  // Whether the next records are all those of this batch, and may go together.
  [[nodiscard]] bool is_whole_batch(const cached_range& range) const {
    const auto count = range.record_count();
    if (config_.orders_by_key || !range.is_dense() || count > open_.size() - next_
        || count > asked_.limits.records - out_.offsets.size())
      return false;
    const auto records = std::span{open_}.subspan(next_, count);
    return records.front().at == range.begin && records.back().at == range.end - 1
           && std::ranges::all_of(records, [this](const open_record& record) {
                return is_due_for_delivery(record) && !record.status.suspect && !is_early(record);
              });
  }

  bool may_take_suspect() {
    if (!is_empty()) return false;
    if (!may_take_suspect_) may_take_suspect_ = asked_.may_take_suspect();
    return *may_take_suspect_;
  }

  bool may_index(const cached_range& range) {
    out_.lacks_memory = !range.may_index(*memory_.indexes);
    return !out_.lacks_memory;
  }

  cached_range* find(offset at) {
    auto* out = cache_.find(at);
    if (out == nullptr) out_.unread = at;
    return out;
  }

  [[nodiscard]] bool is_empty() const { return asked_.is_first && out_.offsets.empty(); }
  [[nodiscard]] bool fits(size_t bytes) const { return bytes_ + bytes <= asked_.limits.bytes; }

  open_records& records_;
  std::vector<open_record>& open_;
  batch_cache& cache_;
  const queue_config& config_;
  const queue_memory& memory_;
  const selection_request& asked_;

  record_selection out_;
  size_t next_ = 0, expired_ = 0; // of `open_`
  size_t bytes_ = 0;
  std::unordered_set<uint64_t> busy_keys_;
  std::optional<bool> may_take_suspect_;
  cached_range* cut_from_ = nullptr; // the offsets from `cut_begin_` on are not in the batches yet
  size_t cut_begin_ = 0;
};

} // namespace

size_t room_for_records(const open_records& records, const queue_config& config, const queue_memory& memory) {
  const auto limit = open_records_limit(config, memory);
  return limit - std::min(limit, records.all().size());
}

result<record_selection> select_records(open_records& records, batch_cache& cache, const queue_config& config,
                                        const queue_memory& memory, const selection_request& asked) {
  auto out = record_selector{records, cache, config, memory, asked}.run();
  records.sweep();
  return out;
}

} // namespace pessoa::protocol
