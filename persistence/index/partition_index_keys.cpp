// The part of a partition's index that goes by keys.
#include "persistence/index/expired_part.hpp"
#include "persistence/index/index_store.hpp"
#include "persistence/index/partition_index.hpp"
#include "schema/limits.hpp"
#include "schema/probes.hpp"

namespace pessoa::persistence {

namespace {

constexpr size_t swept_keys_max = 4096; // at a time

decoded_record copy_found_record(offset at, const record_finder::found_record& found) {
  const auto& record = found.record;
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

result<offset> end_of_expired(const indexed_log& log, offset start, offset limit,
                              const lookup_context& context) {
  PESSOA_TRY(const auto held, hold_log(log));
  PESSOA_TRY(const auto part, find_expired_part(*held, start, limit, context.expiry_cutoff, context.now));
  return part.end;
}

} // namespace

// -- lookups ---

result<bool> partition_index::admit(const visible_record& record, key_search& search) {
  const auto cutoff = search.context.expiry_cutoff;
  if (record.found.append_time < cutoff && !search.is_expiry_held) {
    PESSOA_TRY(auto end, end_of_expired(search.log, search.start, source_.position, search.context));
    if (source_.kinds.due) {
      PESSOA_TRY(const auto retained, look_up(search.log, find_retained{cutoff, end}, search.context));
      end = std::get<offset>(retained);
    }
    // Also if this record stays, so that the next lookup need not pass those again.
    if (end > search.start) search.instead = awaited_expiry{std::min(record.at, end - 1), end};
    search.is_expiry_held = true;
  }
  if (!search.instead && search.wants_content && page_bytes(record.found.record) > rpc_part_bytes_max)
    search.instead = oversized_record{record.at};
  return !search.instead;
}

result<std::vector<offset>> partition_index::entries_below(const std::string& key, offset below,
                                                           size_t wanted) {
  std::vector<offset> out;
  const auto collect = [&](std::string_view entry, std::string_view /*flags*/) {
    out.push_back(descending_offset_in(entry));
    return out.size() < wanted;
  };
  const auto prefix = with_number(prefix_of(entry_kind::key), index_hash_of(as_bytes(key)));
  if (below > offset{0})
    PESSOA_CHECK(store_.scan(generation_, prefix, collect, with_number(prefix, descending(below - 1))));
  return out;
}

result<std::optional<partition_index::visible_record>>
partition_index::newest_of(const std::string& key, std::vector<offset> offsets, key_search& search) {
  const std::optional<visible_record> absent;
  std::optional<transactional_record> passed;
  // Mostly the first entry is the answer.
  for (size_t wanted = 1;;) {
    for (const auto at : offsets) {
      if (at < search.start) return absent;
      PESSOA_TRY(auto found, search.records.find(at));
      // Compaction may have removed it for the record that was passed over, whose transaction has ended since.
      if (!found && passed) {
        search.instead = awaited_transaction{*passed};
        return absent;
      }
      if (!is_visible_record_of(found, key)) continue;
      if (const auto undecided = if_undecided(*found, at, search.context)) {
        passed = undecided;
        if (at >= search.context.awaited_below) continue;
        search.instead = awaited_transaction{*undecided};
        return absent;
      }
      if (!found->record.value) return absent;
      visible_record newest{at, std::move(*found)};
      PESSOA_TRY(const bool is_admitted, admit(newest, search));
      return is_admitted ? std::optional{std::move(newest)} : absent;
    }
    if (offsets.size() < wanted) return absent;
    wanted = std::min<size_t>(4 * wanted, 1024);
    PESSOA_TRY(offsets, entries_below(key, offsets.back(), wanted));
  }
}

// The keys are visited in the order of the log, so that each batch is read and unpacked once.
result<index_answer> partition_index::look_up(const indexed_log& log, const find_newest& asked,
                                              const lookup_context& context) {
  PESSOA_TRY(const auto bounds, bounds_of(log));
  std::vector<std::pair<std::vector<offset>, size_t>> visits;
  for (size_t place = 0; place < asked.keys.size(); ++place) {
    PESSOA_TRY(auto newest, entries_below(asked.keys[place], source_.position, 1));
    visits.emplace_back(std::move(newest), place);
  }
  std::ranges::sort(visits);
  key_search search{log, context, bounds.start, asked.wants_content};
  newest_records out;
  out.records.resize(asked.keys.size());
  size_t bytes = 0;
  for (auto& [offsets, place] : visits) {
    if (place >= out.records.size()) continue;
    PESSOA_TRY(const auto newest, newest_of(asked.keys[place], std::move(offsets), search));
    if (search.instead) return std::move(*search.instead);
    if (!newest) continue;
    auto& record = out.records[place].emplace();
    record.at = newest->at;
    if (asked.wants_content) record = copy_found_record(newest->at, newest->found);
    bytes += page_bytes(record);
    for (; bytes > fetch_bytes_max && out.records.size() > 1; out.records.pop_back())
      if (out.records.back()) bytes -= page_bytes(*out.records.back());
  }
  return index_answer{std::move(out)};
}

result<index_answer> partition_index::look_up(const indexed_log& log, const find_history& asked,
                                              const lookup_context& context) {
  PESSOA_TRY(const auto bounds, bounds_of(log));
  const auto prefix = with_number(prefix_of(entry_kind::key), index_hash_of(as_bytes(asked.key)));
  key_search search{log, context, bounds.start};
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
      PESSOA_TRY(const auto found, search.records.find(at));
      // The log has lost it after the fold: by a round of compaction that has not ended, or by a salvage.
      out.may_lack_records = out.may_lack_records || !found;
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
      PESSOA_TRY(const bool is_admitted, admit({at, *found}, search));
      if (!is_admitted) return std::move(*search.instead);
      out.records.push_back(copy_found_record(at, *found));
      out.next = at + 1;
    }
  }
  PESSOA_TRY(const auto after, bounds_of(log));
  out.may_lack_records = out.may_lack_records || asked.from < std::max(after.compacted_end, source_.loss_end);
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
