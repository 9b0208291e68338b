// A source's replication slot, and its position in the server's log.
#pragma once

#include "services/connect/connectors/postgres/capture_rules.hpp"
#include "services/connect/connectors/postgres/pgoutput.hpp"

namespace pessoa::connect {

// The log's rows have repeating and falling positions, so a place is a commit's position and a count of its changes.
struct log_position {
  pgoutput::lsn lsn = 0; // of a transaction's commit; with no changes, of its end
  uint64_t changes = 0;
  // The last transaction that the server has sent. Without a time: no transaction was sent from here on.
  pgoutput::lsn last_commit = 0;
  int64_t last_commit_ms = 0;
};

struct capture_position {
  // claimed: the slot's name is ours, but no row has been stored.
  enum class phase : uint8_t { claimed, snapshot, streaming };
  phase in = phase::claimed;
  std::string system; // the server's identifier
  log_position at;
  uint32_t timeline = 0; // 0: it was not stored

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

struct log_identity {
  std::string system;
  uint32_t timeline = 0;
  pgoutput::lsn end = 0;
};
result<log_identity> identify_log(pg_connection& replication);

error lost_changes(const std::string& connector, const std::string& how);
// Error: blocked, if the server's log does not continue the one that was read.
result<void> check_log_fits(pg_connection& replication, const std::string& connector, const log_identity& log,
                            const capture_position& position);
// Error: blocked, if changes behind the position cannot be had: the server would skip them without a word.
result<void> check_slot_fits(const std::string& connector, const std::string& name,
                             const std::optional<slot_state>& slot, const capture_position& position);
// Adds what keeps the server from decoding its log, and warnings.
result<void> check_server_settings(pg_connection& server, const std::string& slot, capture_findings& found);

// The server frees a slot a moment after its connection has closed: this tries again for a short time.
result<pg_rows> query_free_slot(pg_connection& server, const std::string& sql);

} // namespace pessoa::connect
