// The table of one replica of a log of keyed records: the newest value of each key, up to a position in the log.
//
// Records and position are written in one batch, with a note of the last record batch. Before the table is used with a log,
// the note is compared with that log. A table in doubt is discarded and built again from the log's start: if it is damaged,
// has failed, is ahead of the log, comes from another history, or lacks records that the log no longer has.
//
// Writes are not synced: after a power loss the table has an earlier position, or is rebuilt. Nothing is opened or created
// until the log has a record. One caller at a time, on a thread that may block. docs/internals/formats/table.md
#pragma once

#include "persistence/log/partition_log.hpp"
#include "persistence/table/table.hpp"
#include "schema/records/table_view.hpp"

#include <memory>
#include <optional>
#include <string>

namespace pessoa::persistence {

// Which log a table was built from.
struct table_source {
  offset first{0};      // of the records in the table
  offset purged_end{0}; // of the log, when the table was begun
  // The last record batch.
  leader_epoch epoch = no_epoch;
  uint32_t crc = 0;

  [[nodiscard]] std::string encode() const;
  static std::optional<table_source> decode(std::string_view data);
};

struct fold_report {
  std::optional<std::string> rebuilt; // why the table was discarded
  bool log_failed = false;            // the error is the log's
};

class folded_table final : public table_view {
public:
  static constexpr std::string_view source_key = "s", record_prefix = "r";

  folded_table(storage_env& env, std::string path) : env_(env), path_(std::move(path)) {}

  // Applies the next piece of the log below `end`. Requires: those records are committed; always the same log.
  result<void> fold(const partition_log& log, offset end, fold_report& report);
  // Whether the table has all records below `end`. Only then may it be read.
  [[nodiscard]] bool has_reached(offset end) const { return reached_ && *reached_ >= end; }
  // Frees files and memory; the next fold() opens the table again.
  void close();

  // An error discards the table.
  result<void> scan(std::string_view prefix, std::string_view from, const visitor& visit) override;
  [[nodiscard]] uint64_t size() const override;

  // -- facts, never blocking ---
  // Null while the table is closed.
  [[nodiscard]] const table_head* head() const { return store_ ? &store_->head() : nullptr; }
  [[nodiscard]] const table_source& source() const { return source_; }

private:
  result<void> open(fold_report& report);
  // Why the table does not fit the log; nullopt: it does. Errors: the log's.
  result<std::optional<std::string>> find_doubt(const partition_log& log);
  result<void> apply_piece(const partition_log& log, offset end, fold_report& report);
  // Returns `why`.
  error fail(error why);
  result<void> discard();

  storage_env& env_;
  std::string path_;
  std::unique_ptr<table> store_;
  table_source source_;
  std::optional<offset> reached_;
  bool must_discard_ = false;
  // The last position that is known to be of the log's history, in this generation of the log.
  std::optional<std::pair<uint64_t, int64_t>> verified_;
};

} // namespace pessoa::persistence
