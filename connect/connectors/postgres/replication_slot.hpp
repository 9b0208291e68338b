// A source's replication slot, and its position in the server's log.
#pragma once

#include "connect/connectors/postgres/pg_connection.hpp"
#include "connect/connectors/postgres/pgoutput.hpp"

namespace pessoa::connect {

// The log's rows have repeating and falling positions, so a place is a commit's position and a count of its changes.
struct log_position {
  pgoutput::lsn lsn = 0; // of a transaction's commit; with no changes, of its end
  uint64_t changes = 0;
};

struct capture_position {
  // claimed: the slot's name is ours, but no row has been stored.
  enum class phase : uint8_t { claimed, snapshot, streaming };
  phase in = phase::claimed;
  std::string system; // the server's identifier
  log_position at;

  [[nodiscard]] std::string encode() const;
  static std::optional<capture_position> decode(const std::string& text);
};

struct slot_state {
  std::optional<pgoutput::lsn> confirmed; // none: it is being created
  bool is_lost = false;
  int64_t retained_bytes = 0;
  pgoutput::lsn log_end = 0;
};

// Error also: blocked, if it belongs to another database or plugin.
result<std::optional<slot_state>> find_slot(pg_connection& server, const std::string& name);
// Error: blocked, if changes behind the position cannot be had: the server would skip them without a word.
result<void> check_slot_fits(const std::string& name, const std::optional<slot_state>& slot,
                             const capture_position& position);
// Error: blocked, if the server cannot decode its log. Returns warnings.
result<notes> check_server_settings(pg_connection& server, const std::string& slot);

} // namespace pessoa::connect
