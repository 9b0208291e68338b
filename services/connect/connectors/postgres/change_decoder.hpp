// Turns the messages of a replication stream into records and positions. No I/O.
#pragma once

#include "services/connect/connectors/postgres/captured_tables.hpp"
#include "services/connect/connectors/postgres/replication_slot.hpp"
#include "services/connect/connectors/postgres/row_encoder.hpp"

namespace pessoa::connect {

// A transaction up to this size is committed as a whole.
inline constexpr size_t whole_transaction_bytes_max = 8 << 20;

// Without cells, a tombstone.
source_record change_record(const captured_table& table, const char* operation, const std::string& lsn,
                            std::string key, const row_encoder& encoder, const pgoutput::row* cells);

// The stream begins at `from.last_commit`, or at the slot's position if that is later. Its part before `from.lsn` must be
// what was read before; otherwise the database has gone back in time.
//
// Where the log disagrees with a table's shape, or lacks what a record needs, the table gets a need for a snapshot.
class change_decoder {
public:
  // The tables outlive it.
  change_decoder(std::string connector, std::vector<captured_table>& tables, log_position from,
                 pgoutput::lsn slot_position, truncate_policy on_truncate)
      : connector_(std::move(connector)), tables_(tables), position_(from), on_truncate_(on_truncate),
        expects_last_commit_(from.last_commit_ms != 0 && slot_position <= from.last_commit) {}

  // Adds the records of transactions that have ended, and parts of large ones. After an error, batch and position still agree.
  result<void> take(pgoutput::message& message, source_batch& batch);

  // Behind the records that were added.
  [[nodiscard]] const log_position& position() const { return position_; }
  // The stream has reached `from.lsn` as expected. Until then nothing may be confirmed.
  [[nodiscard]] bool has_resumed() const { return has_resumed_; }
  // Of the transaction that is being sent, unless it was read before.
  [[nodiscard]] std::optional<pgoutput::lsn> open_commit() const {
    return open_ && has_resumed_ ? std::optional{open_->commit} : std::nullopt;
  }

private:
  struct known_relation {
    captured_table* table = nullptr; // null: it is published, but not ours
    row_encoder encoder;
    bool has_key = true;
    std::vector<size_t> enum_cells, filled_cells; // the latter are described as never NULL
  };

  result<void> take_keepalive(const pgoutput::keepalive& alive);
  result<void> take_begin(const pgoutput::begin& begin);
  [[nodiscard]] error went_back() const;
  void describe(const pgoutput::relation& relation);
  result<void> add_change(pgoutput::change& change);
  result<void> add_truncation(const pgoutput::truncation& truncation, source_batch& batch);
  void add(source_record record);
  void hand_over(source_batch& batch, pgoutput::lsn reached, uint64_t changes);

  std::string connector_;
  std::vector<captured_table>& tables_;
  log_position position_;
  truncate_policy on_truncate_;
  bool expects_last_commit_, has_resumed_ = false;
  captured_table* described_root_ = nullptr; // the next description is that of one of its partitions
  std::map<uint32_t, known_relation> relations_;
  std::map<uint32_t, uint32_t> base_types_;
  // -- the open transaction ---
  std::optional<pgoutput::begin> open_;
  std::string lsn_text_;
  uint64_t changes_ = 0, to_skip_ = 0;
  source_batch held_;
};

} // namespace pessoa::connect
