// The part of a partition's index that goes by keys.
#include "persistence/index/index_store.hpp"
#include "persistence/index/partition_index.hpp"
#include "schema/base/joined.hpp"
#include "schema/limits.hpp"
#include "schema/probes.hpp"

namespace pessoa::persistence {

namespace {

constexpr size_t swept_keys_max = 4096; // at a time

// Error: message_too_large.
result<decoded_record> copy_found_record(offset at, const record_finder::found_record& found) {
  const auto& record = found.record;
  if (page_bytes(record) > rpc_part_bytes_max)
    return error{ec::message_too_large, joined("the record at offset ", at, " has more than ",
                                               rpc_part_bytes_max, " bytes: read it with a consumer")};
  const auto copy = [](const std::optional<byte_view>& data) {
    return data ? std::optional{std::string{as_text(*data)}} : std::nullopt;
  };
  decoded_record out{at, found.epoch, record.time, copy(record.key), copy(record.value), {}};
  for (const auto& header : record.headers)
    out.headers.push_back({std::string{header.key}, copy(header.value)});
  return out;
}

bool is_visible_record_of(const std::optional<record_finder::found_record>& found, const std::string& key) {
  return found && !found->is_aborted && found->record.key && as_text(*found->record.key) == key;
}

std::optional<transactional_record> if_undecided(const record_finder::found_record& found, offset at,
                                                 const lookup_context& context) {
  const transactional_record record{found.transaction, at};
  return found.transaction != no_producer && context.undecided.contain(record) ? std::optional{record}
                                                                               : std::nullopt;
}

} // namespace

// -- lookups ---

result<std::optional<decoded_record>>
partition_index::newest_of(const std::string& key, offset start, const lookup_context& context,
                           record_finder& records, std::optional<transactional_record>& awaited) {
  const std::optional<decoded_record> absent;
  const auto prefix = with_number(prefix_of(entry_kind::key), index_hash_of(as_bytes(key)));
  std::optional<transactional_record> passed;
  auto below = source_.position;
  // Mostly the first entry is the answer.
  for (size_t wanted = 1;; wanted = std::min<size_t>(4 * wanted, 1024)) {
    std::vector<offset> offsets;
    const auto collect = [&](std::string_view entry, std::string_view /*flags*/) {
      offsets.push_back(descending_offset_in(entry));
      return offsets.size() < wanted;
    };
    if (below > start)
      PESSOA_CHECK(store_.scan(generation_, prefix, collect, with_number(prefix, descending(below - 1))));
    for (const auto at : offsets) {
      if (at < start) return absent;
      below = at;
      PESSOA_TRY(const auto found, records.find(at));
      // Compaction may have removed it for the record that was passed over, whose transaction has ended since.
      if (!found && passed) {
        awaited = passed;
        return absent;
      }
      if (!is_visible_record_of(found, key)) continue;
      if (const auto undecided = if_undecided(*found, at, context)) {
        passed = undecided;
        if (at >= context.awaited_below) continue;
        awaited = undecided;
        return absent;
      }
      if (!found->record.value) return absent;
      PESSOA_TRY(auto record, copy_found_record(at, *found));
      return std::optional{std::move(record)};
    }
    if (offsets.size() < wanted) return absent;
  }
}

result<index_answer> partition_index::look_up(const indexed_log& log, const find_newest& asked,
                                              const lookup_context& context) {
  PESSOA_TRY(const auto bounds, bounds_of(log));
  record_finder records{log};
  newest_records out;
  size_t bytes = 0;
  for (const auto& key : asked.keys) {
    if (bytes >= fetch_bytes_max) break;
    std::optional<transactional_record> awaited;
    PESSOA_TRY(auto record, newest_of(key, bounds.start, context, records, awaited));
    if (awaited) return index_answer{awaited_transaction{*awaited}};
    if (record) bytes += page_bytes(*record);
    out.records.push_back(std::move(record));
  }
  return index_answer{std::move(out)};
}

result<index_answer> partition_index::look_up(const indexed_log& log, const find_history& asked,
                                              const lookup_context& context) {
  PESSOA_TRY(const auto bounds, bounds_of(log));
  const auto prefix = with_number(prefix_of(entry_kind::key), index_hash_of(as_bytes(asked.key)));
  record_finder records{log};
  key_history out{.next = asked.from};
  size_t bytes = 0;
  auto from = std::max(asked.from, bounds.start);
  for (bool goes_on = true; goes_on;) {
    std::vector<offset> offsets;
    const auto collect = [&](std::string_view entry, std::string_view /*flags*/) {
      offsets.push_back(descending_offset_in(entry));
      return offsets.size() <= asked.records_max;
    };
    PESSOA_CHECK(
        store_.scan_back(generation_, prefix, collect, with_number(prefix, descending(from)) + '\0'));
    goes_on = offsets.size() > asked.records_max;
    for (const auto at : offsets) {
      from = at + 1;
      PESSOA_TRY(const auto found, records.find(at));
      if (!is_visible_record_of(found, asked.key)) continue;
      const auto undecided = if_undecided(*found, at, context);
      if (undecided && at < context.awaited_below) return index_answer{awaited_transaction{*undecided}};
      bytes += page_bytes(found->record);
      out.has_more = !undecided && !out.records.empty()
                     && (out.records.size() >= asked.records_max || bytes > fetch_bytes_max);
      if (undecided || out.has_more) {
        goes_on = false;
        break;
      }
      PESSOA_TRY(out.records.emplace_back(), copy_found_record(at, *found));
      out.next = at + 1;
    }
  }
  // A follower copies what its leader has compacted, so the log's own compacted end says too little.
  PESSOA_TRY(const auto after, bounds_of(log));
  out.may_lack_records = asked.from < after.compacted_end || context.is_compacted;
  return index_answer{std::move(out)};
}

result<index_answer> partition_index::look_up(const indexed_log& log, const find_misplaced& /*asked*/,
                                              const lookup_context& /*context*/) {
  PESSOA_TRY(const auto bounds, bounds_of(log));
  const auto prefix = prefix_of(entry_kind::misplaced);
  record_finder records{log};
  for (auto from = bounds.start;;) {
    std::optional<offset> next;
    const auto take = [&](std::string_view entry, std::string_view /*nothing*/) {
      next = ascending_offset_in(entry);
      return false;
    };
    PESSOA_CHECK(store_.scan(generation_, prefix, take, with_number(prefix, ascending(from))));
    if (!next) return index_answer{misplaced_record{}};
    PESSOA_TRY(const auto found, records.find(*next));
    if (found && !found->is_aborted) return index_answer{misplaced_record{*next}};
    from = *next + 1;
  }
}

// -- sweeping ---

result<bool> partition_index::sweep_misplaced(offset start) {
  table_batch removals;
  size_t count = 0;
  PESSOA_CHECK(store_.scan(
      generation_, prefix_of(entry_kind::misplaced), [&](std::string_view entry, std::string_view value) {
        if (ascending_offset_in(entry) >= start) return false;
        removals.replace(entry, std::nullopt, entry_digest(as_bytes(entry), as_bytes(value)));
        return ++count < swept_keys_max;
      }));
  if (count > 0) PESSOA_CHECK(store_.write(generation_, removals));
  return count == swept_keys_max;
}

// The entries are in the order of hashes, so a sweep visits all of them. It begins when a quarter may be garbage.
result<bool> partition_index::sweep_keys(const indexed_log& log, const log_bounds& bounds) {
  const auto removed =
      std::max(bounds.start - source_.swept_start, bounds.compacted_end - source_.swept_compacted);
  if (!sweep_ && removed <= source_.key_entries / 4) return false;
  auto sweep = sweep_.value_or(key_sweep{bounds, {}, {}});
  struct suspect {
    offset at;
    std::string key;
    uint64_t digest;
  };
  std::vector<suspect> suspects;
  size_t visited = 0;
  const auto from = std::exchange(sweep.next, {});
  const auto visit = [&](std::string_view entry, std::string_view value) {
    if (visited++ == swept_keys_max) {
      sweep.next = entry;
      return false;
    }
    const auto at = descending_offset_in(entry);
    if (at >= sweep.bounds.compacted_end) return true;
    const auto flags = static_cast<uint8_t>(value.front());
    const bool is_superseded = std::exchange(sweep.covered, number_in(entry, 1)) == number_in(entry, 1);
    if (at < sweep.bounds.start || is_superseded
        || ((flags & key_flags::tombstone) != 0 && at < sweep.bounds.purged_end)
        || ((flags & key_flags::transactional) != 0 && at >= source_.swept_compacted))
      suspects.push_back({at, std::string{entry}, entry_digest(as_bytes(entry), as_bytes(value))});
    return true;
  };
  PESSOA_CHECK(store_.scan(generation_, prefix_of(entry_kind::key), visit, from));

  std::ranges::sort(suspects, {}, &suspect::at);
  record_finder records{log};
  table_batch removals;
  auto next = source_;
  for (const auto& each : suspects) {
    if (each.at >= sweep.bounds.start) {
      PESSOA_TRY(const auto found, records.find(each.at));
      if (found) continue;
    }
    PESSOA_PROBE("index_entry_swept");
    removals.replace(each.key, std::nullopt, each.digest);
    --next.key_entries;
  }
  const bool has_more = !sweep.next.empty();
  if (!has_more) {
    next.swept_start = sweep.bounds.start;
    next.swept_compacted = sweep.bounds.compacted_end;
  }
  if (!has_more || !removals.empty()) PESSOA_CHECK(write(removals, next));
  sweep_ = has_more ? std::optional{std::move(sweep)} : std::nullopt;
  return has_more;
}

} // namespace pessoa::persistence
