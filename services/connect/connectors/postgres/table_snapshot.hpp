// A new snapshot of one table, beside the stream of changes.
//
//   1. The stream passes the log's present end, so later changes have the table's present shape.
//   2. From here on the keys of changes are remembered. Their rows are left out of the snapshot: the stream has their last word.
//      The topic is indexed, so that rows which it has already are left out too.
//   3. Transactions that are writing to the table end. The stream may have sent one that no snapshot can see yet.
//   4. The snapshot is taken, and its rows are sent when the stream has reached it.
//   5. Keys of the topic that neither the snapshot nor the stream has had are counted, or get tombstones.
#pragma once

#include "services/connect/connectors/postgres/table_reader.hpp"

namespace pessoa::connect {

class table_snapshot {
public:
  struct surroundings {
    const pg_login& login;
    pg_connection& observer;
    std::function<result<void>()> look_at_catalogue;
    truncate_policy on_truncate;
  };
  table_snapshot(surroundings around, captured_table& table);

  // After the stream's records were added to the batch. True when the table's need is met, or has changed.
  result<bool> advance(source_batch& batch, size_t bytes, pgoutput::lsn streamed);
  void swept(uint64_t unmarked_keys);
  void indexed();

  // The position that the stream must reach.
  [[nodiscard]] pgoutput::lsn awaited() const { return awaited_; }
  [[nodiscard]] bool has_rows_ready() const { return stage_ == stage::reading; }

private:
  enum class stage : uint8_t {
    starting,
    passing_change,
    asking_for_index,
    indexing,
    awaiting_writers,
    passing_snapshot,
    reading,
    sweeping
  };

  result<bool> step(source_batch& batch, size_t bytes);
  result<void> await_log_end();
  result<std::set<std::string>> find_writers();
  result<void> take_snapshot();
  bool finish(source_batch& batch);

  surroundings around_;
  captured_table& table_;
  uint64_t version_;
  std::optional<sweep_step::action> sweep_;
  stage stage_ = stage::starting;
  pgoutput::lsn streamed_ = 0, awaited_ = 0, snapshot_end_ = 0;
  std::set<std::string> writers_, changed_keys_;
  std::unique_ptr<table_reader> reader_;
  pg_connection::clock::time_point next_attempt_, waiting_since_;
  std::optional<uint64_t> unmarked_keys_;
};

} // namespace pessoa::connect
