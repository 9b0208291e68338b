// Reads the rows of tables as records, in a transaction that ends when the application has to wait for it.
#pragma once

#include "services/connect/connectors/postgres/change_decoder.hpp"
#include "services/connect/connectors/postgres/lock_watch.hpp"

namespace pessoa::connect {

class table_reader {
public:
  // The connection is in a transaction with repeatable read.
  explicit table_reader(pg_connection server) : server_(std::move(server)) {}

  // False: a table is locked by another session. The transaction has failed then.
  result<bool> lock(std::span<const captured_table> tables, const pg_login& login);
  // The session was ended for a statement that waited for the locks. That explains any error.
  [[nodiscard]] bool has_given_way() const { return watch_ && watch_->has_ended_session(); }

  // The table outlives the reading. With `parts`, only the rows of these partitions are written; the others mark their keys
  // if `marks_others`, and are not read otherwise.
  result<void> begin(const captured_table& table, pgoutput::lsn at,
                     std::optional<std::set<uint32_t>> parts = {}, bool marks_others = false);
  // Adds rows until the batch has so many bytes, except those with these keys. True at the table's end.
  result<bool> read(source_batch& batch, size_t bytes, const std::set<std::string>& changed_keys = {});

  // Commits, and gives the connection back.
  result<pg_connection> finish() &&;

private:
  result<std::string> partition_condition(const std::set<uint32_t>& parts);

  pg_connection server_;
  std::unique_ptr<lock_watch> watch_;
  const captured_table* table_ = nullptr;
  std::string lsn_;
  std::optional<std::set<uint32_t>> parts_;
  row_encoder encoder_;
  int64_t rows_ = 0;
};

} // namespace pessoa::connect
