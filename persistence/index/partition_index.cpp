#include "persistence/index/partition_index.hpp"

#include "persistence/index/index_store.hpp"
#include "schema/base/joined.hpp"
#include "schema/batch/batch_filter.hpp"
#include "schema/due_time.hpp"
#include "schema/index_errors.hpp"
#include "schema/probes.hpp"

namespace pessoa::persistence {

namespace {

constexpr size_t indexed_piece_bytes = 256U
                                       << 10U; // bounds the time for which the log and the table are held
constexpr size_t run_entries_max = 4096;
// One batch can have a million records, and their entries must fit one write.
constexpr int64_t piece_records_max = 100'000;

leader_epoch epoch_before(const partition_log& log, offset position) {
  auto out = no_epoch;
  for (const auto& begun : log.lineage())
    if (begun.start < position) out = begun.epoch;
  return out;
}

error has_evicted_records(const partition_log& log) {
  return {ec::invalid_config,
          joined("its records below offset ", log.local_start(),
                 " are only in the bucket, and the index needs them on the disks: ", copy_remedy)};
}

} // namespace

result<partition_index::log_bounds> partition_index::bounds_of(const indexed_log& log) {
  PESSOA_TRY(const auto held, hold_log(log));
  return log_bounds{held->log_start(), held->compacted_end(), held->marks().purged_end()};
}

result<void> partition_index::write(table_batch& batch, const index_source& next) {
  batch.put(source_key_of(key_), next.encode());
  PESSOA_CHECK(store_.write(generation_, batch));
  source_ = next;
  return {};
}

// -- folding ---

result<void> partition_index::load() {
  PESSOA_TRY(const auto generation, store_.open());
  if (generation == generation_) return {};
  PESSOA_TRY(const auto stored, store_.get(generation, source_key_of(key_)));
  source_ = index_source::decode(stored.value_or("")).value_or(index_source{});
  generation_ = generation;
  verified_in_.reset();
  sweep_.reset();
  return {};
}

// Entries below the log start are never used, so the log that they are from does not matter.
result<std::optional<std::string>> partition_index::find_doubt(const partition_log& log) const {
  using doubt = std::optional<std::string>;
  const auto position = source_.position;
  if (position > log.log_end())
    return doubt{joined("it has records up to offset ", position, ", and the log ends at ", log.log_end())};
  if (position <= log.local_start()) return doubt{};
  const doubt differs{joined("the log has another batch before offset ", position)};
  // Compaction changes batches, and joins them.
  if (position <= log.compacted_end() || log.marks().purged_end() >= position)
    return epoch_before(log, position) == source_.epoch ? doubt{} : differs;
  PESSOA_TRY(const auto last, log.read(position - 1, log.log_end(), 1));
  PESSOA_TRY(const auto header, parse_batch_header(last.data));
  return header.next_offset() == position && header.epoch == source_.epoch && header.crc == source_.crc
             ? doubt{}
             : differs;
}

result<partition_index::fold_outcome> partition_index::fold(const indexed_log& log, const index_kinds& kinds,
                                                            offset end, bool is_new_log) {
  const std::lock_guard lock{mutex_};
  if (is_new_log) verified_in_.reset();
  PESSOA_CHECK(load());
  fold_outcome out;
  PESSOA_TRY(auto held, hold_log(log));
  if (held->local_start() > held->log_start()) return has_evicted_records(*held);
  const auto log_generation = held->generation();
  if (source_.instance != 0 && verified_in_ != log_generation) {
    PESSOA_TRY(out.rebuilt, find_doubt(*held));
  }
  const bool begins = source_.instance == 0 || source_.kinds != kinds || out.rebuilt;
  const auto start = held->log_start();
  auto next =
      begins ? index_source{.kinds = kinds, .swept_start = start, .swept_compacted = held->compacted_end()}
             : source_;
  next.position = std::max(next.position, start);
  read_batches piece;
  if (next.position < end) {
    PESSOA_TRY(piece, held->read(next.position, end, indexed_piece_bytes));
  }
  held.reset();

  if (out.rebuilt) PESSOA_PROBE("index_did_not_fit_its_log");
  if (begins) {
    PESSOA_TRY(next.instance, store_.new_instance(generation_));
    sweep_.reset();
  }
  if (begins || !piece.data.empty() || next.position != source_.position) {
    table_batch entries;
    PESSOA_TRY(out.records, add_entries(piece.data, next, entries));
    PESSOA_CHECK(write(entries, next));
  }
  verified_in_ = log_generation;
  out.position = source_.position;
  return out;
}

// Returns the number of records.
result<int64_t> partition_index::add_entries(byte_view batches, index_source& next, table_batch& out) const {
  const auto put = [&out](const std::string& key, std::string_view value) {
    out.replace(key, value, std::nullopt);
  };
  const auto keys = kind_prefix(next.instance, entry_kind::key);
  std::vector<due_entry> run;
  const auto end_run = [&] {
    if (!run.empty())
      put(with_number(kind_prefix(next.instance, entry_kind::run), ascending(run.back().at)),
          encode_due_run(run));
    run.clear();
  };
  int64_t records = 0;
  const auto add = [&](const batch_header& header, const batch_reader::entry& entry) {
    ++records;
    if (const auto& key = entry.record.key; next.kinds.keys && key) {
      const auto flags = static_cast<char>((entry.record.value ? 0 : key_flags::tombstone)
                                           | (header.transactional() ? key_flags::transactional : 0));
      put(with_number(with_number(keys, index_hash_of(*key)), descending(entry.at)), {&flags, 1});
      ++next.key_entries;
      if (partition_of_key(*key, next.kinds.partitions) != key_.index)
        put(with_number(kind_prefix(next.instance, entry_kind::misplaced), ascending(entry.at)), {});
    }
    const auto due = next.kinds.due ? due_time_of(entry.record) : no_timestamp;
    if (due == no_timestamp) return;
    const auto& job =
        run.emplace_back(due_entry{entry.at, due, header.transactional() ? header.producer : no_producer});
    put(due_key_of(next.instance, job), due_value_of(job));
    if (run.size() == run_entries_max) end_run();
  };
  while (!batches.empty() && records < piece_records_max) {
    PESSOA_TRY(const auto header, parse_batch_header(batches));
    PESSOA_TRY(auto reader, batch_reader::open(batches.first(header.size())));
    while (!header.control()) {
      PESSOA_TRY(const auto entry, reader.next());
      if (!entry) break;
      if (entry->at >= next.position) add(header, *entry);
    }
    if (next.kinds.keys && has_lost_records(header)) next.loss_end = header.next_offset();
    next.position = header.next_offset();
    next.epoch = header.epoch;
    next.crc = header.crc;
    batches = batches.subspan(header.size());
  }
  end_run();
  return records;
}

// -- using it ---

result<index_answer> partition_index::answer(const indexed_log& log, const index_request& request,
                                             const lookup_context& context) {
  const std::lock_guard lock{mutex_};
  return std::visit([&](const auto& asked) { return look_up(log, asked, context); }, request);
}

result<bool> partition_index::sweep(const indexed_log& log) {
  const std::lock_guard lock{mutex_};
  PESSOA_TRY(const auto bounds, bounds_of(log));
  if (source_.kinds.due) {
    PESSOA_TRY(const bool has_more, sweep_due(bounds.start));
    if (has_more) return true;
  }
  if (!source_.kinds.keys) return false;
  PESSOA_TRY(const bool has_more, sweep_misplaced(bounds.start));
  return has_more ? result<bool>{true} : sweep_keys(log, bounds);
}

} // namespace pessoa::persistence
