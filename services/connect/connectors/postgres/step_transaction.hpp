// The transaction in which the sink stores the tables of one owner from a cut to a later one. Each batch has a savepoint.
//
// Deferrable constraints are checked at the commit, where the tables are complete. That names no record, so after such a
// failure the next step checks them after each batch.
#pragma once

#include "services/connect/connectors/postgres/row_writer.hpp"

#include <map>
#include <set>

namespace pessoa::connect {

class step_transaction {
public:
  // It keeps its connection from step to step.
  [[nodiscard]] bool is_connected() const { return server_ != nullptr; }
  void use(std::unique_ptr<pg_connection> server) { server_ = std::move(server); }
  [[nodiscard]] pg_connection& server() const { return *server_; }

  // Error: starts_again(), if the earlier batches are gone.
  [[nodiscard]] result<void> check() const;
  // Moves the partition's offset and sets the savepoint, which one of ending()'s statements must end. A refused batch must come again.
  result<void> begin_batch(const std::string& connector, const target_table& table, const sink_batch& batch);
  [[nodiscard]] const batch_ending& ending() const;
  result<void> commit();

  // Rolls back if it has locked the table, which is about to be altered.
  void make_way_for(const target_table& table);
  // Rolls back, and check() fails until drop().
  void abandon();
  void drop();

private:
  std::unique_ptr<pg_connection> server_;
  std::map<client::topic_partition, int64_t> offsets_; // as the open transaction has them
  std::set<std::string> tables_;                       // empty: no transaction is open
  bool is_lost_ = false;
  bool checks_batches_ = false, has_failed_constraint_ = false;
};

} // namespace pessoa::connect
