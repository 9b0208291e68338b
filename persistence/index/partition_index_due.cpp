// The part of a partition's index that goes by due times. Each job has an entry in the order of time, and one in a run, in the order of offsets.
#include "persistence/index/index_store.hpp"
#include "persistence/index/partition_index.hpp"

namespace pessoa::persistence {

namespace {

constexpr size_t listed_jobs_max = 1000;
constexpr size_t run_slice_bytes = 64U << 10U; // that are read while the table is held

result<std::vector<aborted_range>> aborted_within(const indexed_log& log, offset first, offset last) {
  PESSOA_TRY(const auto held, hold_log(log));
  return held->find_aborted(std::max(first, held->log_start()), last + 1);
}

} // namespace

result<index_answer> partition_index::look_up(const indexed_log& log, const list_due_jobs& asked,
                                              const lookup_context& /*context*/) {
  PESSOA_TRY(const auto bounds, bounds_of(log));
  due_jobs out{.indexed_end = source_.position};
  std::vector<due_entry> entries;
  const auto collect = [&](std::string_view key, std::string_view value) {
    const auto entry = decode_due_entry(key, value);
    if (entry.due > asked.until || entries.size() == listed_jobs_max)
      out.next_due = entry.due;
    else
      entries.push_back(entry);
    return !out.next_due;
  };
  const auto from = asked.after.due == no_timestamp
                        ? std::string{}
                        : due_key_of(source_.instance, {asked.after.at + 1, asked.after.due});
  PESSOA_CHECK(store_.scan(generation_, prefix_of(entry_kind::due), collect, from));
  for (const auto& entry : entries) {
    bool is_skipped = entry.at < bounds.start;
    if (!is_skipped && asked.committed && entry.producer != no_producer) {
      PESSOA_TRY(const auto aborted, aborted_within(log, entry.at, entry.at));
      is_skipped = is_aborted(aborted, entry.producer, entry.at);
    }
    out.jobs.push_back({{entry.due, entry.at}, is_skipped});
  }
  return index_answer{std::move(out)};
}

result<void>
partition_index::visit_runs(offset from,
                            const std::function<result<bool>(const std::vector<due_entry>&)>& visit) {
  const auto prefix = prefix_of(entry_kind::run);
  for (size_t bytes = run_slice_bytes; bytes >= run_slice_bytes;) {
    std::vector<std::string> runs;
    bytes = 0;
    const auto collect = [&](std::string_view key, std::string_view value) {
      from = ascending_offset_in(key) + 1;
      bytes += key.size() + runs.emplace_back(value).size();
      return bytes < run_slice_bytes;
    };
    PESSOA_CHECK(store_.scan(generation_, prefix, collect, with_number(prefix, ascending(from))));
    for (const auto& run : runs) {
      PESSOA_TRY(const bool goes_on, visit(decode_due_run(run)));
      if (!goes_on) return {};
    }
  }
  return {};
}

result<index_answer> partition_index::look_up(const indexed_log& log, const count_jobs& asked,
                                              const lookup_context& context) {
  PESSOA_TRY(const auto bounds, bounds_of(log));
  const auto from = std::max(asked.floor, bounds.start);
  job_counts_by_time out{.first_pending = {no_timestamp, asked.pending_from}};
  const auto note_pending = [&pending = out.first_pending, &context](const due_entry& entry) {
    if (entry.at == pending.at)
      pending = entry.due > context.now ? due_position{no_timestamp, entry.at + 1}
                                        : due_position{entry.due, entry.at};
  };
  const auto earlier = [](timestamp known, timestamp due) {
    return known == no_timestamp ? due : std::min(known, due);
  };
  const auto count = [&](const due_entry& entry) {
    const bool is_read = entry.at < asked.end;
    if (entry.at < from || (is_read && due_position{entry.due, entry.at} <= asked.cursor)) return;
    if (entry.due <= context.now) {
      out.overdue += is_read ? 1 : 0;
      if (is_read) out.first_overdue = earlier(out.first_overdue, entry.due);
      return;
    }
    ++(is_read ? out.scheduled : out.unread);
    out.next_due = earlier(out.next_due, entry.due);
  };
  const auto first = asked.pending_from == no_offset ? from : std::min(from, asked.pending_from);
  PESSOA_CHECK(visit_runs(first, [&](const std::vector<due_entry>& run) -> result<bool> {
    std::vector<aborted_range> aborted;
    if (asked.committed
        && std::ranges::any_of(run, [](const due_entry& entry) { return entry.producer != no_producer; })) {
      PESSOA_TRY(aborted, aborted_within(log, run.front().at, run.back().at));
    }
    for (const auto& entry : run) {
      note_pending(entry);
      if (!is_aborted(aborted, entry.producer, entry.at)) count(entry);
    }
    return true;
  }));
  return index_answer{out};
}

result<index_answer> partition_index::look_up(const indexed_log& log, const find_retained& asked,
                                              const lookup_context& /*context*/) {
  PESSOA_TRY(const auto bounds, bounds_of(log));
  auto out = std::min(asked.below, source_.position);
  PESSOA_CHECK(visit_runs(bounds.start, [&](const std::vector<due_entry>& run) -> result<bool> {
    for (const auto& entry : run)
      if (entry.at >= bounds.start && entry.due > asked.cutoff) out = std::min(out, entry.at);
    return run.back().at < out;
  }));
  return index_answer{out};
}

result<bool> partition_index::sweep_due(offset start) {
  constexpr size_t swept_jobs_max = 4096;
  table_batch removals;
  size_t count = 0;
  const auto remove = [&removals](std::string_view key, std::string_view value) {
    removals.replace(key, std::nullopt, entry_digest(as_bytes(key), as_bytes(value)));
  };
  PESSOA_CHECK(
      store_.scan(generation_, prefix_of(entry_kind::run), [&](std::string_view key, std::string_view value) {
        if (ascending_offset_in(key) >= start) return false;
        remove(key, value);
        for (const auto& entry : decode_due_run(value)) {
          remove(due_key_of(source_.instance, entry), due_value_of(entry));
          ++count;
        }
        return count < swept_jobs_max;
      }));
  if (count > 0) PESSOA_CHECK(store_.write(generation_, removals));
  return count >= swept_jobs_max;
}

} // namespace pessoa::persistence
