#include "persistence/table/folded_table.hpp"

#include "schema/base/endian.hpp"
#include "schema/base/joined.hpp"
#include "schema/probes.hpp"

#include <array>

namespace pessoa::persistence {

namespace {

constexpr size_t piece_bytes = 256u << 10; // bounds the time for which the log is held
constexpr uint8_t source_version = 1;
constexpr size_t source_bytes = 25;

// A node has a table for each of its coordinators' partitions, and the page cache has their files.
table_options small_memory() {
  table_options out;
  out.write_buffer_bytes = 128u << 10;
  out.cache_bytes = 64u << 10;
  return out;
}

std::string record_key(std::string_view key) { return std::string{folded_table::record_prefix}.append(key); }

// Adds the records at or above `from` to `changes`. Returns the header of the last batch.
result<batch_header> add_records(byte_view batches, offset from, table_batch& changes) {
  batch_header header;
  for (auto rest = batches; !rest.empty(); rest = rest.subspan(header.size())) {
    PESSOA_TRY(header, parse_batch_header(rest));
    PESSOA_TRY(auto reader, batch_reader::open(rest.first(header.size())));
    for (;;) {
      PESSOA_TRY(auto entry, reader.next());
      if (!entry) break;
      if (entry->at < from) continue;
      auto key = record_key(as_text(entry->record.key.value_or(byte_view{})));
      if (entry->record.value)
        changes.put(key, as_text(*entry->record.value));
      else
        changes.remove(key);
    }
  }
  return header;
}

} // namespace

std::string table_source::encode() const {
  std::array<uint8_t, source_bytes> out{source_version};
  store_le<int64_t>(&out[1], first.value());
  store_le<int64_t>(&out[9], purged_end.value());
  store_le<int32_t>(&out[17], epoch.value());
  store_le<uint32_t>(&out[21], crc);
  return std::string{as_text(out)};
}

std::optional<table_source> table_source::decode(std::string_view data) {
  auto in = as_bytes(data);
  if (in.size() != source_bytes || in[0] != source_version) return std::nullopt;
  return table_source{offset{load_le<int64_t>(&in[1])}, offset{load_le<int64_t>(&in[9])},
                      leader_epoch{load_le<int32_t>(&in[17])}, load_le<uint32_t>(&in[21])};
}

// -- opening and closing ---

result<void> folded_table::open(fold_report& report) {
  if (must_discard_) PESSOA_CHECK(discard());
  auto opened = table::open(env_, path_, small_memory());
  // A full disk says nothing against the table.
  if (!opened) return opened.error().code == ec::disk_full ? opened.error() : fail(opened.error());
  store_ = std::move(opened->store);
  if (opened->rebuild) report.rebuilt = std::move(opened->rebuild);
  source_ = {};
  if (!store_->applied()) return {};
  auto stored = store_->get(source_key);
  if (!stored) return fail(stored.error());
  auto source = table_source::decode(stored->value_or(""));
  if (!source) return fail({ec::corrupt_data, "table " + path_ + " does not name its log"});
  source_ = *source;
  return {};
}

void folded_table::close() {
  if (store_ && !store_->close()) must_discard_ = true;
  store_.reset();
  reached_.reset();
}

result<void> folded_table::discard() {
  store_.reset();
  reached_.reset();
  verified_.reset();
  must_discard_ = true;
  PESSOA_CHECK(table::discard(env_, path_));
  must_discard_ = false;
  return {};
}

error folded_table::fail(error why) {
  PESSOA_PROBE("table_failed");
  (void)discard(); // open() tries again
  return why;
}

// -- folding ---

result<std::optional<std::string>> folded_table::find_doubt(const partition_log& log) {
  using doubt = std::optional<std::string>;
  if (!store_->applied()) return doubt{};
  const offset position{*store_->applied()};
  if (position > log.log_end())
    return doubt{joined("it has records up to offset ", position, ", and the log ends at ", log.log_end())};
  const std::pair current{log.generation(), position.value()};
  // The comparison needs the record before the position.
  if (position - (verified_ == current ? 0 : 1) < log.log_start())
    return doubt{joined("it ends at offset ", position, ", and the log starts at ", log.log_start())};
  if (log.marks().purged_end() > std::max(position, source_.purged_end))
    return doubt{joined("it ends at offset ", position, ", and compaction has removed later tombstones")};
  if (verified_ == current) return doubt{};
  PESSOA_TRY(auto last, log.read(position - 1, log.log_end(), 1));
  PESSOA_TRY(auto header, parse_batch_header(last.data));
  if (header.next_offset() != position || header.epoch != source_.epoch || header.crc != source_.crc)
    return doubt{joined("the log has another batch before offset ", position)};
  verified_ = current;
  return doubt{};
}

result<void> folded_table::fold(const partition_log& log, offset end, fold_report& report) {
  reached_.reset();
  if (!store_ && end <= log.log_start()) {
    reached_ = end;
    return {};
  }
  if (!store_) PESSOA_CHECK(open(report));
  auto doubt = find_doubt(log);
  report.log_failed = !doubt;
  if (!doubt) return doubt.error();
  if (*doubt) {
    PESSOA_PROBE("table_did_not_fit_its_log");
    report.rebuilt = **doubt;
    PESSOA_CHECK(discard());
    PESSOA_CHECK(open(report));
  }
  return apply_piece(log, end, report);
}

result<void> folded_table::apply_piece(const partition_log& log, offset end, fold_report& report) {
  if (!store_->applied()) source_ = {log.log_start(), log.marks().purged_end()};
  const offset from{store_->applied().value_or(source_.first.value())};
  auto generation = log.generation();
  report.log_failed = true;
  PESSOA_TRY(auto piece, log.read(from, end, piece_bytes));
  table_batch changes;
  PESSOA_TRY(auto last, add_records(piece.data, from, changes));
  report.log_failed = false;
  if (piece.data.empty()) { // no whole batch lies between the two
    reached_ = end;
    return {};
  }
  source_.epoch = last.epoch;
  source_.crc = last.crc;
  changes.put(source_key, source_.encode());
  auto written = store_->write(changes, piece.next.value(), table_sync::later);
  if (!written) return fail(written.error());
  verified_ = {generation, piece.next.value()};
  reached_ = piece.next;
  return {};
}

// -- reading ---

result<void> folded_table::scan(std::string_view prefix, std::string_view from, const visitor& visit) {
  PESSOA_ASSERT(reached_, path_);
  if (!store_) return {}; // the log is empty
  auto visit_record = [&](std::string_view key, std::string_view value) {
    return visit(key.substr(record_prefix.size()), value);
  };
  auto scanned = store_->scan(record_key(prefix), visit_record, record_key(from));
  return scanned ? scanned : fail(scanned.error());
}

uint64_t folded_table::size() const {
  return store_ && store_->applied() ? store_->head().entries - 1 : 0; // without the source
}

} // namespace pessoa::persistence
