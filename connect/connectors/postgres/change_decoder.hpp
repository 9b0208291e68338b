// Turns the messages of a replication stream into records and positions. No I/O.
#pragma once

#include "connect/connectors/postgres/captured_tables.hpp"
#include "connect/connectors/postgres/replication_slot.hpp"
#include "connect/connectors/postgres/row_encoder.hpp"

namespace pessoa::connect {

// A transaction up to this size is committed as a whole.
inline constexpr size_t whole_transaction_bytes_max = 8 << 20;

source_record change_record(const captured_table& table, const char* operation, const std::string& lsn,
                            std::string key, std::optional<std::string> value);

class change_decoder {
public:
  // The tables outlive it. The stream begins at `from.lsn`.
  change_decoder(const std::vector<captured_table>& tables, log_position from, bool skips_truncations)
      : tables_(tables), position_(from), skips_truncations_(skips_truncations) {}

  // Adds the records of transactions that have ended, and parts of large ones. After an error, batch and position still agree.
  result<void> take(pgoutput::message& message, source_batch& batch);

  // Behind the records that were added.
  [[nodiscard]] const log_position& position() const { return position_; }
  [[nodiscard]] bool in_transaction() const { return open_.has_value(); }

private:
  struct known_relation {
    const captured_table* table = nullptr; // null: it is published, but not ours
    row_encoder encoder;
  };

  result<void> describe(const pgoutput::relation& relation);
  result<void> add_change(pgoutput::change& change);
  result<void> add_truncation(const pgoutput::truncation& truncation, source_batch& batch);
  void add(source_record record);
  void hand_over(source_batch& batch, log_position reached);

  const std::vector<captured_table>& tables_;
  log_position position_;
  bool skips_truncations_;
  std::map<uint32_t, known_relation> relations_;
  std::map<uint32_t, uint32_t> base_types_;
  // -- the open transaction ---
  std::optional<pgoutput::begin> open_;
  std::string lsn_text_;
  uint64_t changes_ = 0, to_skip_ = 0;
  source_batch held_;
};

} // namespace pessoa::connect
