// The table pessoa_offsets in the schema of a target table. It has a row for each connector, topic id and partition.
// Its rows with the partition -1 are those of column_history.
#pragma once

#include "services/connect/connectors/postgres/table_plan.hpp"

namespace pessoa::connect {

// How long a session of a sink may hold locks while it waits for its worker, as an SQL literal.
inline constexpr const char* sink_stall_time_max = "'10s'";

enum class column_state : int8_t { filled = 0, emptied = -1 };
using column_states = std::map<std::string, column_state>;

class offsets_table {
public:
  offsets_table(pg_connection& server, const std::string& schema, std::string connector);

  result<bool> exists();
  // Adds the rights that the user lacks to the plan. True if the table exists and can be read.
  result<bool> check(const target_table& beside, const table_rules& rules, table_plan& plan);
  // These two change nothing. Error of the first: blocked, if the destination is ahead of a restored cluster.
  result<void> check_restore(const sink_partition& partition);
  result<bool> has_written(const client::topic_info& topic);

  // Waits for the lock on the partition's row, and terminates a stalled session of this sink that holds it. True if it
  // has done so. Errors: unavailable, if the row stays locked; blocked, if the user lacks the right.
  result<bool> take_over(const sink_partition& partition);
  // Creates the table and the partition's row if they are missing. Returns the row's offset.
  result<int64_t> open(const sink_partition& partition);
  // Within the batch's transaction. It fences a worker that is late.
  result<void> advance(const sink_batch& batch);
  // Deletes the connector's offsets.
  result<void> forget();

  result<column_states> read_columns(const target_table& of);
  result<void> write_columns(const target_table& of, const column_states& changed);

  [[nodiscard]] const std::string& name() const { return name_; } // quoted

private:
  [[nodiscard]] std::string create_statement() const;
  result<bool> terminate_stalled_holder(const std::string& row);
  result<std::optional<int64_t>> stored_offset(const std::string& topic_id, int32_t partition);
  result<std::optional<int64_t>> former_offset(const sink_partition& partition);
  result<void> check_later_rows(const sink_partition& partition, const std::string& former_id);

  pg_connection& server_;
  std::string name_, connector_;
};

// The schemas with a table pessoa_offsets in which the user may read and delete.
result<std::set<std::string>> schemas_with_offsets(pg_connection& server);

} // namespace pessoa::connect
